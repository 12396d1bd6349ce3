"""Installs the Python and JavaScript clients in each documented way, without a network. A typed
program then uses the installed client, and the C client is run, against a peer with a private CA.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from daemons import BUILD, daemon

HERE = Path(__file__).resolve().parent
TOOLS = Path(sys.prefix)  # it has pip, build, hatchling, mypy and tsc
work = Path(tempfile.mkdtemp())
checkout = work / "checkout"
environment = os.environ | {"npm_config_cache": str(work / "npm"), "npm_config_offline": "true"}


def run(*command: str | Path, cwd: Path = work) -> str:
    done = subprocess.run(command, cwd=cwd, env=environment, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False)
    assert done.returncode == 0, f"{' '.join(map(str, command))}\n{done.stdout}"
    return done.stdout


def make_checkout() -> str:
    """Commits the clients of the working tree to a new repository and returns the version."""
    shutil.copytree("src/client", checkout / "src/client")
    for name in ("package.json", "LICENSE", ".gitignore"):
        shutil.copy(name, checkout)
    run("git", "init", cwd=checkout)
    run("git", "add", ".", cwd=checkout)
    run("git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", "-c",
        "commit.gpgsign=false", "commit", "-m", "clients", cwd=checkout)
    return str(re.findall(r"^VERSION := (.*)", Path("Makefile").read_text(), re.M)[0])


def python(arguments: list[str], version: str) -> None:
    source = checkout / "src/client/python"
    run(sys.executable, "-m", "build", "--no-isolation", "--outdir", work, source)
    sources = [str(source), f"{work}/gossamer_client-{version}-py3-none-any.whl",
               f"{work}/gossamer_client-{version}.tar.gz",
               f"git+file://{checkout}#subdirectory=src/client/python"]
    program = shutil.copy(HERE / "installed.py", work)
    for number, origin in enumerate(sources):
        venv = work / f"venv{number}"
        run(sys.executable, "-m", "venv", "--without-pip", venv)
        run(sys.executable, "-m", "pip", "install", "--no-index", "--no-build-isolation",
            "--prefix", venv, origin)
        assert list(venv.glob("lib/*/site-packages/gossamer/py.typed")), origin
        assert list(venv.glob("lib/*/site-packages/gossamer_spark.py")), origin
        run(venv / "bin/python", program, *arguments)
    run(TOOLS / "bin/mypy", "--strict", "--python-executable", venv / "bin/python", program)


def javascript(arguments: list[str], version: str) -> None:
    run("npm", "pack", checkout)
    sources = [str(checkout), f"{work}/gossamer-client-{version}.tgz", f"git+file://{checkout}"]
    for number, origin in enumerate(sources):
        project = work / f"project{number}"
        project.mkdir()
        (project / "package.json").write_text("{}")
        run("npm", "install", "--no-audit", origin, cwd=project)
        assert (project / "node_modules/gossamer-client/src/client/js/gossamer.d.mts").exists()
        if number == 0:
            shutil.copy(HERE / "installed.mts", project)
            run(TOOLS / "node_modules/.bin/tsc", "--strict", "--target", "esnext", "--module",
                "nodenext", "installed.mts", cwd=project)
        else:
            shutil.copy(work / "project0/installed.mjs", project)
        run("node", "installed.mjs", arguments[0],
            *(Path(name).read_text() for name in arguments[1:]), cwd=project)


def c(arguments: list[str], _version: str) -> None:
    run(BUILD / "client/installed", *arguments)


def main() -> int:
    version = make_checkout()
    for name in ("ours", "other"):
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
            "-nodes", "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1",
            "-keyout", f"{name}.key", "-out", f"{name}.pem")
    tests: list[Callable[[list[str], str], None]] = [python, c, javascript]
    failed = 0
    with daemon(work, "peer", f"http.tls.cert_file={work}/ours.pem",
                f"http.tls.key_file={work}/ours.key") as peer:
        for test in tests:
            try:
                test([str(peer.http), f"{work}/ours.pem", f"{work}/other.pem"], version)
                print("ok", test.__name__)
            except AssertionError as error:
                failed += 1
                print("FAILED", test.__name__, error)
    print(f"{len(tests) - failed} passed, {failed} failed")
    return bool(failed)


try:
    sys.exit(main())
finally:
    shutil.rmtree(work)
