"""installed.py PORT CA_FILE OTHER_CA_FILE: uses the installed client over TLS (packages.py)."""
import sys

from gossamer import Error, Store

port, ca_file, other_ca_file = sys.argv[1:]
store = Store("python", port, ca_file=ca_file).session()
store.put("key", "first")
changes = store.watch()
assert next(changes) == ("key", b"first")
value: bytes = store.change("key", lambda old: (old or b"") + b"!")
assert ("key", value) in changes  # arrives through the stream, which is a separate connection

for untrusted in (other_ca_file, None):  # would outlast the test's time limit if it were retried
    try:
        Store("python", f"https://127.0.0.1:{port}", ca_file=untrusted, patience=3600).get("key")
        sys.exit("an untrusted certificate was accepted")
    except Error as error:
        assert "CERTIFICATE_VERIFY_FAILED" in str(error) and not str(error).endswith("(0)")
        assert error.outcome == "not-stored"


def rejected_by_mypy() -> None:
    store.put("key", 1)  # type: ignore[arg-type]
