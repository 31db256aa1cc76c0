//! Records in the format of go-doudou 2 (`framework/registry/etcd/node.go`).

use std::process::Command;

use doudou_rt::Config;
use doudou_rt::registry::{Discover, Endpoints, Etcd, EtcdFormat};
use serde_json::{Value, json};

use crate::etcd::process::Process;
use crate::etcd::{etcd, register, until};

#[tokio::test]
async fn records_of_go_doudou_are_read_and_written() {
    let process = Process::start().await;
    let mut client = process.client().await;
    for (service, port) in [("users_rest", 1), ("Users_rest", 2), ("users_grpc", 3)] {
        let address = format!("127.0.0.1:{port}");
        let metadata =
            json!({"goVer": "go1.22.2", "registerAt": "2024-10-09T08:00:00+0800", "weight": 5});
        let record = json!({"Op": 0, "Addr": address, "Metadata": metadata});
        client.put(format!("{service}/{address}"), record.to_string(), None).await.unwrap();
    }
    let etcd = etcd(&process.address).with_format(EtcdFormat::GoDoudou);
    let mut receiver = etcd.watch("Users");
    until(&mut receiver, &[1, 2]).await;
    until(&mut etcd.watch("users_rest"), &[1]).await;
    assert!(matches!(&*receiver.borrow(), Endpoints::Known(known) if known[0].weight == 5));

    let registration = register(&etcd, 4).await;
    until(&mut receiver, &[1, 2, 4]).await;
    let stored = client.get("Users_rest/127.0.0.1:4", None).await.unwrap();
    let record: Value = serde_json::from_slice(stored.kvs()[0].value()).unwrap();
    let metadata = &record["Metadata"];
    let read = json!([record["Op"], record["Addr"], metadata["weight"], metadata["rootPath"]]);
    assert_eq!(read, json!([0, "127.0.0.1:4", 1, ""]));
    registration.withdraw().await.unwrap();
    client.delete("users_rest/127.0.0.1:1", None).await.unwrap();
    until(&mut receiver, &[2]).await;
}

/// Runs itself as a child process, because a test cannot change its own environment.
#[test]
fn the_variable_selects_the_format() {
    if let Ok(expected) = std::env::var("EXPECTED_ETCD") {
        let etcd = Config::from_env().map(|config| {
            Etcd::from_config(&Config { etcd_endpoints: vec!["a".into()], ..config })
        });
        assert!(format!("{etcd:?}").contains(&expected));
        return;
    }
    for (value, expected) in [("Go-Doudou", "*_rest/"), ("doudou", "/doudou/"), ("go", "must be")] {
        let mut child = Command::new(std::env::current_exe().unwrap());
        child.envs([("GDD_ETCD_FORMAT", value), ("EXPECTED_ETCD", expected)]);
        let output = child.arg("the_variable_selects_the_format").output().unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains(" 1 passed"), "{output:?}");
    }
}
