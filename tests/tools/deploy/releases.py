"""Checks releases, rollbacks and GitOps on the real API server, with pods that run no program.

A pod reads its variables when it starts, and crashes if one of them is `typo`. DOUDOU_SEED and
DOUDOU_ROUNDS vary the random test. DOUDOU_RELEASED names the program of version 0.1.10, which then
makes the deployments that released_history.json otherwise stands for, and DOUDOU_BLESS rewrites it.
"""

import json
import os
import random
import re
import shutil
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from images import script
from machine import append, replace, shell, wait_until

HERE = Path(__file__).resolve().parent
SCENARIOS = []
DOCKER = """#!/bin/bash
[ "$1" != push ] || echo "digest: sha256:$(echo "$2" | sha256sum | cut -c1-64) size: 1"
"""
WORKER = """---
apiVersion: apps/v1
kind: Deployment
metadata: { name: worker }
spec:
  selector: { matchLabels: { app: worker } }
  template:
    metadata: { labels: { app: worker } }
    spec:
      containers:
        - name: worker
          image: registry.example.com/orders:v0
          envFrom: [{ configMapRef: { name: orders-settings } }, { secretRef: { name: orders } }]
"""
JOB = """---
apiVersion: batch/v1
kind: Job
metadata: { name: once }
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{ name: once, image: busybox, envFrom: [{ secretRef: { name: orders } }] }]
"""
MANIFESTS = {"orders": "orders/orders_deployment.yaml", "stock": "stock/stock_statefulset.yaml"}
WORKLOADS = {"orders": "deployments", "stock": "statefulsets", "worker": "deployments"}


class Lab(threading.Thread):
    """A workspace with a deployment and a stateful set, its namespace, and the kubelet of that."""

    def __init__(self, cluster, namespace):
        super().__init__(daemon=True)
        self.cluster, self.namespace = cluster, namespace
        # The pods of the services in `paused` don't start.
        self.started, self.paused, self.is_over = {}, set(), False
        Path(".env.prod").write_text(f"DOUDOU_NAMESPACE={namespace}\n")
        for service in MANIFESTS:
            self.configure(service, "first", "good")

    def get(self, path, **options):
        group = "apis/apps/v1" if path.startswith(("deployments", "statefulsets")) else "api/v1"
        return self.cluster.request(f"/{group}/namespaces/{self.namespace}/{path}", **options)

    def kubectl(self, line):
        return shell(f"kubectl --namespace {self.namespace} {line}").strip()

    def run(self):
        try:
            while not self.is_over:
                for pod in self.get("pods")["items"]:
                    if pod["metadata"]["uid"] not in self.started and pod["metadata"]["labels"]["app"] not in self.paused:
                        self.start_pod(pod["metadata"], *pod["spec"]["containers"])
                time.sleep(0.25)
        except BaseException:
            traceback.print_exc()
            os._exit(1)

    def start_pod(self, metadata, container):
        try:
            variables = self.cluster.variables(self.namespace, container, "10.0.0.1")
        except LookupError as missing:
            variables = {"MISSING": "typo", "REASON": missing.args[0]}
        state = {"waiting": {"reason": "CrashLoopBackOff"}} if "typo" in variables.values() else {"running": {}}
        self.cluster.report(metadata, container, {"ready": "running" in state, "state": state})
        self.started[metadata["uid"]] = container["image"], variables

    def configure(self, service, setting, password):
        """Writes a service's files. Without a password it has no secret file, as in a pipeline."""
        mode = "mono" if service == "orders" else "micro"
        Path(f"{service}/.env.prod").write_text(f"GDD_MODE={mode}\nSETTING={setting}\n")
        Path(f"{service}/.env.prod.local").write_text(f"DB_PASSWD={password}\n" if password else "")

    def push(self, tag, scope="--all", program="doudou"):
        shell(f"{program} push {scope} -r registry.example.com --ver {tag}")

    def fresh_pods(self, app):
        """Replaces all pods of a workload. Returns the image and the variables of each new one."""
        path = f"pods?labelSelector=app%3D{app}"
        self.get(path, method="DELETE")

        def replacements():
            pods = [self.started.get(pod["metadata"]["uid"]) for pod in self.get(path)["items"]]
            return len(pods) >= self.get(f"{WORKLOADS[app]}/{app}")["spec"]["replicas"] and all(pods) and pods

        return wait_until(f"{app} has new pods", replacements)

    def releases(self, app):
        """Returns the tags, settings and passwords with which the pods of a workload start now."""
        return {(tag(image), variables.get("SETTING"), variables.get("DB_PASSWD")) for image, variables in self.fresh_pods(app)}

    def history(self, service):
        return json.loads(self.get(f"configmaps/{service}-releases")["data"]["releases.json"])

    def copies(self, service):
        return {secret["metadata"]["name"] for secret in self.get(f"secrets?labelSelector=doudou/service%3D{service}")["items"]}


