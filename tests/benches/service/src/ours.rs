//! The books and the tutorial's application on doudou.

use conduit::settings::Conduit;
use doudou_rt::db::{Db, children, parent};
use doudou_rt::logins::{Passwords, Sessions};
use doudou_rt::{Result, Server, Settings as _};

use crate::api::BooksServer;
use crate::dao::{book, line, purchase};
use crate::domain::{Book, Purchase};
use crate::svc::{Books, Draft, Order, PurchaseView};

struct Shop(Db);

impl Books for Shop {
    async fn read(&self, id: i64) -> Result<Book> {
        Ok(self.0.get(id).await?)
    }

    async fn page(&self, after: i64) -> Result<Vec<Book>> {
        Ok(self.0.list(book::ID.gt(after).sort(book::ID.asc()).limit(20)).await?)
    }

    async fn add(&self, Draft { title, price }: Draft) -> Result<Book> {
        Ok(self.0.insert(book::New { title, price }).await?)
    }

    async fn edit(&self, id: i64, Draft { title, price }: Draft) -> Result<Book> {
        Ok(self.0.patch(id, [book::TITLE.set(title), book::PRICE.set(price)]).await?)
    }

    async fn order(&self, Order { customer, total }: Order) -> Result<Purchase> {
        Ok(self.0.insert(purchase::New { customer_id: customer, total }).await?)
    }

    async fn purchases(&self, after: i64) -> Result<Vec<PurchaseView>> {
        let query = purchase::ID.gt(after).sort(purchase::ID.asc()).limit(20);
        let related = (parent(purchase::CUSTOMER_ID), children(line::PURCHASE_ID));
        let rows = self.0.list_with(query, related).await?.into_iter();
        let view = |(Purchase { id, total, created_at, .. }, customer, lines)| PurchaseView {
            id,
            total,
            created_at,
            customer,
            lines,
        };
        Ok(rows.map(view).collect())
    }
}

pub async fn serve() -> Result<()> {
    let db = Db::from_env().await?;
    let passwords = Passwords::from_env(&db, conduit::dao::user::PASSWORD_HASH)?;
    let app = conduit::App {
        db: db.clone(),
        passwords,
        sessions: Sessions::from_env(&db, "conduit", conduit::users::identify)?,
        settings: Conduit::from_env()?,
    };
    let server = Server::new((BooksServer::new(Shop(db.clone())), conduit::server(&app)));
    Ok(server.ready_check("database", db.ready()).run().await?)
}
