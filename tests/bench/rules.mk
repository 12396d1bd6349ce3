# `make bench`: ratios to the echo floor and to etcd on this machine (docs/internals/testing.md#benchmarks). Its own client,
# its own ports and directories; nothing of it runs in `make check`.
BENCH_PROGRAMS := $(addprefix $(BUILD)/bench/,load tls_load echo_floor large_floor)
PROVIDES += bench bench-balance bench-elastic bench-sync bench-membership

$(BUILD)/bench/load: $(call objects,release,$(wildcard tests/bench/load*.c))
	$(call link_release,-lm)
$(BUILD)/bench/tls_load: $(call objects,release,tests/bench/tls_load.c $(wildcard tests/bench/load_*.c))
	$(call link_release,-lssl -lcrypto -lm)
$(BUILD)/bench/echo_floor: $(call objects,release,tests/bench/echo_floor.c)
	$(call link_release,)
$(BUILD)/bench/large_floor: $(call objects,release,tests/bench/large_floor.c)
	$(call link_release,-lcrypto -lxxhash)

.PHONY: bench bench-balance bench-elastic bench-sync bench-membership
bench: $(BUILD)/gossamerd $(BENCH_PROGRAMS) $(TOOLS)/installed ## GET and PUT against floor, etcd, nginx, haproxy; idle peers; overload
	@BUILD=$(BUILD) tests/bench/bench

bench-balance: $(BUILD)/gossamerd $(BUILD)/bench/load ## one of five peers slow or killed, and overload
	@tests/bench/balance.py $(BUILD)

PROVIDES += bench-slow-clients bench-study
.PHONY: bench-slow-clients bench-study
bench-slow-clients: $(BUILD)/gossamerd $(BUILD)/bench/load ## what others notice of 5,000 clients that are slow on purpose
	@tests/bench/slow_clients.py $(BUILD)

bench-study: $(BUILD)/gossamerd $(BUILD)/bench/load $(TOOLS)/installed ## 1 to 6 peers of equal CPU share beside nginx, applications and PostgreSQL
	@.ci/deps nginx postgresql
	@$(PYTHON) tests/bench/study.py $(BUILD)

bench-elastic: $(BUILD)/gossamerd ## what moving data costs clients: 3 peers to 6 to 3 under load
	@tests/bench/elastic.py $(BUILD)

bench-sync: $(BUILD)/gossamerd $(BUILD)/bench/load ## what anti-entropy costs clients at full speed
	@tests/bench/repair.py $(BUILD)

bench-membership: $(BUILD)/gossamerd ## PEERS (50) real peers beside as many of serf: deaths, bytes, CPU
	@.ci/deps serf iproute2 nftables
	@tests/bench/membership.py $(BUILD)

PROVIDES += bench-redis
.PHONY: bench-redis
bench-redis: $(BUILD)/gossamerd $(BUILD)/bench/load ## GET and SET of Redis clients beside redis-server
	@.ci/deps redis-server
	@tests/bench/redis.py $(BUILD)

PROVIDES += bench-replicated
.PHONY: bench-replicated
bench-replicated: $(BUILD)/gossamerd $(BUILD)/gossamer $(BUILD)/bench/load ## commands of Redis at three peers beside a redis-server that waits for its replica
	@.ci/deps redis-server
	@tests/bench/replicated.py $(BUILD)

$(BUILD)/bench/slow_sync.so: tests/bench/queues/slow_sync.c
	@mkdir -p $(@D)
	@echo "  CC    $@"
	@$(CC) -std=c23 -D_GNU_SOURCE $(WARNINGS) -O1 -fPIC -shared $< -o $@ $(SAVE_WARNINGS)

# The client libraries are those of `make interop-redis`.
REDIS_ROOM ?= $(BUILD)/interop/redis
QUEUE_CLIENTS := $(REDIS_ROOM)/python/done $(REDIS_ROOM)/node/done
PROVIDES += bench-queues
.PHONY: bench-queues
bench-queues: $(BUILD)/gossamerd $(BUILD)/gossamer $(BUILD)/bench/slow_sync.so $(QUEUE_CLIENTS) ## job queues and commands on many keys, compared with a durable, replicated redis-server
	@.ci/deps redis-server ruby-sidekiq
	@REDIS_ROOM=$(REDIS_ROOM) SLOW_SYNC=$(BUILD)/bench/slow_sync.so tests/bench/queues.py $(BUILD)

