//! Keeps the sessions and API keys of an account in step with its row.
//!
//! They are deleted with the row, because a restored row looks as if it had never been deleted. They
//! are also deleted when a new row gets the same key. An API key holds *marks*, digests of the values
//! that identify its row, which an update replaces.

use std::collections::{BTreeMap, HashSet};
use std::sync::{Arc, OnceLock, PoisonError, RwLock};

use doudou_model::declared::IndexKind;
use doudou_model::declared::names::LOGINS;
use sea_query::BinOper;

use super::handle::Db;
use super::session::Session;
use super::upsert::Upsert;
use crate::driver::Script;
use crate::driver::errors::warn_once;
use crate::error::{Error, Result};
use crate::sql::Settings;
use crate::sql::tree::{Change, Changes, Node, Rows, Select, Term};
use crate::table::{Live, Mark, Shape, Table};
use crate::value::{Bound, Fetched};

/// The value of `doudou_logins.holder` for an account, and its marks by their names.
type Identity = (String, BTreeMap<String, String>);

/// Returns the identity of a row of accounts.
type Holder = Arc<dyn Fn(&Fetched, usize) -> Option<Identity> + Send + Sync>;

/// An account with API keys: its primary key, and its identity for each `Sessions`.
type Owner = (Vec<Bound>, Vec<Identity>);

/// The maximum number of accounts in one statement.
const BATCH: usize = 256;

/// Returns the columns of each unique index that tells a row from an earlier one with its key.
fn witnesses(shape: &Shape) -> impl Iterator<Item = Vec<usize>> {
    shape.indexes().filter(|index| index.kind == IndexKind::Unique).filter_map(move |index| {
        let is_given =
            |at: &usize| !shape.columns()[*at].nullable && shape.columns()[*at].generated.is_none();
        let columns =
            Vec::from_iter(index.columns().filter_map(|it| shape.position(it)).filter(is_given));
        let has_key = shape.key().iter().all(|at| columns.contains(at));
        (columns.len() == index.parts.len() && !has_key).then_some(columns)
    })
}

