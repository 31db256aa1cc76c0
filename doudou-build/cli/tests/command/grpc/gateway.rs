//! The gRPC paths of the public address.

use std::convert::Infallible;
use std::net::TcpStream;

use doudou_build::tooling::yaml_documents;
use hyper::server::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use serde_json::{Value, json};

use super::SCRIPT;
use crate::gateway::proxies::start_nginx;
use crate::support::{Folder, assert_has, free_ports, wait_until};

const PATH: &str = "/shop.v1.ShopService/Find";
const SERVICE: &str = "use doudou_rt::Result; #[doudou_rt::service] pub trait Shop {
    #[expose] async fn find(&self) -> Result<u32>;
    #[expose] #[grpc(skip)] async fn skipped(&self) -> Result<u32>;
    async fn private(&self) -> Result<u32>;
}";

fn workspace(names: &[&str]) -> Folder {
    let folder = Folder::workspace(names);
    folder.write(".env.prod", "DOUDOU_GATEWAY=public\nDOUDOU_HOST=shop.example");
    for name in names {
        folder.write(&format!("{name}/build.rs"), SCRIPT);
        folder.write(&format!("{name}/src/svc.rs"), SERVICE);
        folder.write(&format!("{name}/.env"), &format!("GDD_ROUTE_ROOT_PATH=/{name}"));
    }
    folder
}

fn documents(folder: &Folder, format: &str) -> Vec<Value> {
    yaml_documents(&folder.run(0, &format!("doudou routes --format {format} 2> /dev/null")))
        .unwrap()
}

#[test]
fn each_form_passes_only_the_exposed_rpcs_and_uses_http2() {
    let folder = workspace(&["wares"]);
    folder.expect(
        0,
        "doudou routes",
        &[&format!("gRPC   {PATH}"), &format!("gRPC   /wares{PATH}")],
    );
    let forms = || {
        ["table", "nginx", "traefik", "kubernetes"]
            .map(|format| folder.run(0, &format!("doudou routes --format {format}")))
    };
    let texts = forms();
    for text in &texts {
        assert!(text.contains("/Find") && !text.contains("Private") && !text.contains("Skipped"));
    }
    assert_has(&texts[1], &["grpc_pass grpc://$doudou_", "grpc_set_header x-doudou-public 1;"]);

    let traefik = &documents(&folder, "traefik")[0]["http"];
    for router in traefik["routers"].as_object().unwrap().values() {
        let servers = traefik["services"][router["service"].as_str().unwrap()].to_string();
        assert_eq!(servers.contains("h2c://"), router["rule"].to_string().contains("/Find"));
    }
    for route in documents(&folder, "kubernetes") {
        let port = if route.to_string().contains(PATH) { 50051 } else { 6060 };
        // The server has no default left to add.
        let backend =
            json!({"group": "", "kind": "Service", "name": "wares", "port": port, "weight": 1});
        assert_eq!(route["spec"]["rules"][0]["backendRefs"], json!([backend]));
        let parent = &route["spec"]["parentRefs"][0];
        assert_eq!([&parent["group"], &parent["kind"]], ["gateway.networking.k8s.io", "Gateway"]);
    }

    folder.write("wares/build.rs", "fn main() { doudou_build::compile(\"svc.rs\"); }");
    assert!(!forms().concat().to_lowercase().contains("grpc"));
}

#[test]
fn a_call_through_a_balancer_and_nginx_keeps_its_path() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
    let service = listener.local_addr().unwrap();
    runtime.spawn(async move {
        let echo = hyper::service::service_fn(|request: hyper::Request<_>| async move {
            Ok::<_, Infallible>(hyper::Response::new(format!("got {}", request.uri().path())))
        });
        let stream = TokioIo::new(listener.accept().await.unwrap().0);
        http2::Builder::new(TokioExecutor::new()).serve_connection(stream, echo).await
    });

    let folder = workspace(&["wares"]);
    let address = format!("127.0.0.1:{}", free_ports(14_000));
    let options = format!("--upstream wares={service} --web 127.0.0.1:1 --balancer 127.0.0.1");
    folder.run(
        0,
        &format!("doudou routes {options} --format nginx --listen {address} --out routes.conf"),
    );
    let _nginx = start_nginx(&folder);
    wait_until(|| TcpStream::connect(&address).is_ok());
    let call = format!("curl -s -X POST -H 'content-type: application/grpc' {address}{PATH}");
    assert_eq!(folder.run(0, &call), format!("got {PATH}"));
}

#[test]
fn deploy_needs_a_port_with_http2() {
    let folder = workspace(&["wares"]);
    folder.run(0, "doudou push -p wares -r team");
    folder.expect(0, "doudou deploy -p wares && cat \"$CALLS.json\"", &[PATH, "50051"]);
    let port = "{ name: grpc, port: 50051, targetPort: http, appProtocol: kubernetes.io/h2c }";
    for kind in ["deployment", "statefulset"] {
        folder.replace(&format!("wares/wares_{kind}.yaml"), &format!(", {port}"), "");
    }
    folder.expect(2, "doudou deploy -p wares", &[port]);
}

#[test]
fn root_paths_do_not_keep_two_grpc_services_apart() {
    workspace(&["people", "wares"]).expect(2, "doudou routes", &[PATH, "its own `package`"]);
}
