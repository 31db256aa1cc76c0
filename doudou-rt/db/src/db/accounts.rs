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

/// A function that returns the *holder* of an account: the value of `doudou_logins.holder` in its
/// sessions and API keys. It takes rows of accounts, and the index of one.
type Holder = Arc<dyn Fn(&Fetched, usize) -> Option<String> + Send + Sync>;

/// The maximum number of accounts in one statement.
const BATCH: usize = 256;

/// Puts the namespace of a table, if it has one, before one of its names.
fn qualified(shape: &Shape, name: &str) -> String {
    match &shape.table().namespace {
        Some(namespace) => format!("{namespace}.{name}"),
        None => name.to_owned(),
    }
}

/// One `Sessions`, with its table of accounts. A table can have several.
struct Registration {
    shape: &'static Shape,
    /// The name of the `Sessions`.
    name: String,
    holder: Holder,
}

impl Registration {
    fn is_for(&self, shape: &Shape) -> bool {
        std::ptr::eq(self.shape, shape)
    }
}

/// The tables of accounts of a pool. A program without any takes no lock.
#[derive(Default)]
pub(super) struct Accounts(OnceLock<RwLock<Vec<Registration>>>);

impl Accounts {
    /// Calls `work` with all registrations. If there are none, it returns the default instead.
    fn read<T: Default>(&self, work: impl FnOnce(&[Registration]) -> T) -> T {
        let Some(lock) = self.0.get() else { return T::default() };
        let registrations = lock.read().unwrap_or_else(PoisonError::into_inner);
        work(&registrations)
    }

    /// Returns the holders of some rows, one for each row and `Sessions`.
    fn holders(&self, shape: &Shape, found: &Fetched) -> Vec<String> {
        let functions: Vec<Holder> = self.read(|all| {
            let own = all.iter().filter(|registration| registration.is_for(shape));
            own.map(|registration| Arc::clone(&registration.holder)).collect()
        });

        let mut holders = Vec::new();
        for row in 0..found.len() {
            holders.extend(functions.iter().filter_map(|holder_of| holder_of(found, row)));
        }
        holders
    }

    /// Whether a table holds accounts.
    pub(super) fn has(&self, shape: &Shape) -> bool {
        self.read(|all| all.iter().any(|registration| registration.is_for(shape)))
    }

    /// Returns the accounts among `rows` that a write deletes or restores, or `None` if there can be
    /// none. `None` as `changes` stands for a write that removes the rows.
    pub(super) fn affected(&self, rows: &Rows, changes: Option<&Changes>) -> Option<Rows> {
        let shape = rows.shape;
        if !self.has(shape) {
            return None;
        }
        let Some(changes) = changes else { return Some(rows.clone()) };

        // An update deletes or restores a row only by setting the column of soft deletes.
        let (column, live) = shape.live()?;
        if !may_restore(shape, changes.get(column)?) {
            return Some(rows.clone());
        }

        // A write that sees only live rows restores none.
        if !rows.with_deleted {
            return None;
        }
        // Raw SQL or an earlier version may have deleted the row, and left its keys.
        let deleted = Rows::new(shape, is_deleted(shape, column, live));
        Some(rows.clone().combine(BinOper::And, deleted))
    }

    /// Returns the account that an upsert may delete or restore.
    pub(super) fn upserted(&self, upsert: &Upsert) -> Option<Rows> {
        if !self.has(upsert.shape) {
            return None;
        }
        let existing = upsert.among.having(&upsert.columns, upsert.values.clone());
        self.affected(&existing, Some(&upsert.changes))
    }
}

/// Whether a change of the column of soft deletes may restore a row. Otherwise it deletes the row.
fn may_restore(shape: &Shape, change: &Change) -> bool {
    match change {
        Change::To(value) => shape.is_live(value),
        Change::Now => false,
        // Some tables mark a deleted row with a copy of its key.
        Change::From(term) => !shape.markers().any(|marker| marker.mark == Mark::Key(term.column)),
        _ => true,
    }
}

/// Returns the condition that a row is soft-deleted: its `column` doesn't have the value `live`.
fn is_deleted(shape: &'static Shape, column: usize, live: Live) -> Node {
    let term = Term::column(column);
    let differs_from = |number| {
        let equal = Rows::by(shape, &[column], vec![shape.marker_number(column, number)]);
        Node::Not(Box::new(equal.node))
    };
    match live {
        Live::Null => Node::IsNull(term, false),
        // A negated comparison doesn't match `NULL`. That is live here, but deleted below.
        Live::NullOrZero => differs_from(0),
        Live::Number(number) => differs_from(number).combine(BinOper::Or, Node::IsNull(term, true)),
    }
}

