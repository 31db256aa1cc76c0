//! `push`, `deploy` and `shutdown`, against recorders.

use serde_json::{Value, json};

use crate::support::{Folder, assert_has};

pub(crate) const PUSH: &str = "doudou push -r registry.example.com/team --ver 2";

/// Returns the recorded command lines that start with some words.
pub(crate) fn calls_of(folder: &Folder, start: &str) -> Vec<String> {
    folder.calls().into_iter().filter(|call| call.starts_with(start)).collect()
}

#[test]
fn push_builds_tags_and_pushes() {
    let folder = Folder::project("my_shop");
    let calls = [
        &format!(
            "docker build -t my-shop --build-arg SERVICE=my_shop --build-arg WORKSPACE={} .",
            folder.current.canonicalize().unwrap().display()
        ),
        "docker tag my-shop registry.example.com/team/x-my-shop:2",
        "docker push registry.example.com/team/x-my-shop:2",
    ];
    for (index, step) in ["build", "tag", "push"].iter().enumerate() {
        folder.expect(
            2,
            &format!("FAIL={step} {PUSH} --pre x-"),
            &[&format!("`docker {step}` failed")],
        );
        assert_eq!(calls_of(&folder, "docker"), calls[..=index]);
    }
    for flags in ["-r 'a b'", "-r a --ver 'x: y'", "-r a --pre UP", "--repo=-a"] {
        folder.expect(2, &format!("doudou push {flags}"), &["is not valid"]);
    }
    folder.expect(0, "doudou svc push", &["not pushed"]);
    assert_eq!(folder.calls(), calls[..1]);
    assert!(!folder.has("my_shop_deployment.yaml"));
    folder.expect(0, "doudou push -r team/", &["SQLite file would be lost"]);
    let tag = calls_of(&folder, "docker")[2].replace("docker push team/my-shop:v", "");
    chrono::NaiveDateTime::parse_from_str(&tag, "%Y%m%d%H%M%S").unwrap();
    folder.write(".env.prod", "DB_HOST=db.example.com");
    let output = folder.run(0, "doudou svc push -r team");
    assert!(output.contains("Next: doudou svc deploy") && !output.contains("SQLite"), "{output}");
}

#[test]
fn a_second_service_gets_its_own_image() {
    let folder = Folder::project("shop");
    folder.run(0, "echo '[workspace]' >> Cargo.toml && doudou new orders");
    folder.expect(0, &format!("{PUSH} -p orders"), &["Next: doudou deploy -p orders"]);
    assert_has(&calls_of(&folder, "docker")[0], &["--build-arg SERVICE=orders"]);
    assert_has(&folder.read("Cargo.lock"), &["name = \"orders\""]);
    folder.write("Dockerfile", "ARG SERVICE");
    folder.expect(2, "FAIL=build doudou push", &["run `doudou new .`"]);
    folder.write("Dockerfile", "FROM scratch");
    folder.expect(2, "doudou push -p orders", &["the same image for all services"]);
}

#[test]
fn no_image_named_doudou_is_pulled() {
    let folder = Folder::project("shop");
    let copy = "COPY --from=doudou Cargo.toml /";
    folder.write("Dockerfile", &format!("FROM scratch\n{copy}"));
    for command in ["doudou push", "doudou compose"] {
        folder.expect(2, command, &["has `--from=doudou`", "run `doudou new .`"]);
    }
    assert!(calls_of(&folder, "docker build").is_empty());
    for text in [format!("FROM scratch AS doudou\nFROM scratch\n{copy}"), format!("# {copy}")] {
        folder.write("Dockerfile", &text);
        folder.run(0, "doudou push");
    }
}

