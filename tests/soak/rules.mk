# `make soak-real` is described in docs/internals/testing.md. It does not run in `make check`.

.PHONY: soak-real
soak-real: $(BUILD)/gossamerd $(BUILD)/gossamer $(BUILD)/crash_shim.so ## five real peers with real clients and faults, for SOAK_MINUTES (60)
	@.ci/deps restic python3-rq python3-boto3 pebble openssl
	@BUILD=$(BUILD) unshare -rn /usr/bin/python3 -B tests/soak/soak.py