impl Db {
    /// Keeps the logins of the accounts in `T` in step with their rows. If the `Sessions` of
    /// another table has the same name, it returns that table instead.
    #[doc(hidden)]
    pub fn register_accounts<T: Table>(
        &self,
        name: &str,
        holder: impl Fn(&T) -> Option<String> + Send + Sync + 'static,
    ) -> Option<String> {
        let shape = T::shape();
        let accounts = &self.0.shared.accounts;

        let lock = accounts.0.get_or_init(RwLock::default);
        let mut registrations = lock.write().unwrap_or_else(PoisonError::into_inner);
        let table = |shape: &Shape| qualified(shape, shape.name());
        let namesakes = registrations.iter().filter(|other| other.name == name);
        if let Some(other) =
            namesakes.map(|other| table(other.shape)).find(|other| *other != table(shape))
        {
            return Some(other);
        }
        if !registrations.iter().any(|known| known.is_for(shape) && known.name == name) {
            let holder: Holder = Arc::new(move |found, row| {
                let account: T = found.read(row, 0).ok()?;
                holder(&account)
            });
            registrations.push(Registration { shape, name: name.to_owned(), holder });
        }
        None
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
        let accounts = &self.0.shared.accounts;
        let account_shapes: Vec<_> =
            accounts.read(|all| all.iter().map(|registration| registration.shape).collect());
        let shapes = T::shape().domain.shapes.iter().chain(&account_shapes);
        shapes.map(|shape| qualified(shape, shape.name())).collect()
    }

    /// Returns the holders of the accounts with these keys, also of soft-deleted ones.
    #[doc(hidden)]
    pub async fn holders_of<T: Keyed>(&self, keys: Vec<T::Key>) -> Result<Vec<String>> {
        let shape = T::shape();
        let keys: Vec<_> = keys.into_iter().flat_map(T::bind_key).collect();
        let select = Select::new(Rows::among(shape, shape.key(), &keys).with_deleted());
        let found = self.select(Operation::List, &select).await?;
        Ok(self.0.shared.accounts.holders(shape, &found))
    }
}

impl Session<'_> {
    /// Returns the statement `start FROM doudou_logins WHERE holder IN (…)`. `holders` must not be
    /// empty, and `fetch` says that the rows are needed.
    fn of_holders(&self, start: &str, holders: &[String], fetch: bool) -> Script {
        let table = self.builder.own_table(LOGINS);
        let more_marks = ", ?".repeat(holders.len() - 1);
        let text = format!("{start} FROM {table} WHERE holder IN (?{more_marks})");
        Script::new(text, holders.iter().map(Bound::from).collect(), fetch)
    }

    /// Deletes the logins of some accounts. It may leave a transaction for [`Self::end`].
    pub(super) async fn end_logins(&mut self, accounts: Rows) -> Result<()> {
        let shape = accounts.shape;
        let found = self.select(&Select::new(accounts)).await?;
        let holders = self.shared.accounts.holders(shape, &found);
        for batch in holders.chunks(BATCH) {
            self.begin().await?;
            self.delete_logins(shape, batch).await?;
        }
        Ok(())
    }

    /// Deletes the sessions and API keys of some holders, which are accounts in the table `shape`.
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
        // They could belong to a living account of another shard.
        let may_be_foreign = self.builder.key_omits_shard(shape);
        // A plain read would take the snapshot of the caller's transaction. With a lock, two
        // transactions that each add an account and its session would deadlock.
        let shares_snapshot = self.depth > 0 && !self.builder.can.sees_conflicts;
        let holders = self.shared.accounts.holders(shape, new);
        if may_be_foreign || shares_snapshot || holders.is_empty() {
            return Ok(());
        }

        // With a savepoint, the insert can go on after a missing table or privilege.
        let depth = self.checkout.connection()?.depth;
        self.checkout.connection()?.begin(None).await?;
        let delete = async {
            // A deletion locks a gap even if it finds nothing.
            let query = self.of_holders("SELECT DISTINCT holder", &holders, true);
            if self.checkout.connection()?.run_script(query).await?.rows.is_empty() {
                return Ok(());
            }
            self.delete_logins(shape, &holders).await
        };

        match delete.await {
            Ok(()) => self.checkout.connection()?.commit(depth).await,
            Err(error @ (Error::Schema(_) | Error::Other(_))) => {
                warn_once(format!("cannot keep logins in step with their accounts: {error}"));
                self.checkout.connection()?.recover(depth).await
            }
            Err(error) => Err(error),
        }
    }
}