#[test]
fn manifests_name_the_pushed_digest() {
    let folder = Folder::project("shop");
    folder.expect(0, PUSH, &["warning: the digest of registry.example.com/team/shop:2 is unknown"]);
    folder.run(0, r#"mkdir only && ln -s "$BIN/docker" only/podman"#);
    let without_docker =
        r#"ln -s "$(command -v cargo)" "$(command -v rustc)" only && PATH=$PWD/only "$BIN"/"#;
    for (digit, prefix) in [("a", ""), ("b", ""), ("c", without_docker)] {
        let digest = format!("sha256:{}", digit.repeat(64));
        folder.run(0, &format!("export DIGEST={digest}; {prefix}{PUSH}"));
        for file in ["shop_deployment.yaml", "shop_statefulset.yaml"] {
            assert_has(&folder.read(file), &[&format!("team/shop:2@{digest}\n")]);
        }
    }
    assert_has(&calls_of(&folder, "podman")[0], &["build --format=docker"]);
}

#[test]
fn images_are_built_for_the_platform_of_the_cluster() {
    let folder = Folder::project("shop");
    let node = |cpu| json!({"status": {"nodeInfo": {"architecture": cpu}}});
    let push = format!("NODES='{}' {PUSH}", json!({"items": [node("s390x"), node("riscv64")]}));
    folder.expect(0, &push, &["--platform linux/riscv64", "nodeSelector"]);
    folder.write(".env.prod", "DOUDOU_PLATFORM=linux/arm64");
    folder.expect(0, &push, &["--platform linux/arm64"]);
    folder.expect(0, &format!("{push} --platform linux/386"), &["--platform linux/386"]);
}

#[test]
fn manifests_are_valid_and_follow_the_settings() {
    let folder = Folder::workspace(&["shop", "null", "alone"]);
    folder.write("null/.env", "GDD_MODE=micro\nGDD_MEM_PORT=8000");
    folder.write("alone/.env.prod", "GDD_MODE=mono");
    folder.write(".env.prod", "DB_SYNC=off");
    folder.write(
        "shop/.env",
        "GDD_PORT=\"7070\"\nGDD_MANAGE_PORT=7071\nGDD_ROUTE_ROOT_PATH=/api\n\
        DB_SYNC=apply\nDB_TIMEOUT_MS=500\nGDD_GRACE_TIMEOUT=1m\nGDD_MANAGE_PASS=hunter2\nGDD_SERVICE_NAME='a, b: }'",
    );
    folder.expect(2, PUSH, &["-p: alone, null, shop"]);
    folder.run(0, &format!("{PUSH} -p null && cd shop && {PUSH}"));
    assert_has(&calls_of(&folder, "docker")[3], &["SERVICE=shop ", "ROOT_PATH=/api ", " .."]);

    let mut schema: Value = include_str!("../data/kubernetes-1.37.json").parse().unwrap();
    let kinds = ["apps.v1.Deployment", "apps.v1.StatefulSet", "core.v1.Service"];
    schema["anyOf"] =
        kinds.map(|kind| json!({"$ref": format!("#/$defs/io.k8s.api.{kind}")})).into();
    let validator = jsonschema::validator_for(&schema).unwrap();
    let all = folder.run(0, "for file in */*.yaml; do echo ---; cat $file; done");
    let documents = doudou_build::tooling::yaml_documents(&all).unwrap();
    assert_eq!(documents.len(), 18);
    let (settings, documents): (Vec<_>, _) =
        documents.into_iter().partition(|document| document["kind"] == "ConfigMap");
    assert_eq!(
        settings[3]["data"],
        json!({
            "DB_SYNC": "off",
            "DB_TIMEOUT_MS": "500",
            "GDD_ENV": "prod",
            "GDD_GRACE_TIMEOUT": "1m",
            "GDD_LOG_FORMAT": "json",
            "GDD_MANAGE_ENABLE": "on",
            "GDD_MEM_JOIN_WAIT": "30s",
            "GDD_MEM_SEED": "shop-nodes:7946,null-nodes:8000",
            "GDD_RECORD": "on",
            "GDD_SERVICE_NAME": "a, b: }",
            "GDD_SHUTDOWN_DELAY": "5s",
        })
    );
    // The schema lacks this kind, which `tests/run deploy` gives to an API server.
    for mut document in
        documents.into_iter().filter(|document| document["kind"] != "PodDisruptionBudget")
    {
        validator.validate(&document).unwrap();
        assert!(document["metadata"]["name"].is_string());
        document["spec"]["unknown"] = true.into();
        assert!(!validator.is_valid(&document));
    }
    assert!(!all.contains("hunter2") && !all.contains('@'));
    assert_has(
        &folder.read("shop/shop_statefulset.yaml"),
        &[
            "containerPort: 7070",
            "containerPort: 7946, protocol: UDP",
            "containerPort: 7946, protocol: TCP",
            "publishNotReadyAddresses: true",
            "status.podIP",
            "\"/api/go-doudou/health/ready\", port: manage",
            "terminationGracePeriodSeconds: 70",
        ],
    );
}

#[test]
fn only_the_image_of_a_manifest_changes() {
    let folder = Folder::project("shop");
    // Without a copy of the checkout, the many pushes are faster.
    folder.write("Dockerfile", "FROM scratch");
    for text in [
        "---\nnote: |\n  书书 image: old/x:1\n  ---\n---\n# image: old/x:1\ncontainers:\n- image: proxy\n- image: IMAGE\t# é\n  name: shop\n",
        "containers: [{ name: größe, image: 'IMAGE' }]\ninitContainers: [{ image: \"IMAGE\" }, { image: busybox }]",
        "x: &own IMAGE\ncontainers:\n- image: *own\n",
        "containers:\n- image: !!str &own \"IMAGE\"\n",
        "containers:\n- image: |\n    IMAGE",
        "containers:\n- image: >-\n    IMAGE\n  name: app\n",
    ] {
        for text in [text.to_owned(), format!("\u{feff}{}", text.replace('\n', "\r\n"))] {
            folder.write("shop_deployment.yaml", &text.replace("IMAGE", "old/x:1"));
            folder.run(0, PUSH);
            assert_eq!(
                folder.read("shop_deployment.yaml"),
                text.replace("IMAGE", "registry.example.com/team/shop:2")
            );
        }
    }
    folder.calls();
    for (text, error) in [
        ("containers: [{image: a}, {image: b}]", "which container"),
        ("a: [", "not valid YAML"),
        ("\ncontainers: [{image: \"\\x61\"}]", ":2: can't replace this image"),
    ] {
        folder.write("shop_deployment.yaml", text);
        folder.expect(2, PUSH, &[error]);
        assert!(folder.calls().is_empty());
    }
}

#[test]
fn deploy_and_shutdown_call_kubectl() {
    let folder = Folder::project("shop");
    folder.expect(2, "doudou deploy", &["shop_deployment.yaml doesn't exist", "doudou push"]);
    folder.run(0, PUSH);
    for (prefix, kind) in [
        ("doudou", "deployment"),
        ("doudou svc", "statefulset"),
        ("GDD_MODE=micro doudou", "statefulset"),
    ] {
        folder.expect(
            0,
            &format!("{prefix} deploy --timeout 9s && {prefix} shutdown"),
            &["context staging, namespace default"],
        );
        assert_has(
            &folder.calls().join("\n"),
            &[
                &format!("/shop_{kind}.yaml\nkubectl rollout status {kind}/shop --timeout 9s"),
                &format!("/shop_{kind}.yaml --ignore-not-found"),
            ],
        );
    }
    folder.expect(
        0,
        "doudou svc deploy -k .",
        &["deployment/shop is ready", "statefulset/shop is ready"],
    );
    folder.expect(2, "doudou deploy --timeout soon", &["not a duration"]);
    folder.expect(2, "FAIL=apply doudou deploy", &["`kubectl apply` failed"]);
    folder.expect(2, "FAIL=delete doudou shutdown", &["`kubectl delete` failed"]);
    // `script` provides a terminal.
    for (answer, flag, code) in [("n", "", 2), ("y", "", 0), ("n", "-y", 0)]
        .into_iter()
        .filter(|_| cfg!(target_os = "linux"))
    {
        folder.calls();
        folder.run(
            code,
            &format!(
                "echo {answer} | SHELL=/bin/sh script -qec 'doudou shutdown {flag}' /dev/null"
            ),
        );
        assert_eq!(folder.calls().concat().contains("delete"), code == 0);
    }
}

#[test]
fn a_failed_rollout_shows_the_reason_of_the_pod() {
    let folder = Folder::empty();
    folder.write("a.yaml", "kind: Deployment\nmetadata: {name: a, namespace: ns}\nspec: {selector: {matchLabels: {app: a}}}");
    let container = |state| json!({"containerStatuses": [{"name": "c", "state": state}]});
    for (status, expected) in [
        (
            container(json!({"waiting": {"message": "secret \"s\" not found"}})),
            "create secret generic s ",
        ),
        (
            container(json!({"waiting": {"reason": "ErrImagePull"}})),
            "pod p is not ready: ErrImagePull",
        ),
        (
            container(json!({"terminated": {"exitCode": 137, "reason": "OOMKilled"}})),
            "137 (OOMKilled)",
        ),
        (json!({"containerStatuses": [{"started": false}]}), "it is still starting"),
        (container(json!({"terminated": {"message": "exec format error"}})), "with --platform"),
        (container(json!({"running": {}})), "kubectl logs p -c c --namespace=ns"),
        (json!({"conditions": [{"status": "False", "message": "no nodes"}]}), "no nodes"),
        (json!({}), "kubectl describe deployment/a"),
    ] {
        let pods = json!({"items": [{"metadata": {"name": "p"}, "status": status}]});
        folder.expect(
            2,
            &format!("FAIL=rollout PODS='{pods}' doudou deploy -k a.yaml"),
            &[expected],
        );
        assert_eq!(
            folder.calls().pop().unwrap(),
            "kubectl get pods -l app=a -o json --namespace=ns"
        );
    }
}
