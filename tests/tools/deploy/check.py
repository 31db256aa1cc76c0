"""Follows the guides from an empty folder to two deployed services, and then releases again.

usage: check.py TARGET_FOLDER [NAME...]

With names, only those scenarios of releases.py run, which need no compiler. `all` names each.

`tests/run deploy` runs this as root in namespaces of its own, so nothing reaches another machine, and
all servers end with it. The API server, its controllers, kubectl, buildah, Compose's parser, MariaDB
and the services are real. The kubelet, DNS, the registry and the base images are stand-ins.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import releases
from cluster import Cluster, Kubelet
from images import Container, Images
from machine import GATEWAY, MariaDb, append, create_host, create_network, replace, run, shell, wait_until

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parents[2]
STEPS = []
PORTS = {"orders": 6060, "stock": 6061}
# For each service, a request that it answers with the help of the other, and the answer.
CALLS = {"orders": ("/quote?book=1&copies=3", 2970), "stock": ("/dozen?book=1", 11880)}
# Each character of this value means something to YAML, to Compose or to a `.env` file.
AWKWARD = "pa$word ${X} $(Y) \"q\" \\n # é\nsecond line"


def blocks(page, heading=None):
    """Returns the language and the text of each code block of a guide, or of one of its sections."""
    text = (REPOSITORY / "docs/guides" / page).read_text()
    text = text.partition(f"\n## {heading}\n")[2] if heading else text
    return re.findall(r"^```(\S*)\n(.*?)^```", text.partition("\n## ")[0], re.M | re.S)


def steps(found):
    """Returns each command of console blocks with the parts of its output."""
    texts = [part for language, text in found if language == "console" for part in f"\n{text}".split("\n$ ")[1:]]
    assert texts, "the guide has no such commands"
    return [(command, [part for part in re.split("[\n…]", shown) if part]) for command, _, shown in (text.partition("\n") for text in texts)]


def call(address, path, body=None):
    request = urllib.request.Request(f"http://{address}{path}", body and json.dumps(body).encode(), {"content-type": "application/json"})
    try:
        with urllib.request.urlopen(request, timeout=30) as response:
            return json.load(response)
    except OSError:
        return None


def await_call(service, address):
    path, answer = CALLS[service]
    wait_until(f"{service} at {address} calls the other", lambda: call(f"{address}:{PORTS[service]}", path) == answer)
    assert service != "orders" or call(f"{address}:{PORTS[service]}", "/margin") == "600 cents, for orders"


def create_workspace():
    for language, text in blocks("several-services.md", "Create the services") + blocks("several-services.md", "Make a call") + blocks("identity.md"):
        if language == "diff":
            name, *lines = text.splitlines(keepends=True)
            before, after = ["".join(line[1:] for line in lines if line[0] != mark) for mark in "+-"]
            replace(name[2:].strip(), before, after)
            continue
        for command, shown in steps([(language, text)]):
            if command.startswith("cd "):
                os.chdir(command[3:])
            else:
                shell(command, *shown)
    # As `with_shared_features` of tests/support does.
    if not os.environ.get("DOUDOU_EXACT_FEATURES"):
        shared = f"doudou-project-features = {{ path = '{REPOSITORY}/tests/features/projects', features = ['client-tls'] }}"
        for service in ["orders", "stock"]:
            replace(f"{service}/Cargo.toml", "[dependencies]", f"[dependencies]\n{shared}")
    # The versions that are downloaded and compiled already.
    shutil.copy(REPOSITORY / "Cargo.lock", ".")

    # Inputs that a build has besides its sources. The program prints them.
    Path("../motto/src").mkdir(parents=True)
    Path("../motto/Cargo.toml").write_text('[package]\nname = "motto"\nedition = "2024"\n')
    Path("../motto/src/lib.rs").write_text('pub const TEXT: &str = "outside";\n')
    replace("orders/Cargo.toml", "[dependencies]", '[dependencies]\nmotto.path = "../../motto"')
    Path(".cargo").mkdir()
    Path(".cargo/config.toml").write_text('[env]\nSHOP_BUILD = "configured"\n')
    Path("notes.txt").write_text("included")
    inputs = 'println!("built {} {} {}", motto::TEXT, env!("SHOP_BUILD"), include_str!("../../notes.txt"));'
    replace("orders/src/main.rs", "    let ", f"    {inputs}\n    let ")

    Path("orders/.env.local").write_text("DB_PREFIX=ada_\nGDD_MEM_CLUSTER=ada\n")
    append("orders/.env.prod.local", f"export NOTE='{AWKWARD}' # a comment\nGDD_LOG_FORMAT=text")
    # Pods that stop at once make the check faster.
    append(".env.prod", "GDD_SHUTDOWN_DELAY=0s\nGDD_MEM_DRAIN=0s")


def step(method):
    """Adds a method to the steps, which run in the order of the file."""
    STEPS.append(method)
    return method


class Scenario:
    def __init__(self, home, images, servers):
        self.home, self.images, self.servers = home, images, servers
        self.kubelet = self.database = None

    def await_servers(self):
        cluster, self.database = [server.result() for server in self.servers]
        for name in PORTS:
            self.database.add(name, "shop", "password")
        self.kubelet = Kubelet(cluster, self.images, self.home, [("db.example.com", GATEWAY)])
        self.kubelet.start()

    def kubectl(self, line):
        return shell(f"kubectl --namespace shop {line}").strip()

    def runs(self, release):
        """Checks that all pods of orders run a release, and that all pods can call the other service."""
        assert len(pods := self.kubelet.of("orders")) == 2, pods
        for pod in pods:
            assert "built outside configured included" in pod.container.log.read_text()
            assert pod.container.variables.get("RELEASE", "first") == release
        for service in CALLS:
            for pod in self.kubelet.of(service):
                await_call(service, pod.address)

    @step
    def the_guide_deploys_two_services_that_call_each_other(self):
        readers = []
        for command, shown in steps(blocks("deploying.md") + blocks("deploying.md", "Health checks and shutdown")):
            if command.startswith("curl"):
                # The pods' addresses stand in for `kubectl port-forward`, which needs a real kubelet.
                for name, port in PORTS.items():
                    command = command.replace(f"localhost:{port}", f"{self.kubelet.of(name)[0].address}:{port}")
                shell(command, *shown)
            elif "port-forward" not in command:
                output = shell(command, *shown)
                assert not (command.startswith("doudou deploy") and "warning:" in output), output
                readers += re.findall(r"The password of /go-doudou/: (.*)", output)
                if command.startswith("doudou push"):
                    print(len(re.findall(r"Compiling \S+ v", output)), "crates compiled")
                    self.await_servers()
        self.runs("first")
        for (name, port), reader in zip(PORTS.items(), readers, strict=True):
            curl = f"curl -s -o /dev/null -w '%{{http_code}}' {self.kubelet.of(name)[0].address}:{port}/go-doudou/config"
            shell(curl, "401")
            shell(f'{curl} -u ":$({reader})"', "200")
        containers = [pod.container for pod in self.kubelet.pods.values()]
        [key] = {container.variables["GDD_MEM_SECRET_KEY"] for container in containers}
        assert len(key) == 44 and all(container.passes_health_check() for container in containers)
        orders = self.kubelet.of("orders")[0].container
        assert (orders.variables["NOTE"], orders.variables["GDD_LOG_FORMAT"]) == (AWKWARD, "text")
        assert not [value for value in orders.variables.values() if value in ("ada", "ada_")]
        assert not [path for path in orders.root.rglob("*") if path.name.startswith((".env", "Cargo"))]
        assert not Path(".doudou-inputs").exists()

    @step
    def new_keys_fail_no_call(self):
        def keys():
            variables = self.kubelet.of("orders")[0].container.variables
            assert "PREVIOUS_CURRENT_NEXT" not in variables
            return variables["JWT_SERVICE_KEY"], set(variables["JWT_SERVICE_PUBLIC_KEYS"].split(","))

        own, public = keys()
        deployment = ThreadPoolExecutor().submit(shell, "doudou deploy --all --new-keys")
        answers = []
        while not deployment.done():
            for pod in self.kubelet.of("orders"):
                try:
                    answers.append(urllib.request.urlopen(f"http://{pod.address}:6060/margin", timeout=60).status)
                except urllib.error.HTTPError as error:
                    answers.append((error.code, pod.container.log.read_text()[-800:]))
                except OSError:
                    pass  # The pod doesn't listen yet, or any more.
            time.sleep(0.02)
        deployment.result()
        assert set(answers) == {200}, set(answers)
        print(len(answers), "calls")
        self.runs("first")
        assert keys()[0] != own and len(keys()[1] & public) == 4
        assert call(f"{self.kubelet.of('stock')[0].address}:6061", "/cost") is None

    @step
    def keys_that_would_fail_are_refused(self):
        Path("orders/.env.prod").write_text("JWT_SERVICE_PUBLIC_KEYS=billing:abcd\n")
        shell("doudou deploy --all", "no public Ed25519 key", code=2)
        Path("orders/.env.prod").write_text("JWT_SERVICE_KEY=orders:abcd\n")
        shell("doudou deploy -p stock", "but stock has none", code=2)
        Path("orders/.env.prod").unlink()
        kept = ["  podManagementPolicy", "  updateStrategy: { type: OnDelete }\n  podManagementPolicy"]
        replace("stock/stock_statefulset.yaml", *kept)
        shell("doudou deploy --all --new-keys", "all pods of stock", code=2)
        replace("stock/stock_statefulset.yaml", *reversed(kept))

    @step
    def the_same_tag_is_rolled_out_and_a_scale_stays(self):
        self.kubectl("scale statefulset/stock --replicas 1")
        wait_until("stock has one pod", lambda: len(self.kubelet.of("stock")) == 1)
        before = self.kubelet.of("stock")
        # A change that needs no compiler.
        Path("orders/Dockerfile").write_text("FROM orders\nENV RELEASE=second\n")
        [tag] = re.findall(r"orders:(\S+)@", Path("orders/orders_statefulset.yaml").read_text())
        shell(f"doudou push -p orders -r registry.example.com/team --ver {tag}")
        shell("doudou deploy --all", "statefulset/stock keeps its scale of 1")
        assert self.kubelet.of("stock") == before
        self.runs("second")

    @step
    def a_crash_is_reported_and_rolled_back(self):
        before = self.kubelet.of("stock")
        # The wait would outlast the check's deadline. Two failures must not hide the good release.
        for user in ["ada", "bob"]:
            Path("orders/.env.prod").write_text(f"GDD_MANAGE_USER={user}\nGDD_MANAGE_PASS=\n")
            shell("timeout 100 doudou deploy --all --timeout 1h", "GDD_MANAGE_PASS is empty", "doudou rollback --all", code=2)
        Path("orders/.env.prod").unlink()
        for release in ["second", "first"]:
            for command, shown in steps(blocks("deploying.md", "Roll back a deployment")):
                shell(command, *shown)
            self.runs(release)
        assert self.kubelet.of("stock") == before

    @step
    def public_routes_follow_their_release(self):
        if checkout := os.environ.get("DOUDOU_GATEWAY_API"):
            definition = f"{checkout}/config/crd/standard/gateway.networking.k8s.io_httproutes.yaml"
        else:
            definition = f"{HERE}/any_httproute.yaml"
            append(os.environ["DOUDOU_SKIPS"], "deploy::route_schema\tDOUDOU_GATEWAY_API names no checkout of the Gateway API")

        def paths():
            objects = json.loads(self.kubectl("get httproutes -o json"))["items"]
            return {match["path"]["value"] for route in objects for rule in route["spec"]["rules"] for match in rule["matches"]}

        def push(release, exposed):
            # No Gateway calls the pods, so the image needs no compiler.
            methods = [f'#[expose] #[get("{path}")] async fn m{index}(&self, id: u8) -> doudou_rt::Result<{result}>;' for index, (path, result) in enumerate(exposed.items())]
            source.write_text(original.replace("pub trait Stock {", "pub trait Stock {" + "\n".join(methods)))
            shell("doudou deploy -p stock", "run `doudou push` first", code=2)
            Path("stock/Dockerfile").write_text(f"FROM stock\nENV RELEASE={release}\n")
            shell("doudou push -p stock -r registry.example.com/team")

        source = Path("stock/src/svc.rs")
        original = source.read_text()
        append(".env.prod", blocks("one-address.md", "In production")[0][1])
        # More than one object can hold.
        push("many", {f"/a{number}": "u8" for number in range(50)} | {"/größe/{id}.json": "u8", "/events": "doudou_rt::EventStream<u8>"})
        shell("doudou deploy -p stock", "need the Gateway API", code=2)
        run("kubectl", "create", "-f", definition)
        wait_until("the server knows routes", lambda: not subprocess.run(["kubectl", "get", "httproutes"], capture_output=True).returncode)
        shell("doudou routes --format kubernetes | kubectl apply --dry-run=server -f -", "stock-public-2 created")
        # A default that the server adds would keep Argo CD out of sync.
        specs = "doudou routes --format kubernetes | kubectl create -f - -o jsonpath={.spec} --dry-run="
        shell(f'written=$({specs}client) && test -n "$written" && test "$written" = "$({specs}server)"')
        shell("doudou deploy -p stock", "stock-public-2 created")
        assert len(many := paths()) == 52

        push("few", {"/a49": "u8", "/new": "u8"})
        Path("stock/.env.prod").write_text("GDD_MANAGE_USER=ada\nGDD_MANAGE_PASS=\n")
        shell("timeout 100 doudou deploy -p stock", "GDD_MANAGE_PASS is empty", code=2)
        assert paths() == {"/a49"}
        Path("stock/.env.prod").unlink()
        shell("doudou rollback -p stock")
        assert paths() == many
        shell("doudou deploy -p stock")
        assert paths() == {"/a49", "/new"} and len(self.kubectl("get httproutes -o name").split()) == 1

        for setting, code, message in [("DOUDOU_GATEWAY=", 2, "has no Gateway"), ("DOUDOU_HOST=typo.example.com", 0, "configured")]:
            Path("stock/.env.prod").write_text(setting)
            shell("doudou deploy -p stock", message, code=code)
        Path("stock/.env.prod").unlink()
        shell("doudou rollback -p stock")
        assert paths() == {"/a49", "/new"} and "shop.example.com" in self.kubectl("get httproutes -o jsonpath={..spec.hostnames}")

    @step
    def a_profile_has_its_own_place(self):
        Path(".env.staging").write_text("DOUDOU_NAMESPACE=shop\n")
        for command in ["deploy", "rollback", "shutdown"]:
            shell(f"doudou {command} --all --env staging", "belongs to the profile `prod`", code=2)
        Path(".env.staging").write_text("DOUDOU_CONTEXT=misspelt\n")
        shell("doudou deploy --all --env staging", "check DOUDOU_CONTEXT", code=2)
        Path(".env.staging").write_text("DOUDOU_NAMESPACE=staging\n")
        shell("doudou deploy --all --env staging", "context laptop, namespace staging", "orders/.env.staging.local", code=2)
        shell("kubectl get namespace staging", "NotFound", code=1)

    @step
    def a_workload_of_the_other_kind_is_replaced(self):
        Path("stock/.env.prod").write_text("GDD_MODE=mono\n")
        # The secret must outlive the file, which a colleague may not have.
        Path("stock/.env.prod.local").write_text("GDD_MANAGE_PASS=secret\n")
        shell("doudou deploy -p stock", "replaces statefulset/stock", "Changed GDD_MANAGE_PASS", "keeps DATABASE_URL")
        assert self.kubectl("get deployments,statefulsets -o name").split() == ["deployment.apps/stock", "statefulset.apps/orders"]
        assert self.kubectl("get deployment/stock -o jsonpath={.spec.replicas}") == "1"
        Path("stock/.env.prod").unlink()

    @step
    def shutdown_removes_both_kinds_and_accepts_what_is_gone(self):
        secrets = self.kubectl("get secrets -o name")
        for _ in range(2):
            shell("doudou shutdown --all -y")
            assert not self.kubectl("get deployments,statefulsets,services,configmaps,poddisruptionbudgets -o name")
        assert "stock-public" not in self.kubectl("get httproutes -o name || true")
        assert self.kubectl("get secrets -o name") == secrets
        wait_until("all pods have ended", lambda: not self.kubelet.pods)

    @step
    def a_deployment_of_the_released_version_is_taken_over(self):
        [image] = re.findall(r"image: (\S+)", Path("stock/stock_deployment.yaml").read_text())
        released = (HERE / "released_deployment.yaml").read_text().replace("IMAGE", image).replace('"5s"', '"0s"')
        # The image has a debug build, which would listen on loopback without a profile.
        released = released.replace("- { name: GDD_PORT", '- { name: GDD_ENV, value: "prod" }\n            - { name: GDD_PORT')
        Path("stock/stock_deployment.yaml").write_text(released)
        self.kubectl("delete secret stock")
        self.kubectl("apply -f stock/stock_deployment.yaml")
        Path("other.yaml").write_text(released)
        shell("timeout 100 doudou deploy -k other.yaml --env prod --timeout 1h", 'secret "stock" not found', code=2)
        # The image has `#[callers]`, and this manifest gives it no keys.
        keys = self.kubectl("get secret stock.keys -o go-template='{{.data.JWT_SERVICE_PUBLIC_KEYS | base64decode}}'")
        self.kubectl(f"create secret generic stock --from-literal JWT_SERVICE_PUBLIC_KEYS={keys} --from-literal DATABASE_URL=mysql://shop:password@db.example.com/stock")
        self.kubectl("rollout status deployment/stock")

        Path("stock/.env.prod").write_text("DB_SYNC=off\nGDD_ACCESS_LOG=on\n")
        warnings = ["DB_SYNC has no effect", "doudou didn't create it", "stock runs standalone"]
        shell("doudou deploy -p stock", "deployment/stock is ready", *warnings)
        for expected in ["on", None]:
            current = lambda: {pod.container and pod.container.variables.get("GDD_ACCESS_LOG") for pod in self.kubelet.of("stock")}
            wait_until("the old pods have ended", lambda: current() == {expected})
            shell("doudou rollback -p stock", code=0 if expected else 2)
        self.kubectl("delete deployment/stock")
        wait_until("all pods have ended", lambda: not self.kubelet.pods)

    @step
    def compose_connects_the_services_and_their_databases(self):
        Path("orders/.env.compose").write_text("GDD_BANNER_TEXT='$5 ${X}'\n")
        Path("orders/.env.compose.local").write_text(f"NOTE='{AWKWARD}'\n")
        (command, shown), *_ = steps(blocks("deploying.md", "Docker Compose"))
        shell(command, *shown)
        services = json.loads(run("docker-compose", "config", "--format", "json"))["services"]
        assert services.pop("doudou-proxy", None) or "#[expose]" not in Path("stock/src/svc.rs").read_text()
        # Compose prints its values escaped, so that it could read them again.
        variables = {name: {key: value.replace("$$", "$") for key, value in it["environment"].items()} for name, it in services.items()}
        assert (variables["orders"]["NOTE"], variables["orders"]["GDD_BANNER_TEXT"]) == (AWKWARD, "$5 ${X}")

        hosts = {name: create_host() for name in ["stock", "orders"]}
        images = {name: self.images.pull(services[name]["image"]) for name in hosts}
        servers = [(name, GATEWAY) for name in services.keys() - hosts.keys()]
        self.images.publish_hosts([(name, address) for name, (_, address) in hosts.items()] + servers)
        containers = []
        for name, (namespace, address) in hosts.items():
            [server] = services[name]["depends_on"]
            self.database.add(*[variables[server][f"MARIADB_{key}"] for key in ["DATABASE", "USER", "PASSWORD"]], address)
            containers.append(Container(images[name], name, namespace, variables[name], self.home / f"{name}-compose.log"))
        wait_until("the containers are healthy", lambda: all(it.passes_health_check() for it in containers))
        assert call(f"{hosts['stock'][1]}:{PORTS['stock']}", "/books", {"title": "Emma", "price": 990})
        for name, (_, address) in hosts.items():
            await_call(name, address)


def main(target, home, names):
    create_network()
    (home / "bin").mkdir()
    (home / "bin/doudou").symlink_to(target / "debug/doudou")
    os.environ.update(
        PATH=f"{home}/bin:{os.environ['PATH']}",
        KUBECONFIG=f"{home}/kubeconfig",
        KUBECACHEDIR=f"{home}/kubecache",
        CARGO_TARGET_DIR=str(target),
        CARGO_NET_OFFLINE="true",
        CARGO_INCREMENTAL="0",
        CARGO_PROFILE_DEV_DEBUG="0",
        no_proxy="*",
    )
    (home / "my work").mkdir()
    os.chdir(home / "my work")
    if names:
        return releases.check(Cluster(home), home, names)
    # The servers start while the images are built.
    pool = ThreadPoolExecutor()
    servers = [pool.submit(server, home) for server in [Cluster, MariaDb]]
    create_workspace()
    scenario = Scenario(home, Images(home, target, Path("Dockerfile").read_text()), servers)
    for method in STEPS:
        started = time.monotonic()
        method(scenario)
        print(f"ok: {method.__name__.replace('_', ' ')} ({time.monotonic() - started:.0f} s)")
    releases.check(servers[0].result(), home, ["all"])


if __name__ == "__main__":
    folder = Path(tempfile.mkdtemp(prefix="doudou-deploy-"))
    # The files are in memory, and end with the mount namespace.
    run("mount", "-t", "tmpfs", "tmpfs", folder)
    try:
        main(Path(sys.argv[1]).resolve(), folder, sys.argv[2:])
    except BaseException:
        for log in sorted(folder.glob("*.log"), key=os.path.getmtime)[-4:]:
            print(f"--- the end of {log.name}\n{log.read_text()[-800:]}")
        raise
