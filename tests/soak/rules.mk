# `make soak-real` is described in docs/internals/testing.md. It does not run in `make check`.

.PHONY: soak-real
soak-real: $(BUILD)/gossamerd $(BUILD)/gossamer $(BUILD)/crash_shim.so $(TOOLS)/installed ## five real peers with real clients and faults, for SOAK_MINUTES (60)
	@.ci/deps restic pebble openssl
	@BUILD=$(BUILD) unshare -rn $(PYTHON) tests/soak/soak.py
