//! `doudou requests`, with a seed node as the service.

use crate::support::{Folder, assert_has, free_ports, get};

#[test]
fn requests_are_listed_filtered_and_shown() {
    let folder = Folder::empty();
    let port = free_ports(14_700);
    let settings = format!(
        "GDD_HOST=127.0.0.1\nGDD_PORT={port}\nGDD_MANAGE_ENABLE=on\nGDD_RECORD=on\n\
         GDD_MANAGE_USER=ada\nGDD_MANAGE_PASS=lovelace"
    );
    folder.write(".env", &settings);
    folder.expect(2, "doudou requests", &["start the service"]);
    let mut seed = folder.start(&format!("GDD_PORT={port} GDD_MEM_PORT=0 doudou seed"));
    seed.wait_for("listening on");
    get(port, "/books?token=hunter2").unwrap();

    folder.expect(0, "doudou requests --status 4xx", &["404", "unmatched  /books?token=***"]);
    folder.expect(0, "doudou requests --slow 1h", &["no recorded request matches"]);
    folder.expect(2, "doudou requests --slow 100", &["a duration like `100ms`"]);
    let unknown = folder.run(2, "doudou requests nope");
    assert!(unknown.contains("no node remembers") && !unknown.contains("help:"), "{unknown}");
    // The password of `.env` isn't sent to an address from the command line.
    let elsewhere = format!("doudou requests --url 127.0.0.1:{port}");
    folder.expect(2, &elsewhere, &["export the service's GDD_MANAGE_PASS"]);

    let json =
        folder.run(0, &format!("GDD_MANAGE_USER=ada GDD_MANAGE_PASS=lovelace {elsewhere} --json"));
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    let id = json["requests"][0]["id"].as_str().unwrap();
    let waterfall = folder.run(0, &format!("doudou requests {id}"));
    assert_has(
        &waterfall,
        &["|====================|  seed unmatched 404 on seed", "curl -g 'http://"],
    );
    folder.expect(2, "doudou requests other", &["no node remembers"]);
}
