//! The rules of the help desk.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_rt::client::{ClientError, outbox};
use doudou_rt::{EventStream, Jwt, Maybe, Upload, db::Db, testing};
use futures_util::StreamExt;
use notify_client::NotifyClientMock;
use notify_client::svc::Notice;
use tickets::App;
use tickets::api::TicketsClient;
use tickets::auth::Me;
use tickets::dao::{self, member, org, slug};
use tickets::domain::{Happened, Priority, Role, Status};
use tickets::svc::*;

struct Desk {
    app: App,
    notices: Arc<Mutex<Vec<Notice>>>,
}

/// A member with a client.
struct User {
    id: u64,
    api: TicketsClient,
}

impl Desk {
    async fn new() -> Self {
        let notices = Arc::new(Mutex::new(Vec::new()));
        let seen = notices.clone();
        let notify = NotifyClientMock::new().post_notice(move |notice| {
            seen.lock().unwrap().push(notice);
            Ok(())
        });
        let db = Db::test(dao::TABLES).await;
        let (notify, _) = outbox("tickets.notify", notify.into());
        Self { app: App::new(db, Jwt::test(), notify).unwrap(), notices }
    }

    fn client(&self) -> TicketsClient {
        testing::client(tickets::server(self.app.clone())).into()
    }

    /// Skips the slow password hash.
    async fn user(&self, org: &str, name: &str, role: Role) -> User {
        let all = self.app.db.all_tenants();
        if !all.exists(slug::NAME.eq(org)).await.unwrap() {
            let new = all.insert(org::New { name: org.into() }).await.unwrap();
            all.insert(slug::New { name: new.name, org_id: new.id }).await.unwrap();
        }
        let org = all.one(slug::NAME.eq(org)).await.unwrap().org_id;
        let email = format!("{name}@example.com");
        let row = member::New { email, name: name.into(), role, password_hash: String::new() };
        let member = self.app.db.tenant(org).insert(row).await.unwrap();
        let token = self.app.tokens.issue(&Me { org, id: member.id, role }).unwrap();
        User { id: member.id, api: self.client().with_bearer(&token) }
    }

    fn last_mailed(&self) -> Vec<String> {
        let mut addresses = self.notices.lock().unwrap().last().unwrap().mail_to.clone();
        addresses.sort();
        addresses
    }
}

impl User {
    async fn open(&self, subject: &str) -> u32 {
        self.api
            .open_ticket(NewTicket { subject: subject.into(), body: "Please help.".into() })
            .await
            .unwrap()
            .number
    }

    async fn say(&self, number: u32, internal: bool) -> Result<Remark, ClientError<DeskError>> {
        self.api.add_comment(number, NewComment { body: "Noted.".into(), internal }).await
    }

    async fn set(&self, number: u32, status: Status) {
        self.api
            .change_ticket(number, Change { status: Some(status), ..Change::default() })
            .await
            .unwrap();
    }

    async fn assign(&self, number: u32, to: u64) -> Result<Summary, ClientError<DeskError>> {
        self.api
            .change_ticket(number, Change { assignee: Maybe::Value(to), ..Change::default() })
            .await
    }

    async fn finds(&self, search: &str) -> Vec<String> {
        let found = self.api.list_tickets(Some(search.into()), None, None, 100).await.unwrap();
        found.items.into_iter().map(|ticket| ticket.subject).collect()
    }
}

fn file() -> Upload {
    Upload::new("log.txt", "text/plain", "paper jam")
}

async fn next(updates: &mut EventStream<Update>) -> (u32, Happened) {
    let update = tokio::time::timeout(Duration::from_secs(20), updates.next())
        .await
        .unwrap()
        .unwrap()
        .unwrap();
    (update.ticket, update.what)
}

macro_rules! assert_fails {
    ($result:expr, $variant:ident) => {
        match $result {
            Err(ClientError::Service(DeskError::$variant)) => {}
            other => panic!("expected {}, got {:?}", stringify!($variant), other.map(drop)),
        }
    };
}

