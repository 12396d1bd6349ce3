# What programs and data of older versions were promised (tests/promises/README.md).
CHECK_STEPS += promises

.PHONY: promises
promises: $(BUILD)/gossamerd $(BUILD)/gossamer ## old data opens whole, and nothing old programs use is gone
	@BUILD=$(BUILD) PYTHONDONTWRITEBYTECODE=1 tests/promises/check
