//! Failures of single etcd members and single requests.

use doudou_rt::registry::{Discover, Endpoint, Etcd};
use tokio::net::TcpListener;
use tokio::time::timeout;

use crate::etcd::process::{Process, Proxy};
use crate::etcd::{WAIT_TIMEOUT, etcd, register, until};

#[tokio::test]
async fn requests_avoid_a_member_that_is_down() {
    let mut members = Process::three().await;
    let addresses = members.each_ref().map(|member| member.address.to_string());
    let etcd = Etcd::new(addresses).unwrap().with_lease(WAIT_TIMEOUT * 2);
    let mut receiver = etcd.watch("users");
    let first = register(&etcd, 1).await;
    members[0].kill();
    // Wait for the watch to resume. A node whose deletion it misses stays listed as suspect.
    let _last = register(&etcd, 20).await;
    until(&mut receiver, &[1, 20]).await;
    for port in 2..20 {
        register(&etcd, port).await.withdraw().await.unwrap();
    }
    first.withdraw().await.unwrap();
    until(&mut receiver, &[20]).await;
}

#[tokio::test]
async fn a_withdrawal_is_retried_when_the_member_in_use_fails_or_hangs() {
    let process = Process::start().await;
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    for fail in [Proxy::cut, Proxy::silence] {
        let used = Proxy::to(process.address).await;
        let spare = Proxy::to(process.address).await;
        let addresses = [silent.local_addr().unwrap(), used.address, spare.address];
        let etcd = Etcd::new(addresses.map(|address| address.to_string()))
            .unwrap()
            .with_lease(WAIT_TIMEOUT);
        spare.cut();
        let registration = register(&etcd, 1).await;
        spare.open();
        fail(&used);
        registration.withdraw().await.unwrap();
        let left = process.client().await.get("/doudou/users/users-1", None).await.unwrap();
        assert!(left.kvs().is_empty());
    }
}

#[tokio::test]
async fn a_restarted_node_takes_over_its_key_after_a_failed_write() {
    const KEY: &str = "/doudou/users/users-1";
    let process = Process::start().await;
    let proxy = Proxy::to(process.address).await;
    let mut client = process.client().await;
    client.put(KEY, r#"{"host":"old","port":1}"#, None).await.unwrap();
    let etcd = etcd(&proxy.address).with_lease(WAIT_TIMEOUT);
    let registration = etcd.register("Users", "users-1", &Endpoint::new("http://new")).unwrap();
    // The immediate retry fails too, so the node resumes with the lease that it already has.
    timeout(WAIT_TIMEOUT, proxy.cut_at(KEY.as_bytes(), 2)).await.unwrap();
    assert!(!registration.is_registered());
    proxy.open();
    timeout(WAIT_TIMEOUT, registration.registered()).await.unwrap();
    let stored = client.get(KEY, None).await.unwrap();
    assert!(stored.kvs()[0].value_str().unwrap().contains("new"));
}
