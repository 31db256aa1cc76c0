//! The public address. `tests/run deploy` gives its routes to a Kubernetes API server.

pub(crate) mod proxies;
mod running;
mod source;
mod unmoved;

use crate::support::Folder;

/// A workspace of the packages `PREFIXpeople` and `PREFIXwares`; the second has a root path.
fn workspace(prefix: &str) -> Folder {
    let names = ["people", "wares"].map(|name| format!("{prefix}{name}"));
    let folder = Folder::workspace(&[&names[0], &names[1]]);
    for (name, service, source, settings) in [
        (&names[0], "People", include_str!("../../data/gateway/people.rs.in"), ""),
        (
            &names[1],
            "Wares",
            include_str!("../../data/gateway/wares.rs.in"),
            "GDD_PORT=6061\nGDD_ROUTE_ROOT_PATH=/shop",
        ),
    ] {
        let main = format!(
            "mod svc; doudou_rt::include_service!(mod api, \"svc\");
            #[tokio::main] async fn main() {{
                doudou_rt::Server::new(api::{service}Server::new(svc::App)).run().await.unwrap();
            }}"
        );
        folder.run(0, &format!("rm -r {name}/src {name}/tests"));
        folder.write(&format!("{name}/src/main.rs"), &main);
        folder.write(&format!("{name}/src/svc.rs"), source);
        folder.write(&format!("{name}/.env"), settings);
        let script = "fn main() { doudou_build::configure().client(false).compile(\"svc.rs\"); }";
        folder.write(&format!("{name}/build.rs"), script);
        let streams =
            "[dependencies]\nfutures-util = { version = '0.3', default-features = false }";
        folder.replace(&format!("{name}/Cargo.toml"), "[dependencies]", streams);
        folder.replace(&format!("{name}/Cargo.toml"), "db-sqlite", "db-sqlite\", \"mcp");
        folder.share_build(name);
    }
    folder
}
