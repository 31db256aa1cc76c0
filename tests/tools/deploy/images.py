"""Builds images with buildah and runs them, without a registry.

The base images are made here. The builder's image is empty, and this machine's tools are mounted into
it. Its cargo makes a debug build in the check's target folder, which has the dependencies already.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

from machine import run, start

CARGO = """#!/bin/bash
for word in "$@"; do [ "$word" = --release ] || words+=("$word"); done
CARGO_TARGET_DIR={target} CARGO_HOME={home} CARGO_NET_OFFLINE=true {variables} /opt/rust/bin/cargo "${{words[@]}}" || exit
if [ "$1" = build ]; then mkdir -p target/release && strip -o "target/release/${{words[-1]}}" {target}/debug/"${{words[-1]}}"; fi
"""

# podman builds with buildah's code and takes its options. A pushed image is a folder, named by its digest.
DOCKER = """#!/bin/bash
set -e
case $1 in
--version) echo podman version 0 ;;
build) exec {buildah} bud --pull-never --isolation chroot {mounts} "${{@:2}}" ;;
tag) exec {buildah} "$@" ;;
push)
    {buildah} push --quiet "$2" "$3" "$4" dir:{registry}/new
    mv -T {registry}/new {registry}/"$(cut -d : -f 2 "$3")"
    ;;
*) exit 64 ;;
esac
"""


class Images:
    def __init__(self, home, target, dockerfile):
        self.home, self.registry, self.unpacked = home, home / "registry", {}
        self.command = ["buildah", "--root", f"{home}/store", "--runroot", f"{home}/run", "--storage-driver", "vfs"]
        self.registry.mkdir()
        cargo_home = Path(os.environ.get("CARGO_HOME", Path.home() / ".cargo"))
        builder, *_, runtime = re.findall(r"^FROM (\S+)", dockerfile, re.M)

        root = self.folders("builder", "usr", "etc/alternatives", "opt/bin", "opt/rust", "tmp")
        for name in ["bin", "lib", "lib64", "sbin"]:
            (root / name).symlink_to(f"usr/{name}")
        shutil.copy("/etc/ld.so.cache", root / "etc")
        # Other values would make cargo compile the dependencies again.
        names = [name for name in os.environ if name.startswith(("CARGO_INCREMENTAL", "CARGO_PROFILE_", "RUSTFLAGS"))]
        variables = " ".join(f"{name}={shlex.quote(os.environ[name])}" for name in names)
        script(root / "opt/bin/cargo", CARGO.format(target=quote(target), home=quote(cargo_home), variables=variables))
        self.commit(root, builder, "--env", "PATH=/opt/bin:/opt/rust/bin:/usr/bin", "--env", "HOME=/root")

        root = self.folders("runtime", "etc/ssl/certs", "lib", "tmp", "home/nonroot")
        (root / "tmp").chmod(0o1777)
        # An HTTPS client needs at least one trusted authority, which the real image has.
        shutil.copy(Path(__file__).parents[2] / "fixtures/tls/authority.pem", root / "etc/ssl/certs/ca-certificates.crt")
        (root / "etc/host.conf").write_text("multi on\n")
        for library in re.findall(r"(/\S+) \(", run("ldd", target / "debug/doudou")):
            (root / library[1:]).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, root / library[1:])
            # The builder has the system's linker, whose programs don't look in the folder of another GCC.
            shutil.copy(library, root / "lib")
        self.commit(root, runtime, "--user", "65532", "--workingdir", "/home/nonroot")

        root = self.folders("busybox", "bin")
        shutil.copy(shutil.which("busybox"), root / "bin/wget")
        self.commit(root, "busybox:musl", "--workingdir", "/")

        sysroot = run("rustc", "--print", "sysroot")
        shared = ["/usr", "/etc/alternatives", cargo_home / "registry"]
        mounts = [f"{path}:{path}:ro" for path in shared] + [f"{sysroot}:/opt/rust:ro", f"{target}:{target}"]
        mounts = " ".join(f"-v {quote(mount)}" for mount in mounts)
        script(home / "bin/docker", DOCKER.format(buildah=shlex.join(self.command), mounts=mounts, registry=quote(self.registry)))

    def folders(self, image, *names):
        for name in names:
            (self.home / image / name).mkdir(parents=True)
        return self.home / image

    def buildah(self, *arguments):
        return run(*self.command, *arguments)

    def commit(self, root, name, *config):
        container = self.buildah("from", "scratch")
        self.buildah("add", container, root, "/")
        self.buildah("config", *config, container)
        self.buildah("commit", "--rm", container, name)

    def pull(self, reference):
        """Returns the files and the configuration of an image: a pushed one by its digest, or a local one."""
        if reference not in self.unpacked:
            _, pushed, digest = reference.partition("@sha256:")
            source = [f"dir:{self.registry / digest}"] if pushed else ["--pull-never", reference]
            container = self.buildah("from", "--quiet", "--format=docker", *source)
            config = json.loads(self.buildah("inspect", container))["Docker"]["config"]
            self.unpacked[reference] = Path(self.buildah("mount", container)), config
        return self.unpacked[reference]

    def publish_hosts(self, hosts):
        """Stands in for DNS. `hosts` has pairs of a name and an address."""
        for root, _ in self.unpacked.values():
            (root / "etc/hosts.new").write_text("".join(f"{address} {name}\n" for name, address in hosts))
            (root / "etc/hosts.new").rename(root / "etc/hosts")


class Container:
    """The program of an image in a network namespace, with only the image's and the given variables."""

    def __init__(self, image, name, namespace, variables, log):
        self.root, self.config = image
        self.variables = dict(line.split("=", 1) for line in self.config["Env"]) | {"HOSTNAME": name} | variables
        self.namespace, self.log = namespace, log
        self.process = start(log, *self.command(self.config["Entrypoint"]))

    def command(self, program):
        variables = [f"{name}={value}" for name, value in self.variables.items()]
        user = "--userspec={0}:{0}".format(self.config["User"])
        return ["ip", "netns", "exec", self.namespace, "env", "-i", *variables, shutil.which("chroot"), user, self.root, *program]

    def passes_health_check(self):
        _, *program = self.config["Healthcheck"]["Test"]
        with self.log.open("a") as log:
            return subprocess.run(self.command(program), stdout=log, stderr=log).returncode == 0

    def stop(self):
        self.process.terminate()
        self.process.wait()


def quote(path):
    return shlex.quote(str(path))


def script(path, text):
    path.write_text(text)
    path.chmod(0o755)