def tag(image):
    return re.search(r":(\w+)", image)[1]


def scenario(function):
    SCENARIOS.append(function)
    return function


class Model:
    """The expected state of one service."""

    def __init__(self):
        self.tag, self.setting, self.password, self.replicas = "v0", "first", "good", 2
        # The time and the release of each record, and the tags in the order of their first deployment.
        self.records, self.tags = [(0, ("v0", "first", "good"))], ["v0"]

    def good(self, records=None):
        return [record for record in records or self.records if "typo" not in record[1]]

    def is_stale(self):
        return self.tag in self.tags[: self.tags.index(self.good()[-1][1][0])]

    def deploy(self, at, keeps_image):
        running, _, password = self.good()[-1][1]
        release = (running if keeps_image else self.tag, self.setting, self.password or password)
        if "typo" in release or release != self.records[-1][1]:
            self.records = (self.good() + [(at, release)])[-10:]
        self.tags += [release[0]] * (release[0] not in self.tags)


@scenario
def random_steps(lab):
    seed, rounds = int(os.environ.get("DOUDOU_SEED", 1)), int(os.environ.get("DOUDOU_ROUNDS", 1))
    dice, models = random.Random(seed), {service: Model() for service in MANIFESTS}
    lab.push("v0")
    append(MANIFESTS["orders"], WORKER)
    lab.push("v0")
    shell("doudou deploy --all")
    checkouts = {service: {"v0": Path(path).read_text()} for service, path in MANIFESTS.items()}
    actions = ["push", "push", "setting", "secret", "typo", "stale", "scale", "rollback", "rollback"] * rounds
    for at, action in enumerate(dice.sample(actions, len(actions)), 1):
        service = dice.choice(list(models))
        model = models[service]
        # After a failure, `--all` leaves the other service's rollout unfinished.
        is_all = dice.random() < 0.5 and action != "typo"
        scope, chosen = ("--all", list(models.values())) if is_all else (f"-p {service}", [model])
        print(f"seed {seed}, step {at}: {action} {service}, {scope}", file=lab.log, flush=True)
        if action == "scale":
            model.replicas = dice.randint(1, 3)
            lab.get(f"{WORKLOADS[service]}/{service}", patch={"spec": {"replicas": model.replicas}})
        elif action == "rollback":
            latest = max(other.records[-1][0] for other in chosen)
            undone = [other for other in chosen if other.records[-1][0] == latest and len(other.records) > 1]
            shell(f"doudou rollback {scope}", code=0 if undone else 2)
            for other in undone:
                other.records.pop()
        else:
            if action == "push":
                model.tag = f"v{at}"
                lab.push(model.tag, f"-p {service}")
                checkouts[service][model.tag] = Path(MANIFESTS[service]).read_text()
            elif action == "stale":
                model.tag = dice.choice(list(checkouts[service]))
                Path(MANIFESTS[service]).write_text(checkouts[service][model.tag])
            model.setting = f"s{at}" if action in ("setting", "stale") else model.setting
            model.password = {"secret": f"p{at}", "typo": "typo"}.get(action) or dice.choice([model.password, None])
            lab.configure(service, model.setting, model.password)
            if keeps_image := any(other.is_stale() for other in chosen):
                shell(f"doudou deploy {scope}", "is out of date", f"doudou deploy {scope} --keep-image", code=2)
            output = shell(f"doudou deploy {scope}" + " --keep-image" * keeps_image, code=2 * (action == "typo"))
            assert not re.search(rf"\b(typo|p{at})\b", output), output
            for other in chosen:
                other.deploy(at, keeps_image)
            if action == "typo":
                model.password = None
                lab.configure(service, model.setting, None)

        for service, model in models.items():
            current, records = model.records[-1][1], lab.history(service)
            [container] = records[-1]["workload"]["spec"]["template"]["spec"]["containers"]
            recorded = container["image"], lab.cluster.variables(lab.namespace, container, "10.0.0.1")
            assert (tag(recorded[0]), recorded[1]["SETTING"], recorded[1]["DB_PASSWD"]) == current, (recorded, current)
            assert len(records) == len(model.records), (records, model.records)
            assert lab.get(f"{WORKLOADS[service]}/{service}")["spec"]["replicas"] == model.replicas
            if "typo" in current:
                # The rollout is stuck between two releases.
                for app in [service] + ["worker"] * (service == "orders"):
                    assert lab.releases(app) <= {current, model.good()[-1][1]}
                continue
            pods = lab.fresh_pods(service)
            assert all(pod == recorded for pod in pods), (pods, recorded)
            assert service != "orders" or lab.releases("worker") == {current}
            assert lab.copies(service) == {record["workload"]["metadata"]["annotations"]["doudou/secret"] for record in records}


