# `make interop-consul`: programs that lock through Consul. OpenTofu comes from conda-forge, unless TOFU names one.
TOFU ?= $(BUILD)/interop/tofu/bin/tofu

$(BUILD)/interop/tofu/bin/tofu:
	@command -v micromamba >/dev/null || { echo "interop-consul: install micromamba, or give TOFU="; exit 1; }
	@echo "  CONDA $@"
	@micromamba create -q -y -p $(abspath $(BUILD)/interop/tofu) -c conda-forge opentofu=1.11.5

.PHONY: interop-consul
interop-consul: $(BUILD)/gossamerd $(BUILD)/interop/consul/done $(TOFU) ## Patroni, OpenTofu and py-consul take locks through Consul's API
	@.ci/deps patroni python3-consul postgresql-15
	@BUILD=$(BUILD) TOFU=$(abspath $(TOFU)) PYTHONPATH=tests/clients \
		$(BUILD)/interop/consul/bin/python -B tests/interop/consul/locks.py