PROVIDES += bench-eviction
.PHONY: bench-eviction
bench-eviction: $(BUILD)/gossamerd $(BUILD)/bench/load ## the hit rate of a cache that evicts, compared with redis-server
	@.ci/deps redis-server
	@tests/bench/eviction.py $(BUILD)

PROVIDES += bench-size
.PHONY: bench-size
bench-size: $(BUILD)/gossamerd $(BUILD)/gossamer $(BUILD)/bench/load ## what operations cost with 1 GB and with 10 GB on each peer
	@.ci/deps nginx nghttp2-client
	@tests/bench/size.py $(BUILD)

PROVIDES += bench-ycsb
.PHONY: bench-ycsb
bench-ycsb: $(BUILD)/gossamerd $(BUILD)/bench/load ## gigabytes per peer and the YCSB mixes, compared with etcd and redis-server
	@.ci/deps etcd-server redis-server
	@tests/bench/ycsb.py $(BUILD)

PROVIDES += bench-history
.PHONY: bench-history
bench-history: $(BUILD)/gossamerd $(BUILD)/bench/load ## overwrites with and without history
	@tests/bench/history.py $(BUILD)

PROVIDES += bench-sql
.PHONY: bench-sql
bench-sql: $(BUILD)/gossamerd $(BUILD)/bench/load $(TOOLS)/installed ## SQL queries at three peers, compared with PostgreSQL
	@.ci/deps postgresql
	@$(PYTHON) tests/bench/sql.py $(BUILD)

PROVIDES += bench-files
.PHONY: bench-files
bench-files: $(BUILD)/gossamerd $(BUILD)/gossamer $(BENCH_PROGRAMS) ## files and a site, compared with SeaweedFS and nginx
	@.ci/deps nginx nghttp2-client
	@tests/bench/objects.py $(BUILD)

PROVIDES += bench-proxy
.PHONY: bench-proxy
bench-proxy: $(BUILD)/gossamerd $(BENCH_PROGRAMS) ## HTTP and HTTPS through a peer, nginx, haproxy and caddy
	@.ci/deps nginx haproxy openssl
	@tests/bench/proxy.py $(BUILD)

PROVIDES += bench-services
.PHONY: bench-services
bench-services: $(BUILD)/gossamerd $(BENCH_PROGRAMS) ## slow, many and replaced instances, slow readers
	@tests/bench/services.py $(BUILD)

PROVIDES += bench-applications
.PHONY: bench-applications
bench-applications: $(BUILD)/gossamerd $(BUILD)/bench/load $(TOOLS)/installed ## applications with a master and replicas: behind a peer, nginx, haproxy
	@.ci/deps nginx haproxy postgresql
	@$(PYTHON) tests/bench/applications.py $(BUILD)

$(BUILD)/bench/overlay: $(call objects,release,$(wildcard tests/bench/overlay*.c)) $(BUILD)/release/libcore.a
	$(call link_release,$(LIBS_core))

PROVIDES += bench-scale
.PHONY: bench-scale
bench-scale: $(BUILD)/release/simtest $(BUILD)/bench/overlay ## simulated clusters of 100 to 100,000 peers
	@tests/bench/scale.py $(BUILD)

$(BUILD)/bench/strong: $(wildcard tests/bench/strong/*.go tests/bench/strong/go.*)
	@command -v go >/dev/null || { echo "bench-strong: install Go"; exit 1; }
	@echo "  GO    $@"
	@cd tests/bench/strong && go vet . && go build -buildvcs=false -o $(abspath $@)

PROVIDES += bench-strong
.PHONY: bench-strong
bench-strong: $(BUILD)/gossamerd $(BUILD)/bench/load $(BUILD)/bench/strong ## keys with one order beside etcd, members killed and frozen
	@.ci/deps etcd-server
	@tests/bench/strong.py $(BUILD)