@scenario
def upgrade(lab):
    if released := os.environ.get("DOUDOU_RELEASED"):
        for version in ["v0", "v1"]:
            lab.push(version, "-p orders", released)
            shell(f"{released} deploy -p orders")
        if os.environ.get("DOUDOU_BLESS"):
            (HERE / "released_history.json").write_text(json.dumps(lab.history("orders"), sort_keys=True) + "\n")
    else:
        records = json.loads((HERE / "released_history.json").read_text())
        Path("old.json").write_text("".join(json.dumps(record[part]) for record in records for part in ["settings", "workload"]))
        shell(f"kubectl create namespace {lab.namespace}")
        lab.kubectl("create secret generic orders --from-literal DB_PASSWD=good")
        lab.kubectl("label secret orders app.kubernetes.io/managed-by=doudou")
        lab.kubectl(f"create configmap orders-releases --from-file 'releases.json={HERE}/released_history.json'")
        lab.kubectl("apply -f old.json")
    lab.push("v0", "-p orders")
    shell("doudou deploy -p orders", "is out of date", code=2)
    lab.push("v2", "-p orders")
    lab.configure("orders", "second", "typo")
    shell("doudou deploy -p orders", "doudou rollback -p orders", code=2)
    assert ("v1", "first", "typo") not in lab.releases("orders")
    lab.configure("orders", "second", "new")
    shell("doudou deploy -p orders", "Changed DB_PASSWD, GDD_MANAGE_PASS in the secret orders")
    assert lab.releases("orders") == {("v2", "second", "new")}
    for version in ["v1", "v0"]:
        shell("doudou rollback -p orders")
        assert lab.releases("orders") == {(version, "first", "good")}


@scenario
def whole_manifest(lab):
    path = MANIFESTS["orders"]
    lab.push("v0", "-p orders")
    # It comes first, because our kubelet doesn't try a pod again.
    own = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: own }\ndata: { OWN: good }\n---\n"
    Path(path).write_text(own + Path(path).read_text())
    replace(path, "envFrom:", "envFrom:\n            - { configMapRef: { name: own } }")
    shell("doudou deploy -p orders")
    lab.kubectl("create serviceaccount own")
    append(path, WORKER + JOB)
    replace(path, "automountService", "serviceAccountName: own\n      automountService")
    replace(path, "OWN: good", "OWN: other")
    shell("doudou deploy -p orders", "deployment/worker is ready")
    shell("doudou rollback -p orders")
    assert not lab.get("deployments/worker") and lab.get("configmaps/own")["data"] == {"OWN": "good"}
    assert "serviceAccountName" not in lab.get("deployments/orders")["spec"]["template"]["spec"]

    # The release fails with its worker, and the job's immutable template doesn't stop it earlier.
    lab.configure("orders", "first", "new")
    replace(path, "- name: worker", "- name: worker\n          env: [{ name: MODE, value: typo }]")
    shell("doudou deploy -p orders", "job/once exists", "pod worker-", code=2)
    assert [record["ready"] for record in lab.history("orders")] == [True, False]
    own = {"kind": "Secret", "apiVersion": "v1", "metadata": {"name": "own", "labels": {"doudou/service": "orders"}}, "immutable": True}
    lab.kubectl(f"create -f - <<END\n{json.dumps(own)}\nEND")
    shell("doudou rollback -p orders")
    assert lab.releases("orders") == {("v0", "first", "good")}
    assert len(lab.copies("orders")) == 2 and lab.get("secrets/own")


