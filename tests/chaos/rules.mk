# `make chaos`: five real daemons, clients that never stop and faults from a seed (CHAOS_MINUTES=30,
# CHAOS_SEED=n repeats one). Its own ports and directories; nothing of it runs in `make check`.
CHAOS := $(BUILD)/$(FLAVOR)/test/chaos/chaos
CHAOS_OBJECTS := $(call objects,$(FLAVOR),$(wildcard tests/chaos/*.c) tests/cluster/cluster.c \
	tests/cluster/client.c \
	$(filter-out %_test.c %/judge.c,$(wildcard tests/history/*.c)))
PROVIDES += chaos

$(BUILD)/$(FLAVOR)/obj/tests/chaos/%.o: private COMMON += -Itests/cluster -Itests/history

$(CHAOS): $(CHAOS_OBJECTS) $(BUILD)/$(FLAVOR)/libtest.a $(BUILD)/$(FLAVOR)/libcore.a
	$(call link_$(FLAVOR),$(LIBS_test) $(LIBS_core) -lpthread)

# Peers of two versions in one cluster, some upgraded on the way: the released one is built from git.
OLD_VERSION ?= b854a738
OLD_TREE := $(abspath $(BUILD))/old/$(OLD_VERSION)

$(OLD_TREE)/build/gossamerd:
	@mkdir -p $(OLD_TREE) && git archive $(OLD_VERSION) | tar -x -C $(OLD_TREE)
	@$(MAKE) --no-print-directory -C $(OLD_TREE) BUILD=build LTO= build/gossamerd >$(OLD_TREE)/log 2>&1 || { tail $(OLD_TREE)/log; exit 1; }

.PHONY: upgrade-test
upgrade-test: $(OLD_TREE)/build/gossamerd ## CHAOS_MINUTES (5) of `make chaos` with peers of OLD_VERSION among them
	@CHAOS_OLD=$(OLD_TREE)/build/gossamerd CHAOS_MINUTES=$(or $(CHAOS_MINUTES),5) $(SELF) chaos

chaos: $(CHAOS) $(BUILD)/$(FLAVOR)/gossamerd ## kill, stop and cut real daemons under load, judge the histories
	@GOSSAMERD=$(or $(GOSSAMERD),$(BUILD)/$(FLAVOR)/gossamerd) $(CHAOS)
