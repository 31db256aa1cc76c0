//! Direct access to the underlying sqlx connection.

use std::any::type_name;
use std::fmt;
use std::marker::PhantomData;

use super::checkout::Checkout;
use super::handle::Db;
use super::operation::Operation;
use crate::error::{Error, Result};

/// The connection of a [`Db`] as sqlx's type `C`, made by [`Db::sqlx`]. Dropping it gives it back.
pub struct Sqlx<'a, C> {
    loan: Loan,
    /// The borrow ends it before its transaction, whose commit would wait for it.
    db: PhantomData<&'a Db>,
    connection: PhantomData<fn() -> C>,
}

impl<C: sqlx::Connection + 'static> Sqlx<'_, C> {
    /// Returns the connection, which sqlx's queries take as their executor.
    pub fn connection(&mut self) -> &mut C {
        // A replica may be read between two statements, while the connection is still lent.
        self.loan.note_write();
        self.downcast().expect("`Db::sqlx` has checked the type, and the checkout keeps the state")
    }

    fn downcast(&mut self) -> Option<&mut C> {
        self.loan.0.connection().ok()?.physical().ok()?.driver().downcast_mut()
    }
}

/// Notes the writes that sqlx may have made, when the connection is given back.
struct Loan(Checkout);

impl Drop for Loan {
    fn drop(&mut self) {
        self.note_write();
    }
}

impl Loan {
    fn note_write(&mut self) {
        if let Ok(connection) = self.0.connection() {
            connection.note_write();
        }
    }
}

impl<C> fmt::Debug for Sqlx<'_, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Sqlx").field(&type_name::<C>()).finish()
    }
}

impl Db {
    /// Lends the connection to sqlx. In a transaction, its statements are a part of that, and other
    /// operations of the transaction wait until it is dropped.
    ///
    /// `C` is `PgConnection`, `MySqlConnection` or `SqliteConnection`. This crate re-exports sqlx
    /// without its macros and derives; for those, add the same version of sqlx to your
    /// dependencies. For PostgreSQL's `COPY`, call `copy_in_raw` or `copy_out_raw` on the
    /// connection.
    ///
    /// These statements get no timeout, table prefix, soft-delete filter, tenant's condition or
    /// metrics. Inside a transaction of this crate, they must not begin or end a transaction;
    /// otherwise the outer one fails with [`Error::Aborted`], but committed changes stay. On
    /// PostgreSQL, any statement that fails aborts it too. Outside a transaction, one that they
    /// leave open is rolled back.
    ///
    /// Each call resets the session. That adds one round trip on PostgreSQL, and three on MySQL and
    /// MariaDB, so run related statements on one borrowed connection.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), BoxError> {
    /// # let db = Db::connect("sqlite::memory:").await?;
    /// let mut lent = db.sqlx::<sqlx::SqliteConnection>().await?;
    /// let sum: i64 = sqlx::query_scalar("SELECT 1 + 2").fetch_one(lent.connection()).await?;
    /// drop(lent);
    /// assert_eq!(sum, 3);
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// [`Error::Unsupported`] if `C` is the connection type of another database, and outside a
    /// transaction behind a pooler.
    pub async fn sqlx<C: sqlx::Connection + 'static>(&self) -> Result<Sqlx<'_, C>> {
        let mut session = self.session(Operation::Unnamed).await?;
        let has_settings = !session.settings(true)?.is_empty();
        if has_settings && session.depth == 0 {
            return Err(Error::Unsupported(
                "a role or a setting needs a transaction; call `Db::sqlx` inside `Db::transaction`"
                    .into(),
            ));
        }
        if has_settings || session.checkout.connection()?.physical()?.has_settings() {
            // Any statement gives the transaction the settings of its handle.
            session.run_script("SELECT 1", Vec::new(), false).await?;
        }
        let name = session.builder.can.name;
        let mut lent =
            Sqlx { loan: Loan(session.checkout), db: PhantomData, connection: PhantomData };
        if lent.downcast().is_none() {
            let asked = type_name::<C>().rsplit("::").next().unwrap_or_default();
            return Err(Error::Unsupported(format!(
                "the database is {name}, which has no `{asked}`; `Db::backend` tells which to ask for"
            )));
        }
        lent.loan.0.connection()?.lend().await?;
        Ok(lent)
    }
}