@scenario
def interruptions(lab):
    lab.push("v0")
    shell("doudou deploy --all")
    # A release that becomes ready after its timeout keeps its secret in a deployment without files.
    lab.paused.add("orders")
    lab.configure("orders", "first", "new")
    shell("doudou deploy -p orders --timeout 1s", code=2)
    lab.paused.clear()
    lab.kubectl("rollout status deployment/orders")
    lab.configure("orders", "second", None)
    lab.get("secrets/orders", patch={"stringData": {"TOKEN": "added"}})
    shell("doudou deploy -p orders")
    assert lab.releases("orders") == {("v0", "second", "new")}
    assert all(variables["TOKEN"] == "added" for _, variables in lab.fresh_pods("orders"))

    # While the caller waits for its callee, it is scaled, or a colleague deploys it.
    shell("doudou link orders stock")
    for version, meanwhile, code in [("v1", f"kubectl -n {lab.namespace} scale deployment/orders --replicas 3", 0), ("v2", None, 2)]:
        lab.push(version)
        lab.paused.add("stock")
        deployment = ThreadPoolExecutor().submit(shell, "doudou deploy --all", *["changed orders meanwhile"] * (code == 2), code=code)
        wait_until("stock is applied", lambda: f":{version}@" in json.dumps(lab.get("statefulsets/stock")["spec"]))
        shell(meanwhile or "doudou push -p orders -r registry.example.com --ver v3 && doudou deploy -p orders")
        lab.paused.clear()
        deployment.result()
    assert lab.releases("orders") == {("v3", "second", "new")} and lab.get("deployments/orders")["spec"]["replicas"] == 3

    # Another tool's secret has no copy.
    lab.kubectl("label secret orders app.kubernetes.io/managed-by-")
    for setting in ["third", "fourth"]:
        lab.configure("orders", setting, None)
        shell("doudou deploy -p orders")
    lab.get("secrets/orders", patch={"stringData": {"DB_PASSWD": "rotated"}})
    shell("doudou rollback -p orders", "the secret orders is not rolled back")
    assert lab.releases("orders") == {("v3", "third", "rotated")}


@scenario
def other_hands(lab):
    path = MANIFESTS["orders"]
    lab.push("v0", "-p orders")
    shell("doudou deploy -p orders")
    # An image that was set with kubectl survives the rollback of a later setting.
    lab.kubectl("set image deployment/orders orders=registry.example.com/orders:hotfix")
    lab.kubectl("rollout status deployment/orders")
    lab.configure("orders", "second", "good")
    shell("doudou deploy -p orders --keep-image && doudou rollback -p orders")
    assert lab.releases("orders") == {("hotfix", "first", "good")}

    # The image of a release whose worker has failed isn't the running one.
    lab.push("v1", "-p orders")
    plain = Path(path).read_text()
    append(path, WORKER.replace("- name: worker", "- name: worker\n          env: [{ name: MODE, value: typo }]"))
    shell("doudou deploy -p orders", "pod worker-", code=2)
    lab.kubectl("rollout status deployment/orders")
    Path(path).write_text(plain + JOB)
    shell("doudou deploy -p orders --keep-image")
    assert lab.releases("orders") == {("hotfix", "second", "good")}

    replace(path, "image: busybox", "image: alpine")
    shell("doudou deploy -p orders", "delete job/once", code=2)
    assert lab.releases("orders") == {("hotfix", "second", "good")}

    # Version 0.1.10 records only the service's own workload.
    Path(path).write_text(plain + WORKER)
    records = [{**record, "others": None} for record in lab.history("orders")]
    lab.get("configmaps/orders-releases", patch={"data": {"releases.json": json.dumps(records)}})
    shell("doudou rollback -p orders", "deployment/worker has no earlier record")


@scenario
def few_rights(lab):
    lab.push("v0", "-p orders")
    shell("doudou deploy -p orders")
    lab.kubectl("create role ci --verb '*' --resource deployments,statefulsets,replicasets,configmaps,services,pods,events,pdb")
    lab.kubectl("create rolebinding ci --role ci --user ci")
    config = json.loads(shell("kubectl config view --raw -o json"))
    config["users"][0]["user"]["as"] = "ci"
    Path("ci.json").write_text(json.dumps(config))
    lab.configure("orders", "second", None)
    shell("KUBECONFIG=ci.json doudou deploy -p orders", "can't read or change the secret")
    lab.configure("orders", "third", "new")
    shell("doudou deploy -p orders")
    shell("KUBECONFIG=ci.json doudou rollback -p orders", "can't restore the secret orders")
    assert lab.releases("orders") == {("v0", "second", "good")}


