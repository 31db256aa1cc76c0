"""Private database servers, and the instances of the application."""

import json
import os
import shutil
import signal
import socket
import subprocess
import time
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlencode

TIMEOUT = 60


def free_port() -> int:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return int(listener.getsockname()[1])


def wait_until(what, condition):
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, f"timeout: {what}"
        time.sleep(0.1)


def is_listening(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


class MySql:
    """A server outside UTC, with the database `shop` and the accounts `admin` and `shop`."""

    def __init__(self, home: Path) -> None:
        self.port, self.socket = free_port(), home / "socket"
        common = [os.environ["DOUDOU_MYSQLD"], "--no-defaults", f"--datadir={home}/data", f"--tmpdir={home}"]
        common += ["--user=root"] * (os.geteuid() == 0) + [f"--log-error={home}/mysql.log"]
        subprocess.run([*common, "--initialize-insecure"], check=True)
        (home / "init.sql").write_text(
            "CREATE DATABASE shop CHARACTER SET utf8mb4;\n"
            "CREATE USER admin IDENTIFIED BY 'secret', shop IDENTIFIED BY 'secret';\n"
            "GRANT ALL ON *.* TO admin WITH GRANT OPTION;\n"
        )
        options = [f"--port={self.port}", f"--socket={self.socket}", f"--init-file={home}/init.sql"]
        options += ["--bind-address=127.0.0.1", "--mysqlx=OFF", "--default-time-zone=+08:00", f"--secure-file-priv={home}"]
        self.process = subprocess.Popen([*common, *options, "--skip-log-bin", "--innodb-flush-log-at-trx-commit=0"])
        wait_until("MySQL starts", lambda: is_listening(self.port))

    def url(self, account: str, database: str = "shop") -> str:
        return f"mysql://{account}:secret@127.0.0.1:{self.port}/{database}"

    def run(self, script: str) -> str:
        """Runs statements as root, and returns the rows of their results."""
        client = ["mariadb", "--no-defaults", f"--socket={self.socket}", "--user=root", "--default-character-set=utf8mb4", "--comments"]
        return subprocess.check_output([*client, "--skip-column-names"], input=script, text=True)

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()


class Postgres:
    """A server with the superuser `admin`. `home` must be empty."""

    def __init__(self, home: Path) -> None:
        newest = max(Path("/usr/lib/postgresql").glob("*/bin/initdb")).parent
        self.programs, self.port = Path(os.environ.get("DOUDOU_POSTGRES", newest)), free_port()
        # The server refuses to run as root.
        user = "postgres" if os.geteuid() == 0 else None
        if user:
            shutil.chown(home, user)
        create = [f"{self.programs}/initdb", "--pgdata=data", "--username=admin", "--auth=trust", "--no-sync"]
        subprocess.run([*create, "--locale=C.UTF-8"], cwd=home, user=user, stdout=subprocess.DEVNULL, check=True)
        serve = [f"{self.programs}/postgres", "-D", "data", "-k", str(home), "-h", "127.0.0.1", "-p", str(self.port)]
        with open(home / "postgres.log", "w") as log:
            self.process = subprocess.Popen([*serve, "--fsync=off"], cwd=home, user=user, stderr=log)
        probe = [f"{self.programs}/pg_isready", "--quiet", "--dbname", self.url("postgres")]
        wait_until("PostgreSQL starts", lambda: subprocess.call(probe) == 0)

    def url(self, database: str) -> str:
        return f"postgres://admin@127.0.0.1:{self.port}/{database}"

    def run(self, database: str, script: str) -> None:
        client = [f"{self.programs}/psql", "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", self.url(database)]
        subprocess.check_output(client, input=f"SET client_min_messages = error; {script}", text=True)

    def stop(self) -> None:
        # With this signal, the server also ends its sessions and frees its shared memory.
        self.process.send_signal(signal.SIGQUIT)
        self.process.wait()


class Refused(Exception):
    """A response that is no success."""

    def __init__(self, status, request):
        super().__init__(f"{request}: {status}")
        self.status = status


class Instance:
    """One place in the cluster, whose program can be replaced."""

    def __init__(self, name, home, url):
        self.name, self.home, self.url = name, home, url
        self.port, self.gossip_port, self.process = free_port(), free_port(), None

    def start(self, program, version, seed):
        variables = {
            "DATABASE_URL": self.url,
            "DB_SYNC": "check",
            "GDD_ENV": "prod",
            "GDD_HOST": "127.0.0.1",
            "GDD_PORT": str(self.port),
            "GDD_MODE": "micro",
            "GDD_MEM_NAME": self.name,
            "GDD_MEM_HOST": "127.0.0.1",
            "GDD_MEM_PORT": str(self.gossip_port),
            "GDD_MEM_SEED": f"127.0.0.1:{seed.gossip_port}",
            "SHOP_VERSION": version,
            "TZ": "America/New_York",
        }
        with open(self.home / f"{self.name}.log", "a") as log:
            self.process = subprocess.Popen([program], cwd=self.home, env=variables, stdout=log, stderr=log)
        wait_until(f"{self.name} starts", lambda: self.process.poll() is not None or is_listening(self.port))
        assert self.process.poll() is None, f"{self.name} doesn't start with version {version}"

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.wait()

    def call(self, method, path, headers, parameters):
        connection = HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT)
        try:
            connection.request(method, f"/{path}?{urlencode(parameters)}", headers=headers)
            response = connection.getresponse()
            body = response.read()
        finally:
            connection.close()
        if response.status >= 300:
            raise Refused(response.status, f"{method} /{path} on {self.name}")
        return json.loads(body) if body else None

    def get(self, path, headers=None, **parameters):
        return self.call("GET", path, headers or {}, parameters)

    def post(self, path, **parameters):
        return self.call("POST", path, {}, parameters)
