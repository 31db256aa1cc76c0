use doudou_rt::db::{Db, Tenant};
use doudou_rt::idempotency::{CallerId, CallerTenant};
use doudou_rt::{Context, Jwt, Result, Service};

use crate::{dao::ticket, domain::Ticket};

doudou_rt::include_service!(pub mod api, "desk");

#[doudou_rt::service]
#[security(bearer)]
pub trait Desk {
    #[post("/tickets")]
    #[idempotency_key]
    async fn open(&self, me: Context<Me>, subject: String) -> Result<Ticket>;

    #[get("/tickets/{id}")]
    async fn show(&self, me: Context<Me>, id: u64) -> Result<Ticket>;
}

/// The claims of a token.
#[derive(serde::Serialize, serde::Deserialize)]
pub struct Me {
    pub user: u64,
    pub org: u64,
}

pub struct App(Db);

impl App {
    fn db(&self, me: &Context<Me>) -> Db<Tenant> {
        self.0.tenant(me.principal().org)
    }
}

impl Desk for App {
    async fn open(&self, me: Context<Me>, subject: String) -> Result<Ticket> {
        Ok(self.db(&me).insert(ticket::New { subject }).await?)
    }

    async fn show(&self, me: Context<Me>, id: u64) -> Result<Ticket> {
        Ok(self.db(&me).get(id).await?)
    }
}

pub fn server(db: Db, tokens: Jwt<Me>) -> impl Service {
    api::DeskServer::new(App(db), tokens)
}

#[tokio::test]
async fn organisations_cannot_see_each_other() {
    let db = Db::test(crate::dao::TABLES).await;
    let [acme, globex] = [1, 2].map(|org| {
        let desk = server(db.clone(), Jwt::test());
        api::DeskClient::from(doudou_rt::testing::signed_in(desk, &Me { user: 7, org }))
    });
    let ticket = acme.open("Help".into()).idempotency_key("first").await.unwrap();
    assert_eq!(acme.show(ticket.id).await.unwrap().org_id, 1);
    assert_eq!(globex.show(ticket.id).await.unwrap_err().status().unwrap(), 404);
    let repeated = globex.open("Help".into()).idempotency_key("first").await;
    assert_eq!(repeated.unwrap_err().status().unwrap(), 422);
}

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.0
    }
}

impl CallerId for Me {
    fn caller_id(&self) -> String {
        self.user.to_string()
    }

    fn caller_tenant(&self) -> CallerTenant {
        CallerTenant::Id(self.org.to_string())
    }
}