#[tokio::test]
async fn a_login_is_for_one_organisation() {
    let desk = Desk::new().await;
    let email = "Ada@example.com".to_owned();
    let password = "correct-horse".to_owned();
    let owner = NewMember { name: "Ada".into(), email: email.clone(), password: password.clone() };
    desk.client().sign_up(SignUp { org: "acme".into(), owner }).await.unwrap();
    desk.user("zeta", "zoe", Role::Owner).await;

    let form =
        |org: &str| LogIn { org: org.into(), email: email.clone(), password: password.clone() };
    assert_eq!(desk.client().log_in(form("acme")).await.unwrap().me.role, Role::Owner);
    assert_eq!(desk.client().log_in(form("zeta")).await.unwrap_err().status().unwrap(), 401);
}

#[tokio::test]
async fn an_organisation_reaches_nothing_of_another() {
    let desk = Desk::new().await;
    let ada = desk.user("acme", "ada", Role::Owner).await;
    let zoe = desk.user("zeta", "zoe", Role::Owner).await;
    let number = ada.open("Printer on fire").await;
    let attached = ada.api.attach(number, file()).await.unwrap();

    assert!(zoe.finds("").await.is_empty() && zoe.finds("printer").await.is_empty());
    assert_eq!(zoe.api.list_members().await.unwrap().len(), 1);
    assert_fails!(zoe.api.get_ticket(number).await, NotFound);
    assert_fails!(zoe.say(number, false).await, NotFound);
    assert_fails!(zoe.assign(number, zoe.id).await, NotFound);
    assert_fails!(zoe.api.attach(number, file()).await, NotFound);
    assert_fails!(zoe.api.download(attached.id).await, NotFound);
    assert_fails!(zoe.api.remove_member(ada.id).await, NotFound);
    assert_fails!(ada.assign(number, zoe.id).await, BadAssignee);

    assert_eq!(zoe.open("Coffee").await, 1);
    zoe.say(1, false).await.unwrap();
    let mut updates = zoe.api.watch(Some("since-0".into())).await.unwrap();
    assert_eq!(
        [next(&mut updates).await, next(&mut updates).await],
        [(1, Happened::Opened), (1, Happened::Commented)]
    );
}

#[tokio::test]
async fn a_customer_sees_own_tickets_without_notes() {
    let desk = Desk::new().await;
    let agent = desk.user("acme", "al", Role::Agent).await;
    let cy = desk.user("acme", "cy", Role::Customer).await;
    let di = desk.user("acme", "di", Role::Customer).await;
    let other = di.open("Theirs").await;
    let own = cy.open("Mine").await;
    let attached = di.api.attach(other, file()).await.unwrap();
    agent.say(own, true).await.unwrap();
    agent.say(own, false).await.unwrap();

    assert_eq!(cy.finds("").await, ["Mine"]);
    assert_fails!(cy.api.download(attached.id).await, NotFound);
    assert_fails!(cy.say(own, true).await, StaffOnly);
    assert_eq!(cy.assign(own, agent.id).await.unwrap_err().status().unwrap(), 403);
    let thread = cy.api.get_ticket(own).await.unwrap();
    assert_eq!((thread.comments.len(), thread.ticket.comments), (1, 1));
    assert_eq!(agent.api.get_ticket(own).await.unwrap().comments.len(), 2);
    let mut updates = cy.api.watch(Some("since-0".into())).await.unwrap();
    assert_eq!(
        [next(&mut updates).await, next(&mut updates).await],
        [(own, Happened::Opened), (own, Happened::Commented)]
    );
}

#[tokio::test]
async fn an_answer_reopens_a_pending_ticket_but_not_a_closed_one() {
    let desk = Desk::new().await;
    let agent = desk.user("acme", "al", Role::Agent).await;
    let cy = desk.user("acme", "cy", Role::Customer).await;
    let number = cy.open("Printer").await;
    agent.set(number, Status::Pending).await;
    cy.say(number, false).await.unwrap();
    assert_eq!(cy.api.get_ticket(number).await.unwrap().ticket.status, Status::Open);
    agent.set(number, Status::Closed).await;
    assert_fails!(cy.say(number, false).await, Closed);
    assert_fails!(cy.api.attach(number, file()).await, Closed);
}

#[tokio::test]
async fn those_concerned_get_a_mail() {
    let desk = Desk::new().await;
    let ada = desk.user("acme", "ada", Role::Owner).await;
    let al = desk.user("acme", "al", Role::Agent).await;
    let cy = desk.user("acme", "cy", Role::Customer).await;
    desk.user("zeta", "zoe", Role::Owner).await;

    let number = cy.open("Printer").await;
    assert_eq!(desk.last_mailed(), ["ada@example.com", "al@example.com"]);
    ada.assign(number, al.id).await.unwrap();
    assert_eq!(desk.last_mailed(), ["al@example.com", "cy@example.com"]);
    ada.say(number, true).await.unwrap();
    assert_eq!(desk.last_mailed(), ["al@example.com"]);
    al.say(number, false).await.unwrap();
    assert_eq!(desk.last_mailed(), ["cy@example.com"]);
}