@scenario
def gitops(lab):
    Path(".env.staging").write_text(f"DOUDOU_NAMESPACE={lab.namespace}\nGDD_GRACE_TIMEOUT=1m\nSETTING='yes: $(A) #'\n")
    Path("orders/.env.staging").write_text("GDD_MODE=mono\n")
    for service in MANIFESTS:
        Path(f"{service}/.env.staging.local").write_text("DB_PASSWD=good\n")
    lab.push("v0")
    append(MANIFESTS["orders"], WORKER)

    def pods():
        specs = {app: lab.get(f"{kind}/{app}")["spec"]["template"]["spec"] for app, kind in WORKLOADS.items()}
        # Only the name of the secret's copy differs.
        return re.sub(r"\.[0-9a-f]{12}\b", "", json.dumps(specs)), [lab.fresh_pods(app)[0] for app in WORKLOADS]

    shell("doudou deploy --all --env staging")
    deployed = pods()
    assert "topologySpreadConstraints" in deployed[0] and len(lab.kubectl("get poddisruptionbudgets -o name").split()) == 2
    shell("doudou shutdown --all --env staging")
    text = (HERE.parents[2] / "docs/guides/deploying.md").read_text()
    [command] = re.findall(r"^\$ (doudou manifests.*)", text, re.M)
    apply = f"KUBECONFIG=none {command} --env staging && kubectl apply --server-side -f kubernetes/staging"
    shell(apply)
    assert pods() == deployed
    append(".env.staging", "SETTING=second")
    shell(apply)
    for app in WORKLOADS:
        lab.kubectl(f"rollout status {WORKLOADS[app]}/{app}")
        assert lab.releases(app) == {("v0", "second", "good")}
    lab.push("v1", "-p orders")
    shell(f"KUBECONFIG=none {command} --env staging", "orders in `staging` moves from")


@scenario
def quota(lab):
    lab.push("v0")
    shell(f"kubectl create namespace {lab.namespace}")
    lab.kubectl("create quota cpu --hard limits.cpu=4")
    wait_until("the quota is in force", lambda: lab.get("resourcequotas/cpu")["status"])
    # The wait would outlast the deadline.
    deploy = lambda service: shell(f"timeout 60 doudou deploy -p {service} --timeout 1h", "can't create a pod", "must specify limits.cpu", code=2)
    list(ThreadPoolExecutor().map(deploy, MANIFESTS))
    # The old refusals don't fail the next release.
    for path in MANIFESTS.values():
        replace(path, "limits: {", "limits: { cpu: 500m,")
    shell("doudou deploy --all")
    # The four pods leave no room for the additional pod of a rolling update.
    lab.get("resourcequotas/cpu", patch={"spec": {"hard": {"limits.cpu": "2"}}})
    wait_until("the quota is full", lambda: lab.get("resourcequotas/cpu")["status"]["hard"]["limits.cpu"] == "2")
    lab.configure("orders", "second", "good")
    shell("timeout 60 doudou deploy -p orders --timeout 1h", "exceeded quota", "doudou rollback -p orders", code=2)


def check(cluster, home, names):
    """Runs the named scenarios, each in a copy of a new workspace and in its own namespace."""
    (home / "stubs").mkdir()
    script(home / "stubs/docker", DOCKER)
    os.environ["PATH"] = f"{home}/stubs:{os.environ['PATH']}"
    os.chdir(home)
    shell(f"doudou new model --workspace --doudou '{HERE.parents[2]}' && cd model && doudou new orders && doudou new stock")
    Path("model/Dockerfile").write_text("FROM scratch\nARG SERVICE\n")
    chosen = [function for function in SCENARIOS if {"all", function.__name__} & set(names)]
    assert chosen, f"no scenario is named {names}"
    for function in chosen:
        started, name = time.monotonic(), function.__name__.replace("_", "-")
        os.chdir(shutil.copytree(home / "model", home / name))
        lab = Lab(cluster, name)
        lab.start()
        with open(home / f"{name}.log", "w") as lab.log:
            function(lab)
        lab.is_over = True
        print(f"ok: {name} ({time.monotonic() - started:.0f} s)", flush=True)
