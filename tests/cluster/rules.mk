# Real daemons on this machine: killed, cut, grown, damaged. The tests run the programs in $BUILD;
# GOSSAMERD=path names another daemon.
CLUSTER_TESTS := $(call test_programs,tests/cluster/*_test.c)
CLUSTER_LIB := $(call objects,$(FLAVOR),tests/cluster/cluster.c tests/cluster/client.c tests/cluster/capture.c \
	tests/cluster/scripts.c)
ifdef BRIEF
CHECK_STEPS := cluster $(CHECK_STEPS)
else
CHECK_ALONE += cluster
endif
CLUSTER_SHIM := $(BUILD)/eio_shim.so
CHECK_BUILDS += $(CLUSTER_TESTS) $(CLUSTER_SHIM)
LIMIT_cluster := 1200

$(CLUSTER_TESTS): $(BUILD)/$(FLAVOR)/test/cluster/%: $(BUILD)/$(FLAVOR)/obj/tests/cluster/%.o $(CLUSTER_LIB) \
		$(BUILD)/$(FLAVOR)/libtest.a $(BUILD)/$(FLAVOR)/libcore.a
	$(call link_$(FLAVOR),$(LIBS_test) $(LIBS_core) -lssl -lcrypto)

# Preloaded into a daemon, so without sanitizers whatever the flavor.
$(CLUSTER_SHIM): tests/cluster/eio_shim.c
	@mkdir -p $(@D)
	@echo "  CC    $@"
	@$(CC) -std=c23 -D_GNU_SOURCE $(WARNINGS) -O1 -fPIC -shared $< -o $@ -ldl $(SAVE_WARNINGS)

# Only `make check-all` runs these slow tests. The simulator has a profile for each of their subjects.
CLUSTER_SLOW := backup cells elastic flips grow resize restart scale
CLUSTER_RUN := $(filter-out $(if $(BRIEF),$(CLUSTER_SLOW:%=$(TESTED)/test/cluster/%_test)),$(CLUSTER_TESTS))

.PHONY: cluster
cluster: $(CLUSTER_RUN) $(CLUSTER_SHIM) $(TESTED_PROGRAMS) all ## real daemons: kill, restart, partition, grow, faults
	@BUILD=$(TESTED) EIO_SHIM=$(abspath $(CLUSTER_SHIM)) $(RUN) -j $(if $(BRIEF),3,2) \
		$(filter %/tool_test,$^) 'manual=BUILD=$(BUILD) $(filter %/manual_test,$^)' \
		$(filter-out %/tool_test %/manual_test,$(CLUSTER_RUN))

# Sixty-four processes: the release daemon, for it takes a tenth of the memory.
.PHONY: cells
cells: $(BUILD)/$(FLAVOR)/test/cluster/cells_test $(BUILD)/gossamerd ## 64 real peers with cells of 8: every key from every peer
	@CELLS_PEERS=$(or $(PEERS),64) CELLS_KEYS=$(or $(KEYS),500) GOSSAMERD=$(or $(GOSSAMERD),$(BUILD)/gossamerd) $<

.PHONY: cron-ticks
cron-ticks: $(BUILD)/$(FLAVOR)/test/cluster/cron_test all ## 1,000 ticks of scheduled jobs, with kills and partitions
	@BUILD=$(BUILD) CRON_JOBS=10 CRON_SECONDS=100 GOSSAMERD=$(or $(GOSSAMERD),$(BUILD)/gossamerd) $<

FLIPS ?= 2000
.PHONY: flips
flips: $(BUILD)/$(FLAVOR)/test/cluster/flips_test $(BUILD)/gossamerd ## bits flip in the files of a real peer
	@FLIPS=$(FLIPS) GOSSAMERD=$(or $(GOSSAMERD),$(BUILD)/gossamerd) $<