#[tokio::test]
async fn a_removed_member_is_logged_out_and_the_history_stays() {
    let desk = Desk::new().await;
    let ada = desk.user("acme", "ada", Role::Owner).await;
    let cy = desk.user("acme", "cy", Role::Customer).await;
    let number = cy.open("Printer").await;
    cy.say(number, false).await.unwrap();
    let mut updates = cy.api.watch(None).await.unwrap();

    assert_fails!(ada.api.remove_member(ada.id).await, LastOwner);
    ada.api.remove_member(cy.id).await.unwrap();
    assert_eq!(cy.api.get_ticket(number).await.unwrap_err().status().unwrap(), 401);
    assert!(updates.next().await.unwrap().is_err());
    assert_eq!(ada.finds("").await, ["Printer"]);
    assert_eq!(ada.api.get_ticket(number).await.unwrap().comments[0].author.name, "cy");
}

#[tokio::test]
async fn a_stream_ends_with_its_token() {
    let desk = Desk::new().await;
    let ada = desk.user("acme", "ada", Role::Owner).await;
    let exp = chrono::Utc::now().timestamp() + 15;
    let claims = serde_json::json!({ "org": 1, "id": ada.id, "roles": "owner", "exp": exp });
    let client = TicketsClient::from(testing::signed_in(tickets::server(desk.app), &claims));
    let mut updates = client.watch(None).await.unwrap();
    assert!(updates.next().await.unwrap().is_err());
}

#[tokio::test]
async fn search_finds_words_and_pages_repeat_nothing() {
    let desk = Desk::new().await;
    let ada = desk.user("acme", "ada", Role::Owner).await;
    for subject in ["Printer jammed", "Coffee", "The printer jammed", "Printer, again"] {
        ada.open(subject).await;
    }
    assert_eq!(ada.finds("jammed printer").await, ["The printer jammed", "Printer jammed"]);

    let page = |after| ada.api.list_tickets(Some("printer".into()), None, after, 2);
    let first = page(None).await.unwrap();
    ada.open("A new printer").await;
    let second = page(first.next).await.unwrap();
    let numbers: Vec<_> =
        first.items.iter().chain(&second.items).map(|ticket| ticket.number).collect();
    assert_eq!((numbers, second.next), (vec![4, 3, 1], None));
}

#[tokio::test]
async fn a_repeated_request_opens_one_ticket() {
    let desk = Desk::new().await;
    let ada = desk.user("acme", "ada", Role::Owner).await;
    let zoe = desk.user("zeta", "zoe", Role::Owner).await;
    let ticket = || NewTicket { subject: "Printer".into(), body: String::new() };
    for user in [&ada, &ada, &zoe] {
        assert_eq!(
            user.api.open_ticket(ticket()).idempotency_key("one").await.unwrap().requester.id,
            user.id
        );
    }
    assert_eq!((ada.finds("").await.len(), zoe.finds("").await.len()), (1, 1));
}

#[tokio::test]
async fn a_priority_is_normal_until_the_staff_changes_it() {
    let desk = Desk::new().await;
    let ada = desk.user("acme", "ada", Role::Owner).await;
    let number = ada.open("Printer").await;
    assert_eq!(ada.api.get_ticket(number).await.unwrap().ticket.priority, Priority::Normal);
    let change = Change { priority: Some(Priority::Urgent), ..Change::default() };
    assert_eq!(ada.api.change_ticket(number, change).await.unwrap().priority, Priority::Urgent);
}

#[tokio::test]
async fn an_attachment_comes_back() {
    let desk = Desk::new().await;
    let ada = desk.user("acme", "ada", Role::Owner).await;
    let number = ada.open("Printer").await;
    ada.api.attach(number, file()).await.unwrap();
    let files = ada.api.get_ticket(number).await.unwrap().files;
    assert_eq!(ada.api.download(files[0].id).await.unwrap().bytes().await.unwrap(), "paper jam");
}
