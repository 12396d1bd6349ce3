# What programs and data of older versions were promised (tests/promises/README.md).
CHECK_STEPS += promises

.PHONY: promises
promises: $(BUILD)/gossamerd $(BUILD)/gossamer $(TOOLS)/installed ## old data opens whole, and nothing old programs use is gone
	@BUILD=$(BUILD) $(PYTHON) tests/promises/check

OLD_VERSION ?= 9c8a42f6b
OLD_TREE := $(abspath $(BUILD))/old/$(OLD_VERSION)

$(OLD_TREE)/build/gossamerd:
	@mkdir -p $(OLD_TREE) && git archive $(OLD_VERSION) | tar -x -C $(OLD_TREE)
	@$(MAKE) --no-print-directory -C $(OLD_TREE) BUILD=build LTO= all >$(OLD_TREE)/log 2>&1 || { tail $(OLD_TREE)/log; exit 1; }

.PHONY: upgrade-test
upgrade-test: all $(OLD_TREE)/build/gossamerd $(TOOLS)/installed ## upgrade three peers of OLD_VERSION under load
	@BUILD=$(BUILD) $(PYTHON) tests/promises/upgrade $(OLD_TREE)/build