fn qualified(shape: &Shape, name: &str) -> String {
    shape.table().namespace.as_ref().map_or_else(|| name.to_owned(), |it| format!("{it}.{name}"))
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

    fn holders(&self, shape: &Shape) -> Vec<Holder> {
        let is_own = |known: &&Registration| std::ptr::eq(known.shape, shape);
        self.read(|all| all.iter().filter(is_own).map(|known| Arc::clone(&known.holder)).collect())
    }

    /// Returns the identities of each row, one for each `Sessions`.
    fn identities(&self, shape: &Shape, found: &Fetched) -> Vec<Vec<Identity>> {
        let holders = self.holders(shape);
        let of_row = |row| holders.iter().filter_map(|holder| holder(found, row)).collect();
        (0..found.len()).map(of_row).collect()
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

    /// Whether an update may leave an account without any of its marks. If the table has no unique
    /// index, the only mark is that of the password, which may be in any text column.
    pub(super) fn changes_marks(&self, shape: &Shape, changes: &Changes) -> bool {
        self.has(shape) && {
            let unique = Vec::from_iter(witnesses(shape).flatten());
            let is_mark =
                |at| unique.contains(&at) || unique.is_empty() && shape.columns()[at].is_text();
            changes.0.iter().any(|(at, _)| is_mark(*at))
        }
    }

    /// Returns the accounts among `rows` that a write deletes or restores. `None` as `changes`
    /// removes the rows.
    pub(super) fn affected(&self, rows: &Rows, changes: Option<&Changes>) -> Option<Rows> {
        let shape = rows.shape;
        self.holders(shape).first()?;
        let Some(changes) = changes else { return Some(rows.clone()) };
        let (column, live) = shape.live()?;
        let restores = match changes.get(column)? {
            Change::To(value) => shape.is_live(value),
            Change::Now => false,
            Change::From(term) => !shape.markers().any(|it| it.mark == Mark::Key(term.column)),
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
        self.holders(upsert.shape).first()?;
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
        holder: impl Fn(&T) -> Option<Identity> + Send + Sync + 'static,
    ) -> Option<String> {
        let (shape, accounts) = (T::shape(), &self.0.shared.accounts);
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
        let accounts =
            self.0.shared.accounts.read(|all| Vec::from_iter(all.iter().map(|it| it.shape)));
        let shapes = T::shape().domain.0.iter().chain(&accounts);
        shapes.map(|shape| qualified(shape, shape.name())).collect()
    }

    /// Returns the columns and the values of each unique index that tells a row from an earlier one
    /// with its key. Databases hold digests of these texts, so they must never change.
    #[doc(hidden)]
    pub fn unique_values<T: Table>(row: &T) -> Vec<(String, String)> {
        let describe = |columns: Vec<usize>| {
            let names = columns.iter().map(|at| &*T::shape().columns()[*at].name);
            let values = columns.iter().map(|at| row.bind_column(*at).to_tagged());
            (Vec::from_iter(names).join(","), Vec::from_iter(values).join("\0"))
        };
        witnesses(T::shape()).map(describe).collect()
    }
}

impl Session<'_> {
    /// Returns the statement `start FROM doudou_logins WHERE holder IN (…)`.
    fn of_holders(&self, start: &str, holders: &[Bound]) -> Script {
        let table = self.builder.own_table(LOGINS);
        let marks = ", ?".repeat(holders.len() - 1);
        script(format!("{start} FROM {table} WHERE holder IN (?{marks})"), holders.to_vec())
    }

    /// Whether a read without a lock could take the snapshot of the caller's transaction too early.
    fn shares_snapshot(&self) -> bool {
        self.depth > 0 && !self.builder.can.sees_conflicts
    }

    /// Returns those of some holders that have a login of any kind, or an API key. Unlike a write, a
    /// plain read locks no gap of the index, in which concurrent logins would deadlock.
    ///
    /// A program may write accounts although it lacks the table or the privilege to read it.
    async fn with_logins(&mut self, holders: &[Bound], only_keys: bool) -> Result<Vec<String>> {
        let mut found = Vec::new();
        for some in holders.chunks(BATCH) {
            let mut query =
                Script { fetch: true, ..self.of_holders("SELECT DISTINCT holder", some) };
            query.text += if only_keys { " AND kind = 'api-key'" } else { "" };
            query.text += if self.shares_snapshot() { " FOR UPDATE" } else { "" };
            let connection = self.checkout.connection()?;
            let depth = connection.depth;
            connection.begin(None).await?;
            match connection.run_script(query).await {
                Ok(done) => {
                    connection.commit(depth).await?;
                    found.extend(done.rows.all::<String>()?);
                }
                Err(error @ (Error::Schema(_) | Error::Other(_))) => {
                    connection.recover(depth).await?;
                    warn_once(format!("cannot keep logins in step with their accounts: {error}"));
                }
                Err(error) => return Err(error),
            }
        }
        Ok(found)
    }

    /// Deletes the logins of some accounts. It may leave a transaction for [`Self::end`].
    pub(super) async fn end_logins(&mut self, accounts: Rows) -> Result<()> {
        let shape = accounts.shape;
        let found = self.select(&Select::new(accounts)).await?;
        self.delete_logins(shape, &holders(&self.shared.accounts.identities(shape, &found))).await
    }

    /// Deletes the logins of an earlier row that had the key of a new account.
    pub(super) async fn end_inherited_logins(
        &mut self,
        shape: &Shape,
        new: &Fetched,
    ) -> Result<()> {
        // They could belong to a living account of another table or shard.
        let may_be_foreign =
            self.shared.accounts.namesake(shape).is_some() || self.builder.key_omits_shard(shape);
        // With a lock, two transactions that each add an account and its session would deadlock.
        if may_be_foreign || self.shares_snapshot() {
            return Ok(());
        }
        let all = holders(&self.shared.accounts.identities(shape, new));
        if self.with_logins(&all, false).await?.is_empty() {
            return Ok(());
        }
        self.delete_logins(shape, &all).await
    }

    async fn delete_logins(&mut self, shape: &Shape, holders: &[Bound]) -> Result<()> {
        for some in holders.chunks(BATCH) {
            self.begin().await?;
            let mut script = self.of_holders("DELETE", some);
            self.spare_other_tenants(shape, &mut script);
            self.checkout.connection()?.run_script(script).await?;
        }
        Ok(())
    }

    /// Reads the current versions of some accounts.
    async fn current(&mut self, accounts: Rows) -> Result<Fetched> {
        // Rows can't be locked across shards.
        let can_lock = !self.builder.spans_shards(accounts.shape);
        let select = Select::new(accounts);
        self.select(&if can_lock { select.locked() } else { select }).await
    }

    /// Returns those of some accounts that have API keys. It begins a transaction for their update and
    /// [`Self::replace_marks`].
    pub(super) async fn key_owners(&mut self, accounts: &Rows) -> Result<Vec<Owner>> {
        let shape = accounts.shape;
        self.begin().await?;
        let found = self.current(accounts.clone()).await?;
        let all = self.shared.accounts.identities(shape, &found);
        let with_keys = HashSet::<_>::from_iter(self.with_logins(&holders(&all), true).await?);
        let mut owners = Vec::new();
        for (row, identities) in all.into_iter().enumerate() {
            if identities.iter().any(|(holder, _)| with_keys.contains(holder)) {
                let key = shape.key().iter().map(|at| found.rebind(row, *at, shape.field(*at)));
                owners.push((key.collect::<Result<_>>()?, identities));
            }
        }
        Ok(owners)
    }

    /// Gives the API keys of some accounts the marks that these have after an update.
    pub(super) async fn replace_marks(
        &mut self,
        shape: &'static Shape,
        owners: Vec<Owner>,
    ) -> Result<()> {
        let text = format!(
            "UPDATE {} SET detail = replace(detail, ?, ?) WHERE holder = ? AND kind = 'api-key'",
            self.builder.own_table(LOGINS)
        );
        for (key, before) in owners {
            let found = self.current(Rows::by(shape, shape.key(), key).with_deleted()).await?;
            // On shards, several rows may have the key.
            let [after] = &self.shared.accounts.identities(shape, &found)[..] else { continue };
            for ((holder, old), (_, new)) in before.iter().zip(after) {
                for (name, old) in old {
                    let Some(new) = new.get(name).filter(|new| *new != old) else { continue };
                    let arguments = [old, new, holder].map(Bound::from).into();
                    self.checkout.connection()?.run_script(script(text.clone(), arguments)).await?;
                }
            }
        }
        self.has_written = true;
        Ok(())
    }
}

fn holders(identities: &[Vec<Identity>]) -> Vec<Bound> {
    identities.iter().flatten().map(|(holder, _)| Bound::from(holder)).collect()
}

fn script(text: String, arguments: Vec<Bound>) -> Script {
    Script { text, arguments, fetch: false, is_pinned: false, settings: Settings::new() }
}
