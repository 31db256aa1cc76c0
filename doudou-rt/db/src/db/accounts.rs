//! Deletes the sessions and API keys of an account together with its row.
//!
//! A restored row looks as if it had never been deleted, so no later check could refuse its keys.

use std::sync::{Arc, OnceLock, PoisonError, RwLock};

use doudou_schema::declared::names::LOGINS;
use sea_query::BinOper;

use super::handle::Db;
use super::session::Session;
use super::upsert::{Upsert, unmarked};
use crate::driver::Script;
use crate::error::Result;
use crate::sql::Settings;
use crate::sql::tree::{Change, Changes, Node, Rows, Select, Term};
use crate::table::{Shape, Table};
use crate::value::{Bound, Fetched};

/// Returns the value of `doudou_logins.holder` for a row of accounts.
type Holder = Arc<dyn Fn(&Fetched, usize) -> Option<String> + Send + Sync>;

struct Registration {
    shape: &'static Shape,
    /// The name of the `Sessions`.
    name: String,
    holder: Holder,
}

/// The tables of accounts of a pool. A program without any takes no lock.
#[derive(Default)]
pub(super) struct Accounts(OnceLock<RwLock<Vec<Registration>>>);

impl Accounts {
    fn holders(&self, shape: &Shape) -> Vec<Holder> {
        let Some(all) = self.0.get() else { return Vec::new() };
        let all = all.read().unwrap_or_else(PoisonError::into_inner);
        all.iter()
            .filter(|known| std::ptr::eq(known.shape, shape))
            .map(|known| Arc::clone(&known.holder))
            .collect()
    }

    pub(super) fn has(&self, shape: &Shape) -> bool {
        !self.holders(shape).is_empty()
    }

    /// Returns the accounts among `rows` that a write deletes or restores. `None` as `changes`
    /// removes the rows.
    pub(super) fn affected(&self, rows: &Rows, changes: Option<&Changes>) -> Option<Rows> {
        let shape = rows.shape;
        self.holders(shape).first()?;
        let Some(changes) = changes else { return Some(rows.clone()) };
        let (column, Change::To(live)) = unmarked(shape)? else { return None };
        let restores = match changes.get(column)? {
            Change::To(value) => *value == live,
            Change::Now => false,
            _ => true,
        };
        if !restores {
            return Some(rows.clone());
        }
        // Raw SQL or an earlier version may have deleted the row, and left its keys.
        let deleted = match live {
            Bound::Null => Rows::new(shape, Node::IsNull(Term::column(column), false)),
            _ => Rows::new(shape, Node::Not(Box::new(Rows::by(shape, &[column], vec![live]).node))),
        };
        rows.with_deleted.then(|| rows.clone().combine(BinOper::And, deleted))
    }

    /// Returns the account that an upsert may delete or restore.
    pub(super) fn upserted(&self, upsert: &Upsert) -> Option<Rows> {
        self.holders(upsert.shape).first()?;
        self.affected(
            &upsert.among.having(&upsert.columns, upsert.values.clone()),
            Some(&upsert.changes),
        )
    }
}

impl Db {
    /// Makes each deletion or restoration of a row of `T` delete the logins of its `holder`.
    #[doc(hidden)]
    pub fn register_accounts<T: Table>(
        &self,
        name: &str,
        holder: impl Fn(&T) -> Option<String> + Send + Sync + 'static,
    ) {
        let shape = T::shape();
        let all = self.0.shared.accounts.0.get_or_init(RwLock::default);
        let mut all = all.write().unwrap_or_else(PoisonError::into_inner);
        if !all.iter().any(|known| std::ptr::eq(known.shape, shape) && known.name == name) {
            let holder: Holder = Arc::new(move |found, row| holder(&found.read(row, 0).ok()?));
            all.push(Registration { shape, name: name.to_owned(), holder });
        }
    }
}

impl Session<'_> {
    /// Deletes the logins of some accounts. It may leave a transaction for [`Self::end`].
    pub(super) async fn end_logins(&mut self, accounts: Rows) -> Result<()> {
        let shape = accounts.shape;
        let holders = self.shared.accounts.holders(shape);
        let found = self.select(&Select::new(accounts)).await?;
        let mut all = Vec::new();
        for holder in holders {
            all.extend((0..found.len()).filter_map(|row| holder(&found, row)).map(Bound::from));
        }
        for some in all.chunks(256) {
            self.begin().await?;
            let table = self.builder.own_table(LOGINS);
            let text =
                format!("DELETE FROM {table} WHERE holder IN (?{})", ", ?".repeat(some.len() - 1));
            let mut script = Script {
                text,
                arguments: some.to_vec(),
                fetch: false,
                is_pinned: false,
                settings: Settings::new(),
            };
            self.spare_other_tenants(shape, &mut script);
            self.lease.connection()?.run_script(script).await?;
        }
        Ok(())
    }
}
