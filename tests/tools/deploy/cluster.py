"""A real Kubernetes API server with its controllers, and a small kubelet that runs the pods."""

import base64
import json
import os
import secrets
import ssl
import threading
import time
import traceback
import urllib.error
import urllib.request

from images import Container
from machine import create_host, listens, run, start, wait_until

SERVER = "https://127.0.0.1:6443"
CONTROLLERS = "deployment,replicaset,statefulset,serviceaccount,garbagecollector,namespace,resourcequota"


class Cluster:
    def __init__(self, home):
        self.token, certificate = secrets.token_hex(16), home / "certs/apiserver.crt"
        (home / "tokens.csv").write_text(f"{self.token},admin,1,system:masters\n")
        run("openssl", "genrsa", "-out", home / "sa.key", "2048")
        start(home / "etcd.log", "etcd", "--data-dir", home / "etcd")
        wait_until("etcd listens", lambda: listens("127.0.0.1", 2379))
        start(
            home / "apiserver.log",
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            # An old etcd would let reads of the cache time out.
            "--watch-cache=false",
            f"--cert-dir={certificate.parent}",
            f"--token-auth-file={home}/tokens.csv",
            "--authorization-mode=RBAC",
            f"--service-account-key-file={home}/sa.key",
            f"--service-account-signing-key-file={home}/sa.key",
            f"--service-account-issuer={SERVER}",
            "--service-cluster-ip-range=10.96.0.0/24",
        )
        wait_until("the API server listens", lambda: listens("127.0.0.1", 6443))
        self.tls = ssl.create_default_context(cafile=certificate)
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "local", "cluster": {"server": SERVER, "certificate-authority": str(certificate)}}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
            "contexts": [{"name": name, "context": {"cluster": "local", "user": "admin"}} for name in ["laptop", "production"]],
            "current-context": "laptop",
        }
        with open(os.environ["KUBECONFIG"], "w") as file:
            json.dump(config, file)
        wait_until("the API server is ready", lambda: self.request("/api/v1/namespaces/default"))
        options = [f"--kubeconfig={file.name}", "--secure-port=0", "--leader-elect=false", f"--controllers={CONTROLLERS}"]
        start(home / "controllers.log", "kube-controller-manager", *options)

    def request(self, path, patch=None, method=None):
        """Reads, patches or deletes an object. Returns `None` if it doesn't exist."""
        headers = {"authorization": f"Bearer {self.token}", "content-type": "application/merge-patch+json"}
        request = urllib.request.Request(SERVER + path, patch and json.dumps(patch).encode(), headers, method=method or ("PATCH" if patch else "GET"))
        try:
            with urllib.request.urlopen(request, context=self.tls) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code in (404, 409, 422, 503):
                return None
            raise

    def variables(self, namespace, container, address):
        """Returns the variables that a container gets if it starts now."""
        variables = {}
        for source in container["envFrom"]:
            [(key, reference)] = source.items()
            kind = key.removesuffix("Ref").lower()
            found = self.request(f"/api/v1/namespaces/{namespace}/{kind}s/{reference['name']}")
            if not found:
                raise LookupError(f'{kind} "{reference["name"]}" not found')
            for name, value in found.get("data", {}).items():
                variables[name] = base64.b64decode(value).decode() if kind == "secret" else value
        for variable in container.get("env", []):
            if reference := variable.get("valueFrom", {}).get("secretKeyRef"):
                found = self.request(f"/api/v1/namespaces/{namespace}/secrets/{reference['name']}")
                variables[variable["name"]] = base64.b64decode(found["data"][reference["key"]]).decode()
                continue
            field = variable.get("valueFrom", {}).get("fieldRef", {}).get("fieldPath")
            variables[variable["name"]] = {None: variable.get("value", ""), "status.podIP": address}[field]
        return variables

    def report(self, metadata, container, status):
        """Writes the status of a pod with one container."""
        ready = {"type": "Ready", "status": str(status["ready"]), "lastTransitionTime": "2020-01-01T00:00:00Z"}
        container = {"name": container["name"], "image": container["image"], "imageID": "", "restartCount": 0} | status
        status = {"phase": "Running", "conditions": [ready], "containerStatuses": [container]}
        path = "/api/v1/namespaces/{namespace}/pods/{name}/status".format(**metadata)
        # The id keeps the report from a new pod of the same name.
        self.request(path, {"metadata": {"uid": metadata["uid"]}, "status": status})


class Pod:
    def __init__(self, document):
        self.metadata, [self.spec] = document["metadata"], document["spec"]["containers"]
        self.name, self.labels = self.metadata["name"], self.metadata["labels"]
        self.host, self.address = create_host()
        self.container = self.status = None

    def is_ready(self):
        probe = self.spec["readinessProbe"]["httpGet"]
        [port] = [port["containerPort"] for port in self.spec["ports"] if port["name"] == probe["port"]]
        try:
            with urllib.request.urlopen(f"http://{self.address}:{port}{probe['path']}", timeout=5):
                return True
        except OSError:
            return False


class Kubelet(threading.Thread):
    """Starts each pod of the namespace `shop` with its variables, and reports its state. It restarts none."""

    def __init__(self, cluster, images, home, hosts):
        super().__init__(daemon=True)
        self.cluster, self.images, self.home, self.hosts, self.pods = cluster, images, home, hosts, {}

    def of(self, service):
        return [pod for pod in list(self.pods.values()) if pod.labels["app"] == service]

    def run(self):
        try:
            while True:
                self.reconcile()
                time.sleep(0.2)
        except BaseException:
            traceback.print_exc()
            os._exit(1)

    def reconcile(self):
        listed = self.cluster.request("/api/v1/namespaces/shop/pods")["items"]
        listed = {pod["metadata"]["uid"]: pod for pod in listed if "deletionTimestamp" not in pod["metadata"]}
        for uid in self.pods.keys() - listed.keys():
            if container := self.pods.pop(uid).container:
                container.stop()
        if new := listed.keys() - self.pods.keys():
            for uid in new:
                self.pods[uid] = Pod(listed[uid])
                self.images.pull(self.pods[uid].spec["image"])
            self.images.publish_hosts(self.hosts + self.headless_services())
        for pod in self.pods.values():
            status = self.status(pod)
            if status != pod.status:
                pod.status = status
                self.cluster.report(pod.metadata, pod.spec, status)

    def headless_services(self):
        return [
            (service["metadata"]["name"], pod.address)
            for service in self.cluster.request("/api/v1/namespaces/shop/services")["items"]
            for pod in self.pods.values()
            if service["spec"]["clusterIP"] == "None" and service["spec"]["selector"].items() <= pod.labels.items()
        ]

    def status(self, pod):
        if not pod.container:
            try:
                variables = self.cluster.variables(pod.metadata["namespace"], pod.spec, pod.address)
            except LookupError as missing:
                waiting = {"reason": "CreateContainerConfigError", "message": missing.args[0]}
                return {"ready": False, "state": {"waiting": waiting}}
            log = self.home / f"{pod.name}-{pod.host}.log"
            pod.container = Container(self.images.pull(pod.spec["image"]), pod.name, pod.host, variables, log)
        if (code := pod.container.process.poll()) is not None:
            end = {"exitCode": code, "reason": "Error", "message": pod.container.log.read_text()[-2048:]}
            return {"ready": False, "state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": end}}
        return {"ready": bool(pod.status and pod.status["ready"] or pod.is_ready()), "state": {"running": {}}}
