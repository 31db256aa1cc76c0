//! Keeps the sessions and API keys of an account in step with its row.
//!
//! They are deleted with the row, because a restored row looks as if it had never been deleted. They
//! are also deleted when a new row gets the same key.

use std::sync::{Arc, OnceLock, PoisonError, RwLock};

use doudou_model::declared::names::LOGINS;
use sea_query::BinOper;

use super::handle::Db;
use super::operation::Operation;
use super::session::Session;
use super::upsert::Upsert;
use crate::driver::Script;
use crate::driver::errors::warn_once;
use crate::error::{Error, Result};
use crate::sql::tree::{Change, Changes, Node, Rows, Select, Term};
use crate::table::{Keyed, Live, Mark, Shape, Table};
use crate::value::{Bound, Fetched};

/// Returns the value of `doudou_logins.holder` for a row of accounts.
type Holder = Arc<dyn Fn(&Fetched, usize) -> Option<String> + Send + Sync>;

/// The maximum number of accounts in one statement.
pub(super) const BATCH: usize = 256;

fn qualified(shape: &Shape, name: &str) -> String {
    shape
        .table()
        .namespace
        .as_ref()
        .map_or_else(|| name.to_owned(), |namespace| format!("{namespace}.{name}"))
}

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
    fn read<T: Default>(&self, work: impl FnOnce(&[Registration]) -> T) -> T {
        let all = self.0.get().map(|all| all.read().unwrap_or_else(PoisonError::into_inner));
        all.map(|all| work(&all)).unwrap_or_default()
    }

    /// Returns the holders of some rows, one for each row and `Sessions`.
    pub(super) fn holders(&self, shape: &Shape, found: &Fetched) -> Vec<String> {
        let is_own = |known: &&Registration| std::ptr::eq(known.shape, shape);
        let holders: Vec<Holder> = self.read(|all| {
            all.iter().filter(is_own).map(|registration| Arc::clone(&registration.holder)).collect()
        });
        let of_row = |row| holders.iter().filter_map(move |holder| holder(found, row));
        (0..found.len()).flat_map(of_row).collect()
    }

    /// Returns another table whose `Sessions` has the name of one of this table's.
    fn namesake(&self, shape: &Shape) -> Option<String> {
        let name = |shape: &Shape| qualified(shape, shape.name());
        self.read(|all| {
            let own = all.iter().filter(|known| std::ptr::eq(known.shape, shape));
            let alike = own.flat_map(|own| all.iter().filter(|other| other.name == own.name));
            alike.map(|other| name(other.shape)).find(|other| *other != name(shape))
        })
    }

    pub(super) fn has(&self, shape: &Shape) -> bool {
        self.read(|all| all.iter().any(|known| std::ptr::eq(known.shape, shape)))
    }

    /// Returns the accounts among `rows` that a write deletes or restores. `None` as `changes`
    /// removes the rows.
    pub(super) fn affected(&self, rows: &Rows, changes: Option<&Changes>) -> Option<Rows> {
        let shape = rows.shape;
        self.has(shape).then_some(())?;
        let Some(changes) = changes else { return Some(rows.clone()) };
        let (column, live) = shape.live()?;
        let restores = match changes.get(column)? {
            Change::To(value) => shape.is_live(value),
            Change::Now => false,
            Change::From(term) => {
                !shape.markers().any(|marker| marker.mark == Mark::Key(term.column))
            }
            _ => true,
        };
        if !restores {
            return Some(rows.clone());
        }
        // Raw SQL or an earlier version may have deleted the row, and left its keys.
        let is_null = |is_null| Node::IsNull(Term::column(column), is_null);
        let is_not = |number| {
            let equal = Rows::by(shape, &[column], vec![shape.marker_number(column, number)]);
            Node::Not(Box::new(equal.node))
        };
        let deleted = match live {
            Live::Null => is_null(false),
            Live::NullOrZero => is_not(0),
            Live::Number(number) => is_not(number).combine(BinOper::Or, is_null(true)),
        };
        let deleted = Rows::new(shape, deleted);
        rows.with_deleted.then(|| rows.clone().combine(BinOper::And, deleted))
    }

    /// Returns the account that an upsert may delete or restore.
    pub(super) fn upserted(&self, upsert: &Upsert) -> Option<Rows> {
        self.has(upsert.shape).then_some(())?;
        self.affected(
            &upsert.among.having(&upsert.columns, upsert.values.clone()),
            Some(&upsert.changes),
        )
    }
}

