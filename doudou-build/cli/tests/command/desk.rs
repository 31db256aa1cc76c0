//! The help desk of `tests/apps/desk`, as the manual runs it.

use crate::kubernetes::PUSH;
use crate::support::{Folder, assert_has, free_ports, get, repository};

#[test]
#[ignore = "needs Node.js and tsc; `tests/run typescript` runs it"]
fn the_help_desk_passes_its_tests_and_starts_with_one_command() {
    let mut folder = Folder::empty();
    let root = repository().display();
    folder.run(0, &format!("cd '{root}/tests/apps/desk' && cargo fmt --check"));
    folder.run(
        0,
        &format!("tar -cC '{root}/tests/apps' --exclude target --exclude '*.db*' desk | tar -x"),
    );
    folder.enter("desk");
    folder.write("Cargo.toml", &folder.read("Cargo.toml").replace("../../..", &root.to_string()));
    folder.share_build("notify");
    folder.share_build("tickets");
    folder.write(".cargo/config.toml", "build.rustc-workspace-wrapper = 'clippy-driver'");
    folder.run(0, "doudou generate -p tickets --check && doudou generate -p notify --check");
    let output = folder.run(0, "cargo test --test api");
    assert!(!output.contains("warning"), "{output}");
    assert_has(&output, &["ok. 2 passed", "ok. 11 passed"]);

    let smtp = free_ports(18_700);
    let receiver = smtp + 1;
    let tools = "$CARGO_TARGET_DIR/tools/validate";
    let variables = format!(
        "PATH=\"{tools}/venv/bin:{tools}/node_modules/.bin:$PATH\" SMTP_PORT={smtp} RECEIVER_PORT={receiver} \
         SMTP_URL=smtp://127.0.0.1:{smtp} WEBHOOK_ORIGINS=http://127.0.0.1:{receiver}"
    );
    let mut running = folder.start(&format!("{variables} ./start --port 0"));
    let port = running.wait_for("public address: http://localhost:").parse().unwrap();
    assert_has(&get(port, "/dist/main.js").unwrap(), &["./api.js"]);
    let check = format!("{variables} timeout 600 node dev/check.mjs http://127.0.0.1:{port}");
    folder.expect(0, &check, &["mail To: al@example.com", "ok: 20 tickets"]);
    drop(running);

    // `notify` takes only the claims from the client of `tickets`, so it is the callee.
    folder.write(".env.prod.local", "DATABASE_URL=postgres://db.example.com/desk");
    folder.write("Dockerfile", "FROM scratch\nARG SERVICE");
    folder.run(0, &format!("{PUSH} --all"));
    let output = folder.run(0, "MISSING=secret doudou deploy --all");
    assert!(output.contains("notify.keys") && !output.contains("call each other"), "{output}");

    // Without an outbox, a mock refuses `.later` as the real client would.
    folder.replace(
        "tickets/tests/api.rs",
        "outbox(\"tickets.notify\", notify.into())",
        "(notify.into(), ())",
    );
    folder.expect(101, "cargo test --test api those_concerned", &["0 passed; 1 failed"]);
}
