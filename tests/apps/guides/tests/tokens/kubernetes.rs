//! The service account tokens of a real Kubernetes API server.

use std::net::TcpListener;
use std::process::Command;

use doudou_rt::Jwt;
use doudou_test_support::program;
use serde_json::{Value, json};

use crate::tokens::hooks::statuses;
use crate::tokens::{own, until};

#[tokio::test]
#[ignore = "run by `tests/run --soak`; it needs etcd, kube-apiserver and kubectl on the PATH"]
async fn a_service_account_signs_in() {
    let listeners = [(); 4].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [etcd, peer, api, proxy] = listeners.map(|socket| socket.local_addr().unwrap().port());
    let key = own::key_pair("RSA").0;
    let path = std::env::var("PATH").unwrap();
    let start = |name: &str, arguments: String| {
        let home = program::home(env!("CARGO_TARGET_TMPDIR"), name);
        std::fs::write(home.join("key"), &key).unwrap();
        std::fs::write(home.join("tokens"), "of-the-test,admin,1,system:masters\n").unwrap();
        program::start(Command::new(name).args(arguments.split(' ')), home, [("PATH", &*path)])
    };
    let etcd = format!("http://127.0.0.1:{etcd}");
    let issuer = format!("https://127.0.0.1:{api}");
    let urls = format!("--listen-client-urls={etcd} --advertise-client-urls={etcd}");
    let _etcd = start("etcd", format!("{urls} --listen-peer-urls=http://127.0.0.1:{peer}"));
    let arguments = format!(
        "--etcd-servers={etcd} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 \
         --secure-port={api} --endpoint-reconciler-type=none --watch-cache=false --cert-dir=. \
         --token-auth-file=tokens --service-account-key-file=key \
         --service-account-signing-key-file=key --service-account-issuer={issuer}"
    );
    let _server = start("kube-apiserver", arguments);
    // The tests are built without https, so kubectl gives the server a second address.
    let account = format!("--server={issuer} --token=of-the-test --insecure-skip-tls-verify");
    let _proxy = start("kubectl", format!("proxy --port={proxy} {account}"));

    let url = format!("http://127.0.0.1:{proxy}");
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    let post = async |path: &str, body: Value| {
        let response = http.post(format!("{url}/api/v1/namespaces{path}")).json(&body).send().await;
        response.ok()?.error_for_status().ok()?.json::<Value>().await.ok()
    };
    for (path, name) in [("", "staff"), ("/staff/serviceaccounts", "billing")] {
        until(async || post(path, json!({ "metadata": { "name": name } })).await.is_some()).await;
    }
    let tokens = Jwt::<Value>::from_values([
        ("JWT_PROVIDER", &*url),
        ("JWT_ISSUER", &issuer),
        ("JWT_AUDIENCE", "orders"),
        ("JWT_ROLES_CLAIM", "kubernetes.io.namespace"),
    ]);
    let tokens = tokens.unwrap();
    until(async || tokens.ready()().await.is_ok()).await;
    for (audience, expected) in [("orders", [200, 200, 403]), ("other", [401; 3])] {
        let request = json!({ "spec": { "audiences": [audience] } });
        let answer = post("/staff/serviceaccounts/billing/token", request).await.unwrap();
        assert_eq!(statuses(&tokens, answer["status"]["token"].as_str().unwrap()).await, expected);
    }
}