impl Db {
    /// Keeps the logins of the accounts in `T` in step with their rows. Returns another table whose
    /// `Sessions` has the same name.
    #[doc(hidden)]
    pub fn register_accounts<T: Table>(
        &self,
        name: &str,
        holder: impl Fn(&T) -> Option<String> + Send + Sync + 'static,
    ) -> Option<String> {
        let shape = T::shape();
        let accounts = &self.0.shared.accounts;
        let all = accounts.0.get_or_init(RwLock::default);
        let mut all = all.write().unwrap_or_else(PoisonError::into_inner);
        if !all.iter().any(|known| std::ptr::eq(known.shape, shape) && known.name == name) {
            let holder: Holder = Arc::new(move |found, row| holder(&found.read(row, 0).ok()?));
            all.push(Registration { shape, name: name.to_owned(), holder });
        }
        drop(all);
        accounts.namesake(shape)
    }

    /// Returns the name of a table without the prefix, and then its names before any renames.
    #[doc(hidden)]
    pub fn table_names<T: Table>() -> Vec<String> {
        let table = T::shape().table();
        let names =
            [&table.name].into_iter().chain(&table.renamed_from).chain(&table.earlier_names);
        names.map(|name| qualified(T::shape(), name)).collect()
    }

    /// Returns the names of the tables in the domain of `T`, and of all tables of accounts.
    #[doc(hidden)]
    pub fn known_tables<T: Table>(&self) -> Vec<String> {
        let accounts = self
            .0
            .shared
            .accounts
            .read(|all| all.iter().map(|registration| registration.shape).collect::<Vec<_>>());
        let shapes = T::shape().domain.0.iter().chain(&accounts);
        shapes.map(|shape| qualified(shape, shape.name())).collect()
    }

    /// Whether the package of `T` has the edition.
    #[doc(hidden)]
    pub fn has_edition<T: Table>() -> bool {
        T::shape().domain.has_edition()
    }

    /// Returns the holders of the accounts with these keys, also of soft-deleted ones.
    #[doc(hidden)]
    pub async fn holders_of<T: Keyed>(&self, keys: Vec<T::Key>) -> Result<Vec<String>> {
        let shape = T::shape();
        let keys: Vec<_> = keys.into_iter().flat_map(T::bind_key).collect();
        let select = Select::new(Rows::among(shape, shape.key(), &keys).with_deleted());
        Ok(self.0.shared.accounts.holders(shape, &self.select(Operation::List, &select).await?))
    }
}

impl Session<'_> {
    /// Returns the statement `start FROM doudou_logins WHERE holder IN (…)`.
    pub(super) fn of_holders(&self, start: &str, holders: &[String], fetch: bool) -> Script {
        let table = self.builder.own_table(LOGINS);
        let marks = ", ?".repeat(holders.len() - 1);
        let text = format!("{start} FROM {table} WHERE holder IN (?{marks})");
        Script::new(text, holders.iter().map(Bound::from).collect(), fetch)
    }

    /// Deletes the logins of some accounts. It may leave a transaction for [`Self::end`].
    pub(super) async fn end_logins(&mut self, accounts: Rows) -> Result<()> {
        let shape = accounts.shape;
        let found = self.select(&Select::new(accounts)).await?;
        for some in self.shared.accounts.holders(shape, &found).chunks(BATCH) {
            self.begin().await?;
            self.delete_logins(shape, some).await?;
        }
        Ok(())
    }

    async fn delete_logins(&mut self, shape: &Shape, holders: &[String]) -> Result<()> {
        let mut script = self.of_holders("DELETE", holders, false);
        self.spare_other_tenants(shape, &mut script);
        self.checkout.connection()?.run_script(script).await.map(drop)
    }

    /// Deletes the logins of an earlier row that had the key of a new account.
    ///
    /// A program may insert accounts although it lacks the table of logins, or a privilege for it.
    pub(super) async fn end_inherited_logins(
        &mut self,
        shape: &Shape,
        new: &Fetched,
    ) -> Result<()> {
        // They could belong to a living account of another table or shard.
        let may_be_foreign =
            self.shared.accounts.namesake(shape).is_some() || self.builder.key_omits_shard(shape);
        // A plain read would take the snapshot of the caller's transaction. With a lock, two
        // transactions that each add an account and its session would deadlock.
        let shares_snapshot = self.depth > 0 && !self.builder.can.sees_conflicts;
        let holders = self.shared.accounts.holders(shape, new);
        if may_be_foreign || shares_snapshot || holders.is_empty() {
            return Ok(());
        }
        let depth = self.checkout.connection()?.depth;
        self.checkout.connection()?.begin(None).await?;
        let end = async {
            // A deletion locks a gap even if it finds nothing.
            let query = self.of_holders("SELECT DISTINCT holder", &holders, true);
            if self.checkout.connection()?.run_script(query).await?.rows.is_empty() {
                return Ok(());
            }
            self.delete_logins(shape, &holders).await
        };
        match end.await {
            Ok(()) => self.checkout.connection()?.commit(depth).await,
            Err(error @ (Error::Schema(_) | Error::Other(_))) => {
                warn_once(format!("cannot keep logins in step with their accounts: {error}"));
                self.checkout.connection()?.recover(depth).await
            }
            Err(error) => Err(error),
        }
    }
}
