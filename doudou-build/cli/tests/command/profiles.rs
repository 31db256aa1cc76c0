//! The settings and secrets that `deploy` gives to kubectl. `tests/run deploy` has a real cluster.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Deserializer, Value, json};

use crate::kubernetes::{PUSH, calls_of};
use crate::support::{Folder, assert_has, styles};

/// Returns the objects of a kind that kubectl has been given, in their order.
fn sent(folder: &Folder, kind: &str) -> Vec<Value> {
    let text = folder.run(0, r#"cat "$CALLS.json""#);
    let objects = Deserializer::from_str(&text).into_iter::<Value>().map(Result::unwrap);
    let items = objects
        .flat_map(|object| object["items"].as_array().cloned().unwrap_or_else(|| vec![object]));
    items.filter(|object| object["kind"] == kind).collect()
}

fn last(folder: &Folder, kind: &str) -> Value {
    sent(folder, kind).pop().unwrap()
}

/// Makes `kubectl get` find an object.
fn exists(folder: &Folder, object: &Value) {
    let [kind, name] =
        [&object["kind"], &object["metadata"]["name"]].map(|value| value.as_str().unwrap());
    let file = format!("calls.{}.{name}", kind.to_lowercase());
    std::fs::write(folder.home.path().join(file), object.to_string()).unwrap();
}

fn secret(values: &[(&str, &str)]) -> Value {
    values.iter().map(|(name, value)| (*name, BASE64_STANDARD.encode(value))).collect()
}

#[test]
fn a_deployment_names_its_database_and_refuses_two() {
    let folder = Folder::project("shop");
    folder.write(".env.prod.local", "DATABASE_URL=mysql://a:hunter2@live/shop");
    let named = "the database is a@live:3306/shop, from DATABASE_URL in .env.prod.local";
    folder.expect(0, &format!("{PUSH} && doudou deploy"), &[named]);
    folder.write(".env.prod", "DB_HOST=other");
    folder.calls();
    folder.expect(2, "doudou deploy", &["two databases", "DB_HOST in .env.prod is `other`"]);
    assert!(folder.calls().iter().all(|call| !call.contains(" apply")));
}

#[test]
fn the_management_pages_get_a_password_that_later_releases_keep() {
    let folder = Folder::project("shop");
    folder.write(".env.prod.local", "DATABASE_URL=mysql://a");
    let command =
        "kubectl get secret shop -o go-template='{{.data.GDD_MANAGE_PASS | base64decode}}'";
    let output = folder.run(0, &format!("{PUSH} && MISSING=secret doudou deploy"));
    let first = last(&folder, "Secret");
    let password = BASE64_STANDARD.decode(first["data"]["GDD_MANAGE_PASS"].as_str().unwrap());
    let password = String::from_utf8(password.unwrap()).unwrap();
    assert!(output.contains(command) && password.len() > 40 && !output.contains(&password));

    exists(&folder, &first);
    folder.write(".env.prod.local", "DATABASE_URL=mysql://b");
    assert!(!folder.run(0, "doudou deploy").contains("which your files lack"));
    let expected = secret(&[("DATABASE_URL", "mysql://b"), ("GDD_MANAGE_PASS", &password)]);
    assert_eq!(last(&folder, "Secret")["data"], expected);

    folder.write(".env.prod.local", "DATABASE_URL=mysql://b\nGDD_MANAGE_PASS=own");
    assert!(!folder.run(0, "doudou deploy").contains(command));
    assert_eq!(last(&folder, "Secret")["data"]["GDD_MANAGE_PASS"], BASE64_STANDARD.encode("own"));
}

#[test]
fn only_the_files_of_the_profile_reach_a_pod() {
    let folder = Folder::project("shop");
    folder.write(".env.local", "DB_PREFIX=ada_\nGDD_MODE=micro\nGDD_MEM_SEED=a\nGDD_MANAGE_PASS=ada\nSTAFF_TOKEN=ada\nnot a setting");
    folder.write(".env.prod", "GDD_WEIGHT=2\nQUEUE=amqp://a:hunter2@b\nDOUDOU_NAMESPACE=live");
    let exported = "export GDD_SERVICE_NAME=ada GDD_ENV=ada FROM_CI=ci";
    let private = "export DATABASE_URL=\"mysql://a\" # note\nA='pa$word'\nB=${FROM_CI}\n";
    for text in styles(private) {
        folder.write(".env.prod.local", &text);
        let output = folder.run(0, &format!("{exported}; {PUSH} && doudou deploy"));
        assert_has(
            &output,
            &[
                "namespace live",
                "development: DB_PREFIX, GDD_MANAGE_PASS, GDD_MEM_SEED, GDD_MODE, STAFF",
            ],
        );
        let values = [
            ("A", "pa$word"),
            ("B", "ci"),
            ("DATABASE_URL", "mysql://a"),
            ("QUEUE", "amqp://a:hunter2@b"),
        ];
        assert_eq!(last(&folder, "Secret")["data"], secret(&values));
    }
    folder.run(1, "grep -E 'ada\\b|ada_|hunter2|DB_SYNC|DOUDOU' shop_*.yaml");
    assert_eq!(last(&folder, "ConfigMap")["data"]["GDD_WEIGHT"], "2");

    // Another profile uses the same manifest, and a later change reaches both.
    folder.write(
        ".env.staging",
        "GDD_WEIGHT=3\nGDD_GRACE_TIMEOUT=1m\nDOUDOU_CONTEXT=test\nGDD_PORT=80",
    );
    folder.calls();
    let hidden = ".env.staging:4: GDD_PORT has no effect";
    folder.expect(0, "doudou deploy --env staging", &["context test", "profile staging", hidden]);
    assert!(folder.calls().iter().all(|call| call.contains(" --context=test")));
    let settings = last(&folder, "ConfigMap");
    let workload = last(&folder, "Deployment");
    let pod = &workload["spec"]["template"]["spec"];
    assert_eq!(settings["data"]["GDD_WEIGHT"], "3");
    assert_eq!(pod["terminationGracePeriodSeconds"], 70);
    assert_eq!(
        pod["containers"][0]["envFrom"],
        json!([{"configMapRef": {"name": settings["metadata"]["name"]}}, {"secretRef": {"name": "shop"}}])
    );
    folder.replace("shop_deployment.yaml", "256Mi", "1Gi");
    let before = folder.read("shop_deployment.yaml");
    assert_has(&before, &["# From the Secret: QUEUE\n", "GDD_ENV: prod"]);
    folder.run(0, &format!("{PUSH} --env staging"));
    assert_eq!(folder.read("shop_deployment.yaml"), before);
}

#[test]
fn a_mistake_in_a_profile_changes_nothing() {
    let folder = Folder::project("shop");
    folder.run(0, PUSH);
    folder.calls();
    for (file, text, message) in [
        (".env.prod", "\nGDD_PORT=many", ".env.prod:2: GDD_PORT is `many`"),
        (".env.prod", "DOUDOU_NAMESPAC=a", "DOUDOU_NAMESPACE"),
        (".env.prod", "A=${HOME}", ".env.prod:1: A uses a variable that is not set"),
        (".env.prod.local", "A=${NOT_SET}", "A uses a variable that is not set"),
        (".env.prod.local", "A='open", ".env.prod.local:1: expected"),
        (".env.prod.local", "GDD_MEM_SECRET_KEY=short", "GDD_MEM_SECRET_KEY is `…`"),
    ] {
        folder.write(file, text);
        folder.expect(2, "doudou deploy", &[message]);
        folder.write(file, "");
    }
    folder.expect(2, "doudou deploy --env stagign", &["no profile `stagign`", ".env.stagign"]);
    folder.expect(2, "doudou deploy --env local", &["can't be the name"]);
    assert!(folder.calls().iter().all(|call| call.contains(" get ") || call.contains(" config ")));
    // Only `deploy` needs the secret values.
    folder.write(".env.prod.local", "A=${NOT_SET}");
    folder.run(0, &format!("{PUSH} && doudou shutdown"));
}

#[test]
fn a_secret_loses_only_the_names_with_an_empty_value() {
    let folder = Folder::project("shop");
    folder.write(".env.prod.local", "OLD=\nNEW=2");
    let data = secret(&[("GDD_MANAGE_PASS", "a"), ("OLD", "1"), ("OTHER", "1")]);
    let mut live = json!({"kind": "Secret", "metadata": {"name": "shop"}, "data": data});
    exists(&folder, &live);
    folder.expect(0, &format!("{PUSH} && doudou deploy"), &["differs from your files in NEW, OLD"]);
    assert!(sent(&folder, "Secret").is_empty());
    live["metadata"]["labels"] = json!({"app.kubernetes.io/managed-by": "doudou"});
    exists(&folder, &live);
    folder.expect(0, "doudou deploy", &["keeps OTHER"]);
    let copy = last(&folder, "Secret");
    assert_eq!(copy["data"], secret(&[("GDD_MANAGE_PASS", "a"), ("NEW", "2"), ("OTHER", "1")]));
    assert_has(
        &last(&folder, "Deployment")["spec"].to_string(),
        &[&copy["metadata"]["name"].to_string()],
    );
}

#[test]
fn a_root_package_keeps_its_secrets() {
    let folder = Folder::project("shop");
    folder.run(0, "echo '[workspace]' >> Cargo.toml && doudou new orders");
    folder.write(".env.prod.local", "DATABASE_URL=mysql://shop\nDOUDOU_NAMESPACE=live");
    folder.expect(0, &format!("{PUSH} --all && doudou deploy -p orders"), &["namespace live"]);
    assert_eq!(last(&folder, "Secret")["data"], json!({}));
}

#[test]
fn the_only_service_of_a_cluster_waits_for_a_join_only_if_its_profile_says_so() {
    let folder = Folder::project("shop");
    for (profile, wait) in [("", json!(null)), ("GDD_MEM_JOIN_WAIT=5m", json!("5m"))] {
        folder.write(".env.prod", &format!("GDD_MODE=micro\n{profile}"));
        folder.run(0, &format!("{PUSH} && doudou deploy"));
        let settings = &last(&folder, "ConfigMap")["data"];
        assert_eq!(settings["GDD_MEM_SEED"], "shop-nodes:7946");
        assert_eq!(settings["GDD_MEM_JOIN_WAIT"], wait);
    }
}

#[test]
fn the_services_of_a_workspace_form_one_cluster() {
    let folder = Folder::workspace(&["stock"]);
    folder.run(0, &format!("{PUSH} && doudou new orders"));
    // The second service has no manifest yet, so the first isn't changed.
    folder.expect(2, "doudou deploy --all", &["orders_statefulset.yaml doesn't exist"]);
    assert!(calls_of(&folder, "kubectl apply").is_empty());
    let output = folder.run(0, &format!("{PUSH} -p orders 2> /dev/null && doudou deploy --all"));
    assert!(!output.contains("warning"), "{output}");
    assert_eq!(
        last(&folder, "ConfigMap")["data"]["GDD_MEM_SEED"],
        "stock-nodes:7946,orders-nodes:7946"
    );
    let settings = &last(&folder, "ConfigMap")["data"];
    assert_eq!([&settings["GDD_MEM_JOIN_WAIT"], &settings["GDD_PREFER_ZONE"]], ["30s", "on"]);
    assert_eq!(sent(&folder, "Secret")[0]["metadata"]["name"], "doudou-gossip");

    let key = format!("GDD_MEM_SECRET_KEY={}", BASE64_STANDARD.encode([0; 32]));
    for (text, message) in
        [(&*key, "different gossip keys"), ("DOUDOU_NAMESPACE=other", "or namespaces")]
    {
        folder.write("stock/.env.prod.local", text);
        folder.expect(0, "doudou deploy -p orders", &[message]);
    }

    // This manifest has no generated settings, lists only itself, and has no key.
    folder.write("stock/.env.prod.local", "");
    folder.write("stock/stock_statefulset.yaml", include_str!("../data/released_statefulset.yaml"));
    exists(&folder, &json!({"kind": "Secret", "metadata": {"name": "stock"}}));
    folder.expect(2, "doudou deploy -p stock", &["omits seeds", "add `,orders-nodes:7946`"]);
    let seeds = "stock-nodes:7946,orders-nodes:7946";
    folder.replace("stock/stock_statefulset.yaml", "stock-nodes:7946", seeds);
    folder.expect(0, "doudou deploy -p stock", &["the gossip of stock is not encrypted"]);
    assert_has(&last(&folder, "StatefulSet").to_string(), &[seeds]);
}

#[test]
fn a_scale_stays_until_the_manifest_changes_it() {
    let folder = Folder::project("shop");
    folder.run(0, &format!("{PUSH} && doudou deploy"));
    for (declared, expected) in
        [("replicas: 2", 7), ("replicas: 3", 3), ("paused: false", 7), ("replicas: 2", 2)]
    {
        let mut live = last(&folder, "Deployment");
        live["spec"]["replicas"] = 7.into();
        exists(&folder, &live);
        let edit = format!(
            "sed -i.old 's/^  [a-z]*: [a-z0-9]* # `doudou/  {declared} # `doudou/' shop_deployment.yaml"
        );
        folder.run(0, &format!("{edit} && doudou deploy"));
        assert_eq!(last(&folder, "Deployment")["spec"]["replicas"], expected);
    }
}

#[test]
fn a_replaced_workload_stays_if_it_has_volumes_or_the_new_one_fails() {
    let folder = Folder::project("shop");
    folder.run(0, &format!("{PUSH} && doudou svc deploy"));
    let mut live = last(&folder, "StatefulSet");
    exists(&folder, &live);
    folder.run(2, "FAIL=rollout doudou deploy");
    assert!(calls_of(&folder, "kubectl delete").is_empty());
    folder.run(0, "doudou deploy");
    assert_eq!(
        calls_of(&folder, "kubectl delete"),
        ["kubectl delete statefulset/shop --ignore-not-found"]
    );
    live["spec"]["volumeClaimTemplates"] = json!([{}]);
    exists(&folder, &live);
    folder.expect(0, "doudou deploy", &["statefulset/shop still runs"]);
    assert!(calls_of(&folder, "kubectl delete").is_empty());
}

#[test]
fn a_callee_is_ready_before_its_caller_is_deployed() {
    let folder = Folder::workspace(&["front", "stock"]);
    folder.run(0, "doudou link front stock");
    folder.write(".env.prod", "DB_SYCN=check\nDODOU_NAMESPACE=a\nDB_NAME=a\nSMTP_HOST=a");
    folder.write(".env.prod.local", "DATABASE_URL=mysql://a");
    let output = folder.run(0, &format!("{PUSH} --all && doudou deploy --all"));
    assert_has(&output, &["did you mean DB_SYNC?", "did you mean DOUDOU_NAMESPACE?"]);
    assert!(!output.contains("DB_NAME") && !output.contains("SMTP_HOST"), "{output}");
    let calls = folder.calls();
    let position = |part: &str| calls.iter().position(|call| call.contains(part)).unwrap();
    assert!(position("rollout status statefulset/stock") < position("front_statefulset.yaml"));

    // The same holds for a callee with a workload of its own.
    let generated = folder.read("stock/stock_statefulset.yaml");
    let own = "apiVersion: apps/v1\nkind: DaemonSet\nmetadata: { name: stock }\n";
    folder.write("stock/stock_statefulset.yaml", own);
    folder.run(0, "doudou deploy --all");
    let calls = folder.calls();
    let applied =
        |name: &str| calls.iter().position(|call| call.contains("apply") && call.contains(name));
    assert!(applied("stock_statefulset").unwrap() < applied("front_statefulset").unwrap());
    folder.write("stock/stock_statefulset.yaml", &generated);

    exists(&folder, &last(&folder, "StatefulSet"));
    folder.expect(
        0,
        "MISSING=secret doudou deploy -p stock",
        &["which the running pods of front lack"],
    );
    folder.run(0, "doudou link stock front");
    folder.expect(0, "doudou deploy --all", &["rolled out together, because they call each other"]);
}

#[test]
fn a_switch_of_manifests_loses_no_edit() {
    let folder = Folder::project("shop");
    folder.run(0, &format!("{PUSH} && doudou deploy"));
    exists(&folder, &last(&folder, "Deployment"));
    let files = ["shop_deployment.yaml", "shop_statefulset.yaml"];
    let unedited = files.map(|file| folder.read(file));
    let variable = "- { name: DB_SYNC, value: check }\n            - { name: GDD_PORT";
    let claim =
        "---\nkind: PersistentVolumeClaim\nmetadata: { name: data }\n---\napiVersion: policy";
    for (old, new, path) in [
        ("256Mi", "2Gi", "containers[shop].resources.limits.memory"),
        ("- { name: GDD_PORT", variable, "env[DB_SYNC].value"),
        ("readOnlyRootFilesystem: true", "", "securityContext.readOnlyRootFilesystem"),
        ("envFrom:", "envFrom:\n            - { secretRef: { name: mail } }", "envFrom[mail]"),
        ("---\napiVersion: policy", claim, "persistentvolumeclaim/data"),
    ] {
        folder.write(files[0], &unedited[0].replace(old, new));
        folder.write(files[1], &unedited[1]);
        folder.calls();
        for command in ["doudou svc deploy", "GDD_MODE=micro doudou deploy"] {
            folder.expect(2, command, &["lacks its edits", path, "-k shop_deployment.yaml"]);
        }
        assert!(calls_of(&folder, "kubectl apply").is_empty());
        folder.replace(files[1], old, new);
        folder.expect(0, "doudou svc deploy", &["statefulset/shop replaces deployment/shop"]);
    }

    // The removal of a document is an edit too.
    let (without_budget, _) = unedited[0].split_once("---\napiVersion: policy").unwrap();
    folder.write(files[0], without_budget);
    folder.write(files[1], &unedited[1]);
    folder.expect(2, "doudou svc deploy", &["lacks its edits", "poddisruptionbudget/shop"]);

    // The new manifest may have a value of its own.
    folder.write(files[0], &unedited[0].replace("256Mi", "2Gi"));
    folder.write(files[1], &unedited[1].replace("256Mi", "4Gi"));
    folder.run(0, "doudou svc deploy");

    // The files for GitOps switch under the same rule.
    folder.write(files[1], &unedited[1]);
    folder.run(0, "doudou manifests");
    folder.write(".env.prod", "GDD_MODE=micro");
    folder.expect(2, "doudou manifests", &["lacks its edits"]);
}

#[test]
fn shutdown_deletes_nothing_that_may_hold_data() {
    let folder = Folder::project("shop");
    folder.run(0, PUSH);
    let mut manifest = folder.read("shop_deployment.yaml");
    for (version, kind) in [
        ("v1", "Namespace"),
        ("v1", "PersistentVolume"),
        ("v1", "PersistentVolumeClaim"),
        ("v1", "Secret"),
        ("bitnami.com/v1alpha1", "SealedSecret"),
        ("postgresql.cnpg.io/v1", "Cluster"),
        ("snapshot.storage.k8s.io/v1", "VolumeSnapshot"),
        ("apiextensions.k8s.io/v1", "CustomResourceDefinition"),
    ] {
        manifest +=
            &format!("---\napiVersion: {version}\nkind: {kind}\nmetadata: {{ name: kept }}\n");
    }
    manifest += "---\napiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: { name: web }\n";
    for (file, command) in [("shop_deployment.yaml", ""), ("own.yaml", "-k own.yaml")] {
        folder.write(file, &manifest);
        folder.expect(0, &format!("doudou shutdown {command}"), &["hold data: namespace/kept, "]);
        let deleted = folder.run(0, r#"cat "$CALLS.deleted""#);
        assert!(!deleted.contains("kept"), "{deleted}");
        assert_has(&deleted, &["Deployment", "Ingress", "PodDisruptionBudget"]);
    }
    let policy = "  persistentVolumeClaimRetentionPolicy: { whenDeleted: Delete }\n  serviceName";
    folder.replace("shop_statefulset.yaml", "  serviceName", policy);
    folder.calls();
    folder.expect(2, "doudou svc shutdown", &["would delete its volume claims"]);
    assert!(calls_of(&folder, "kubectl delete").is_empty());
}

#[test]
fn each_profile_has_its_own_files_for_gitops() {
    let folder = Folder::project("shop");
    folder.write(".env.prod", "PARTITION_KEY=hunter2");
    folder.write(".env.prod.local", "DATABASE_URL=mysql://a:hunter2@b");
    folder.write(".env.staging", "DOUDOU_NAMESPACE=staging");
    folder.run(0, &format!("{PUSH} && doudou manifests --env staging"));
    folder.expect(0, "doudou manifests", &["look confidential: PARTITION_KEY."]);
    assert!(calls_of(&folder, "kubectl get deployment").is_empty());
    let production = folder.read("kubernetes/prod/shop.yaml");
    assert!(!production.contains("hunter2"));
    // Flux must keep the settings, and prune everything else.
    let kept: Vec<_> =
        production.split("---").filter(|document| document.contains("fluxcd.io/prune")).collect();
    assert_eq!(kept.len(), 1, "{production}");
    assert_has(kept[0], &["kind: ConfigMap", "immutable: true", "prune: disabled"]);

    folder.expect(0, "doudou push -r team --ver 3 --env staging", &["commit the manifests"]);
    assert_has(&folder.read("kubernetes/staging/shop.yaml"), &["shop:3", "namespace: staging"]);
    assert_eq!(folder.read("kubernetes/prod/shop.yaml"), production);
    folder.write("kubernetes/prod/shop.yaml", "# Mine.");
    folder.expect(2, "doudou manifests", &["didn't write it"]);
}
