"""Processes and a network of their own. check.py runs in private network and mount namespaces."""

import itertools
import socket
import subprocess
import time
from pathlib import Path

# The address of the bridge, at which containers reach the check's own servers.
GATEWAY = "10.244.0.1"
DEADLINE_SECONDS = 120

numbers = itertools.count(2)


def run(*command, **options):
    """Returns the output of a command that must succeed."""
    result = subprocess.run([str(word) for word in command], capture_output=True, text=True, **options)
    if result.returncode:
        raise SystemExit(f"{command} ended with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout.strip()


def shell(line, *parts, code=0):
    """Runs a command line, and checks its exit code and parts of its output."""
    result = subprocess.run(line, shell=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    missing = [part for part in parts if part not in result.stdout]
    if result.returncode != code or missing:
        raise SystemExit(f"$ {line}\n{result.stdout}\nexit code {result.returncode}; missing: {missing}")
    return result.stdout


def append(path, text):
    with open(path, "a") as file:
        file.write(text + "\n")


def replace(path, old, new):
    text = Path(path).read_text()
    assert old in text, f"no `{old}` in {path}"
    Path(path).write_text(text.replace(old, new, 1))


def start(log, *command):
    """Starts a server. The end of the check's process namespace ends it."""
    with log.open("a") as output:
        return subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=output, stderr=output)


def wait_until(what, condition):
    end = time.monotonic() + DEADLINE_SECONDS
    while not (result := condition()):
        if time.monotonic() > end:
            raise SystemExit(f"waited in vain until {what}")
        time.sleep(0.1)
    return result


def listens(host, port):
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


def create_network():
    if [name for _, name in socket.if_nameindex() if name.startswith(("eth", "en", "wl"))]:
        raise SystemExit("this must run in a network namespace of its own: use `tests/run deploy`")
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    commands = f"""link set lo up
        link add name bridge0 type bridge
        address add {GATEWAY}/24 dev bridge0
        link set bridge0 up"""
    run("ip", "-batch", "-", input=commands)


def create_host():
    """Creates a network namespace on the bridge. Returns its name and its address."""
    number = next(numbers)
    name, address = f"host{number}", f"10.244.0.{number}"
    commands = f"""netns add {name}
        link add name {name} type veth peer name eth0 netns {name}
        link set {name} master bridge0 up"""
    run("ip", "-batch", "-", input=commands)
    commands = f"""link set lo up
        address add {address}/24 dev eth0
        link set eth0 up
        route add default via {GATEWAY}"""
    run("ip", "-netns", name, "-batch", "-", input=commands)
    return name, address


class MariaDb:
    """A server that all containers reach."""

    def __init__(self, home):
        self.socket, options = home / "mariadb.socket", ["--no-defaults", "--user=root", f"--datadir={home}/mariadb"]
        run("mariadb-install-db", *options, "--auth-root-authentication-method=normal", "--skip-test-db")
        network = [f"--socket={self.socket}", f"--bind-address={GATEWAY}", "--skip-name-resolve"]
        start(home / "mariadb.log", "mariadbd", *options, *network, "--character-set-server=utf8mb4")
        wait_until("MariaDB listens", lambda: listens(GATEWAY, 3306) and self.socket.exists())

    def add(self, database, user, password, client="%"):
        account = f"'{user}'@'{client}'"
        sql = f"""create database if not exists {database};
            create user if not exists {account} identified by '{password}';
            grant all on {database}.* to {account}"""
        run("mariadb", "--no-defaults", "-uroot", "-S", self.socket, "-e", sql)
