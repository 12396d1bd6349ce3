# `make interop-redis`: programs that sit on Redis, at a redis-server and at peers. What they need comes
# from the registry of each language, into $(REDIS_ROOM); versions stand beside the programs.
REDIS_HERE := tests/interop/redis
REDIS_ROOM ?= $(BUILD)/interop/redis
REDIS_NEEDS := $(addprefix $(REDIS_ROOM)/,python/done node/done go/done java/done rust/done hiredis)

$(REDIS_ROOM)/python/done: $(REDIS_HERE)/python/requirements.txt
	@echo "  PIP   $(@D)"
	@python3 -m venv $(@D) && $(@D)/bin/pip install -q --disable-pip-version-check -r $< && touch $@

$(REDIS_ROOM)/node/done: $(REDIS_HERE)/node/package.json
	@command -v npm >/dev/null || { echo "interop-redis: install Node.js and npm"; exit 1; }
	@echo "  NPM   $(@D)"
	@mkdir -p $(@D) && cp $< $(@D) && cd $(@D) && npm install --silent --no-audit --no-fund && touch done

$(REDIS_ROOM)/go/done: $(wildcard $(REDIS_HERE)/go/go.* $(REDIS_HERE)/go/*/*.go)
	@command -v go >/dev/null || { echo "interop-redis: install Go"; exit 1; }
	@echo "  GO    $(@D)"
	@mkdir -p $(@D)/bin && cd $(REDIS_HERE)/go && \
		go build -buildvcs=false -p 2 -o $(abspath $(@D))/bin/ ./... github.com/oliver006/redis_exporter
	@touch $@

$(REDIS_ROOM)/java/done: $(REDIS_HERE)/java/pom.xml $(wildcard $(REDIS_HERE)/java/src/main/java/*.java)
	@command -v mvn >/dev/null || { echo "interop-redis: install Maven and a JDK"; exit 1; }
	@echo "  MVN   $(@D)"
	@mvn -q -B -f $< -Droom=$(abspath $(@D)) package && touch $@

$(REDIS_ROOM)/rust/done: $(REDIS_HERE)/rust/Cargo.toml $(wildcard $(REDIS_HERE)/rust/src/*.rs)
	@command -v cargo >/dev/null || { echo "interop-redis: install Rust"; exit 1; }
	@echo "  CARGO $(@D)"
	@mkdir -p $(@D) && cp -r $(REDIS_HERE)/rust/. $(@D) && cargo build -q --manifest-path $(@D)/Cargo.toml
	@touch $@

$(REDIS_ROOM)/hiredis: $(REDIS_HERE)/c/hiredis.c
	@.ci/deps libhiredis-dev
	@echo "  CC    $@"
	@mkdir -p $(@D) && $(CC) -Wall -Wextra -o $@ $< -lhiredis

.PHONY: interop-redis interop-redis-py
interop-redis: all $(REDIS_NEEDS) ## programs that sit on Redis, at redis-server and at peers; ONLY='rq limits': these
	@.ci/deps redis-tools ruby-sidekiq php-cli php-redis php-symfony-cache
	@BUILD=$(BUILD) $(REDIS_HERE)/programs.py $(ONLY)
	@$(if $(ONLY),,BUILD=$(BUILD) $(REDIS_HERE)/cluster_mode.py)

.PHONY: interop-redis-faults
interop-redis-faults: all $(REDIS_ROOM)/python/done $(REDIS_ROOM)/node/done ## locks and job queues while peers are killed; TRIES, JOBS, WORKERS, QUEUE_JOBS
	@.ci/deps ruby-sidekiq
	@BUILD=$(BUILD) $(REDIS_HERE)/faults.py
	@BUILD=$(BUILD) $(REDIS_HERE)/queues.py

.PHONY: interop-queues
interop-queues: all $(REDIS_ROOM)/python/done $(REDIS_ROOM)/node/done ## BullMQ, Sidekiq and Celery lose no job while peers are killed; QUEUE_JOBS, PLACEMENT, ONLY
	@.ci/deps ruby-sidekiq
	@BUILD=$(BUILD) $(REDIS_HERE)/queues.py $(or $(ONLY),bullmq sidekiq celery)

interop-redis-py: all $(REDIS_ROOM)/python/done ## redis-py's own tests at a peer; PEER=127.0.0.1:19001: at that one
	@.ci/deps redis-tools
	@BUILD=$(BUILD) $(REDIS_HERE)/own_tests.py $(if $(PEER),--peer $(PEER))
