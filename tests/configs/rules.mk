# The files of configs/ that other programs read.
CHECK_STEPS += configs

.PHONY: configs
configs: $(TOOLS)/installed $(TOOLS)/bin/promtool ## alerts, dashboard and container files, by the tools they are for
	@PATH="$$PATH:$(abspath $(TOOLS))/bin" PYTHONDONTWRITEBYTECODE=1 tests/configs/formats
