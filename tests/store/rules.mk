# The real store under test: RocksDB = memory, SIGKILL while committing, damaged files, power cuts.
#
#   CRASH_IMAGES=2000   disks of power cuts that are opened (200; BRIEF: 50)   CRASH_SEED=5  which
#   ERROR_STEP=1        runs every nth case of an I/O error during an open (7; BRIEF: 31)
STORE_TESTS := $(call test_programs,tests/store/*_test.c)
CHECK_STEPS += store
STORE_SHIM := $(BUILD)/crash_shim.so
CHECK_BUILDS += $(STORE_TESTS) $(STORE_SHIM)

$(BUILD)/$(FLAVOR)/test/store/%: $(BUILD)/$(FLAVOR)/obj/tests/store/%.o $(BUILD)/$(FLAVOR)/libtest.a \
		$(BUILD)/$(FLAVOR)/libhost.a $(BUILD)/$(FLAVOR)/libcore.a
	$(call link_$(FLAVOR),$(LIBS_test) $(LIBS_host))

# Preloaded into a writer, so without sanitizers whatever the flavor.
$(STORE_SHIM): tests/store/crash_shim.c
	@mkdir -p $(@D)
	@echo "  CC    $@"
	@$(CC) -std=c23 -D_GNU_SOURCE $(WARNINGS) -O1 -fPIC -shared $< -o $@ -ldl $(SAVE_WARNINGS)

.PHONY: store
store: $(STORE_TESTS) $(STORE_SHIM) ## the real store: conformance, crashes, damage
	@$(if $(BRIEF),CRASH_IMAGES=50 ERROR_STEP=31) CRASH_SHIM=$(abspath $(STORE_SHIM)) $(RUN) $(STORE_TESTS)

KILLS ?= 5
CHECK_STEPS += $(if $(BRIEF),,kills)
.PHONY: kills
kills: all ## kill a peer KILLS times during large writes, while another is down
	@BUILD=$(abspath $(BUILD)) unshare --map-root-user --net tests/store/kills.py $(KILLS)

CUTS ?= 20
.PHONY: power-cuts
power-cuts: all ## as root: cut the power of three peers CUTS times during Redis scripts
	@unshare --mount tests/store/power_cuts.py $(abspath $(BUILD)) $(CUTS)

.PHONY: full-disk
full-disk: all ## fill small file systems, delete half of the data, write again
	@BUILD=$(abspath $(BUILD)) unshare --map-root-user --mount --net tests/store/full_disk.py

# What a key costs and how long a start takes; by hand: tests/store/million.sh
$(BUILD)/release/million: $(BUILD)/release/obj/tests/store/million.o $(BUILD)/release/libhost.a $(BUILD)/release/libcore.a
	$(call link_release,$(LIBS_host))
