//! The commands on a project with jobs.

use crate::support::{Folder, assert_has};

const BEFORE: &str = r#"
use doudou_rt::{Result, db::Db};

#[derive(serde::Serialize, serde::Deserialize)]
pub struct Mail { pub to: String }

#[derive(serde::Serialize, serde::Deserialize)]
enum Tone { Plain, Warm }

#[doudou_rt::jobs]
pub trait Chores {
    async fn welcome(&self, id: u32, mail: Mail, tone: Tone) -> Result<()>;
    async fn odd(&self, value: other::Thing) -> Result<()>;
    #[schedule("0 3 * * *")]
    async fn clean(&self) -> Result<()>;
}
"#;

#[test]
fn diff_reports_what_stored_jobs_would_not_survive() {
    let folder = Folder::project("shop");
    folder.write("src/lib.rs", &(folder.read("src/lib.rs") + "mod chores;\n"));
    folder.write("src/chores.rs", BEFORE);
    folder.run(0, "git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a");

    let safe = BEFORE
        .replace("id: u32", "db: Db, id: u64, language: Option<String>")
        .replace("Warm }", "Warm, Cold }")
        .replace("Chores", "Tasks")
        .replace("async fn clean", "#[job(name = \"clean\")] async fn tidy");
    folder.write("src/chores.rs", &safe);
    folder.expect(0, "doudou diff", &["0 breaking", "`value` of the job `shop.odd` isn't fully"]);

    let breaking = BEFORE
        .replace("id: u32", "id: String, extra: u8")
        .replace("to: String", "to: String, pub from: String")
        .replace(", Warm", "")
        .replace("fn clean", "fn tidy");
    folder.write("src/chores.rs", &breaking);
    let output = folder.run(1, "doudou diff");
    let start = "src/chores.rs:12:14: stored jobs of `shop.welcome` would fail";
    assert_has(&output, &[start, "id`", "extra`", "from`", "Warm", "`shop.clean` was removed"]);
    assert_has(&output, &["5 breaking"]);
}

const BILLING: &str = r#"
use doudou_rt::Result;

#[derive(serde::Serialize, serde::Deserialize)]
pub struct Invoice { pub id: u32 }

#[doudou_rt::service]
pub trait Billing {
    #[post("/invoices/{order}")]
    #[idempotency_key]
    async fn charge(&self, order: u32) -> Result<Invoice>;
}

#[doudou_rt::jobs]
pub trait Chores {
    async fn remind(&self, note: Option<String>) -> Result<()>;
}

const DEPOT: &str = "shop.depot";

fn clients(client: Client) {
    let _ = (outbox("shop.bank", client.clone()), doudou_rt::client::outbox(DEPOT, client));
}
"#;

#[test]
fn diff_reports_renames_that_lose_stored_work() {
    let folder = Folder::project("shop");
    folder.write("src/svc.rs", BILLING);
    folder.run(0, "git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a");
    for (old, new, code, text) in [
        (
            "id: u32",
            "id: u32, pub tax: Option<u32>, #[serde(default)] pub fee: u8",
            0,
            "0 breaking",
        ),
        ("id: u32", "id: u32, pub tax: u32", 1, "has recorded would fail"),
        ("trait Billing", "trait Bills", 1, "keys would be forgotten"),
        ("note:", "text:", 1, "would lose `note`"),
        ("shop.bank", "bank", 1, "the outbox `shop.bank`"),
        ("shop.depot", "depot", 1, "the outbox `shop.depot`"),
    ] {
        folder.write("src/svc.rs", &BILLING.replace(old, new));
        folder.expect(code, "doudou diff", &[text]);
    }
}

const SALES: &str = r#"
use doudou_rt::{EventStream, Result, topics::{Topic, subscribe}};

#[doudou_rt::service]
pub trait Shop {
    async fn get_sales(&self, #[header] last_event_id: Option<String>) -> Result<EventStream<Sale>>;
}

#[derive(serde::Serialize, serde::Deserialize)]
pub struct Sale { pub title: String, pub note: Option<String>, pub payment: Payment }

#[derive(serde::Serialize, serde::Deserialize)]
pub enum Payment { Card, Cash }

const SALES: Topic<Sale> = Topic::new("shop.sales").keep(WEEK);

fn workers() {
    let _ = subscribe("shop.ranking", open, handle);
}
"#;

#[test]
fn diff_reports_what_stored_events_and_subscribers_would_not_survive() {
    let folder = Folder::project("shop");
    folder.write("src/svc.rs", SALES);
    folder.run(0, "git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a");
    for (old, new, code, text) in [
        ("title: String", "title: String, pub tax: Option<u32>", 0, "0 breaking"),
        (
            "title: String",
            "title: String, pub tax: u32",
            1,
            "stored events of `shop.sales` would fail",
        ),
        ("Card, Cash", "Card", 1, "stored events of `shop.sales` would fail"),
        ("Card, Cash", "Card, Cash, Voucher", 1, "Voucher"),
        ("note:", "text:", 1, "would lose `note`"),
        ("shop.sales", "shop.orders", 1, "the topic `shop.sales` was removed or renamed"),
        ("shop.ranking", "shop.charts", 1, "the subscription `shop.ranking` was removed"),
    ] {
        folder.write("src/svc.rs", &SALES.replace(old, new));
        folder.expect(code, "doudou diff", &[text]);
    }
}

#[test]
fn ddl_creates_the_tables_of_jobs_and_never_prunes_them() {
    let folder = Folder::project("shop");
    let ddl =
        |command| format!("DATABASE_URL='sqlite:a.db?mode=rwc' doudou ddl --pre=a_ {command}");
    assert!(!folder.run(0, &ddl("sync")).contains("doudou_jobs"));
    let manifest = folder.read("Cargo.toml");
    folder.write(
        "Cargo.toml",
        &manifest.replacen("features = [\"db", "features = [\"jobs\", \"db", 1),
    );
    folder.expect(0, &ddl("check"), &["the table a_doudou_jobs is missing"]);
    folder.expect(
        0,
        &ddl("plan --format sql"),
        &["CREATE TABLE IF NOT EXISTS", "a_doudou_jobs_due"],
    );
    folder.expect(0, &ddl("sync"), &["created the table a_doudou_schedules"]);
    folder.write("Cargo.toml", &manifest);
    folder.expect(0, &ddl("sync --prune"), &["nothing to do"]);
}
