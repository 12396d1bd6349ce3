# The page at /ui/ in headless Chromium. Pictures of it are in $(BUILD)/ui.
# The longest step starts first.
CHECK_STEPS := ui $(CHECK_STEPS)

.PHONY: ui
ui: $(BUILD)/gossamerd $(BUILD)/gossamer ## the page at /ui/, in headless Chromium
	@BUILD=$(BUILD) python3 tests/ui/page.py
