# Software that people run, against real peers. Not in `make check`: what Debian lacks is built with Go.
include tests/interop/redis/rules.mk
include tests/interop/consul/rules.mk
INTEROP_TESTS := $(call test_programs,tests/interop/*_test.c)
PROMETHEUS ?= $(BUILD)/interop/prometheus
CONSUL_TEMPLATE ?= $(BUILD)/interop/consul-template

$(BUILD)/$(FLAVOR)/obj/tests/interop/%.o: private COMMON += -Itests/cluster
$(INTEROP_TESTS): $(BUILD)/$(FLAVOR)/test/interop/%: $(BUILD)/$(FLAVOR)/obj/tests/interop/%.o $(CLUSTER_LIB) \
		$(BUILD)/$(FLAVOR)/libtest.a $(BUILD)/$(FLAVOR)/libcore.a
	$(call link_$(FLAVOR),$(LIBS_test) $(LIBS_core) -lssl -lcrypto)

# Debian has no consul-template, and its Prometheus is built without consul_sd_configs.
$(BUILD)/interop/prometheus: private PACKAGE := github.com/prometheus/prometheus/cmd/prometheus
$(BUILD)/interop/prometheus: private VERSION := v0.316.0
$(BUILD)/interop/prometheus: private TAGS := remove_all_sd,enable_consul_sd
$(BUILD)/interop/consul-template: private PACKAGE := github.com/hashicorp/consul-template
$(BUILD)/interop/consul-template: private VERSION := v0.41.1
$(BUILD)/interop/prometheus $(BUILD)/interop/consul-template:
	@command -v go >/dev/null || { echo "interop: install Go, or give PROMETHEUS= and CONSUL_TEMPLATE="; exit 1; }
	@echo "  GO    $@"
	@mkdir -p $@.go && cd $@.go && { [ -f go.mod ] || go mod init interop; } && go get $(PACKAGE)@$(VERSION) && \
		go build -buildvcs=false -p 2 -tags '$(TAGS)' -o $(abspath $@) $(PACKAGE)

.PHONY: interop
interop: $(INTEROP_TESTS) $(PROMETHEUS) $(CONSUL_TEMPLATE) all ## Prometheus, consul-template, HAProxy, Patroni, pandas and Spark with real peers
	@.ci/deps haproxy patroni postgresql-15
	@BUILD=$(BUILD) PROMETHEUS=$(abspath $(PROMETHEUS)) CONSUL_TEMPLATE=$(abspath $(CONSUL_TEMPLATE)) \
		$(RUN) $(INTEROP_TESTS)
	@$(SELF) interop-python
	@$(SELF) interop-redis
	@$(SELF) interop-consul
	@$(SELF) interop-s3
	@$(SELF) interop-acme

# Python packages come from PyPI, into a virtual environment for each folder.
$(BUILD)/interop/%/done: tests/interop/%/requirements.txt
	@echo "  PIP   $(@D)"
	@python3 -m venv $(@D) && $(@D)/bin/pip install -q --disable-pip-version-check -r $< && touch $@

.PHONY: interop-python
interop-python: $(BUILD)/gossamerd $(BUILD)/interop/python/done ## pandas and Spark with real peers
	@BUILD=$(BUILD) PYTHONPATH=$(abspath src/client/python):$(abspath tests/ui) PYTHONDONTWRITEBYTECODE=1 \
		$(BUILD)/interop/python/bin/python tests/interop/python/dataframes.py

.PHONY: interop-s3
interop-s3: $(BUILD)/gossamerd $(BUILD)/interop/s3/done ## S3 programs and libraries with real peers; MC=the path of MinIO's client
	@.ci/deps rclone restic s3cmd jq $(call unless_installed,npm,npm)
	@npm install --silent --no-save --prefix $(BUILD)/interop/s3 \
		$(addprefix @aws-sdk/,client-s3@3.1203.0 lib-storage@3.1203.0 s3-request-presigner@3.1203.0)
	@BUILD=$(BUILD) PYTHONPATH=tests/clients $(BUILD)/interop/s3/bin/python -B tests/interop/s3/tools.py

.PHONY: interop-acme
interop-acme: all ## automatic HTTPS at three peers, with Pebble as the certificate authority
	@.ci/deps pebble openssl
	@BUILD=$(BUILD) PYTHONPATH=tests/clients python3 -B tests/interop/acme.py
