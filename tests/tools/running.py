"""Runs a service in an empty folder on a free port."""

import re
import signal
import subprocess
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

START_SECONDS = 60
END_SECONDS = 30


@contextmanager
def service(program, **variables):
    with tempfile.TemporaryDirectory(prefix="doudou-service-") as home:
        home = Path(home)
        log = home / "log"
        environment = {
            "GDD_HOST": "127.0.0.1",
            "GDD_PORT": "",
            "GDD_BANNER": "off",
            "GDD_MANAGE_ENABLE": "on",
            "DB_URL": "sqlite::memory:",
            "NO_COLOR": "1",
            **variables,
        }
        with log.open("w") as output:
            process = subprocess.Popen([program], cwd=home, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            yield address_of(process, log), home, log
            process.send_signal(signal.SIGTERM)
            if status := process.wait(END_SECONDS):
                raise SystemExit(f"{program.name} ended with status {status}:\n{log.read_text()}")
        finally:
            process.kill()
            process.wait()


def address_of(process, log):
    end = time.monotonic() + START_SECONDS
    while time.monotonic() < end and process.poll() is None:
        text = log.read_text()
        if " started in " in text:
            return re.search(r"listening on (http://\S+)", text)[1]
        time.sleep(0.02)
    raise SystemExit(f"{process.args[0].name} doesn't start:\n{log.read_text()}")
