//! The errors of the ORM.

/// A result whose error is an [`Error`] by default.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A boxed error of any type that is `Send` and `Sync`.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// A unique index. The module `unique` of each table has constants that `match` can use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Index {
    /// The name of the table, without its prefix.
    pub table: &'static str,
    /// The name of the index in the struct; `PRIMARY` for the primary key. It is the same on every
    /// database, whose catalogue may have another name.
    pub name: &'static str,
}

/// The failure of a database operation. The first four variants are caused by the data.
///
/// `Debug` prints the message, as `main` should show it.
///
/// The variants are the same on every database, so match them instead of the server's error number.
/// An error does not include the failing SQL, which the log target `doudou_db::statements` shows at
/// the level `debug`.
///
/// Connecting creates no tables. If a table is missing, check that the program calls `db.sync` or
/// `db.release`, and that the URL names the right database.
///
/// ```
/// # use doudou_db::*;
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<()> {
/// # let db = Db::connect("sqlite::memory:").await?;
/// let result = db.query::<i64>("SELECT NULL", ()).await;
/// assert!(matches!(result, Err(Error::Decode { .. })));
/// # Ok(()) }
/// ```
///
#[doc = include_str!("failures.md")]
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// No row has the given key, or matches the given filter.
    #[error("no row of `{table}` has this key or matches this filter")]
    #[non_exhaustive]
    NotFound {
        /// The name of the table, without its prefix.
        table: &'static str,
    },
    /// Another row has the same value in this unique index.
    #[error("duplicate value in the unique index `{}` of `{}`", .0.name, .0.table)]
    Duplicate(Index),
    /// The row refers to a missing row, or other rows still refer to it.
    ///
    /// Insert a parent before its children, and delete the children first. For a row without a
    /// parent, make the foreign key an `Option`, and store `None`, not 0.
    #[error("foreign key violation{}", constraint.as_ref().map_or_default(|name| format!(" in `{name}`")))]
    #[non_exhaustive]
    ForeignKey {
        /// The name of the violated constraint. On SQLite it is `None` for raw SQL and for
        /// a violation caused by a cascade.
        constraint: Option<String>,
        /// The field that refers to a missing row, if that is known.
        #[doc(hidden)]
        field: Option<&'static str>,
    },
    /// A value does not fit its column or a check, a list is too long, or a sort name, page or
    /// cursor is invalid.
    #[error("{message}")]
    #[non_exhaustive]
    Invalid {
        /// A description of the problem that names the column or argument.
        message: String,
        #[doc(hidden)]
        misfit: Option<Box<Misfit>>,
    },
    /// A row-level security policy forbids the new row, or it would belong to another tenant.
    #[error("{message}")]
    #[non_exhaustive]
    Denied {
        /// The message, which names the table.
        message: String,
    },
    /// A trigger or a stored routine failed with `RAISE` or `SIGNAL`.
    ///
    /// It aborts a transaction. A SQLSTATE that has a variant of its own yields that variant.
    #[error("{message}")]
    #[non_exhaustive]
    Raised {
        /// The SQLSTATE, such as `P0001` or `45000`. SQLite has none.
        code: Option<String>,
        /// The text that the trigger or routine gave.
        message: String,
    },
    /// A write has run, but its row cannot be returned. Repeating it may write twice.
    #[error("{0}")]
    Unreturned(String),
    /// The operation cannot be run as written, or not on this database.
    #[error("{0}")]
    Unsupported(String),
    /// A stored value cannot be converted to its Rust type.
    ///
    /// A nullable column needs an `Option`. In raw SQL, cast the column to the expected type.
    #[error("cannot read the column `{column}`: {reason}")]
    #[non_exhaustive]
    Decode {
        /// The column's name, or its position from 1 if the server sent no name.
        column: String,
        /// The failure of the conversion.
        reason: BoxError,
    },
    /// The tables differ from the structs. The message names the difference and the remedy.
    #[error("{0}")]
    Schema(String),
    /// A setting or the URL is missing or invalid.
    #[error("{0}")]
    Config(String),
    /// The database cannot be opened, or the connection was lost.
    ///
    /// A write or commit that may have taken effect is [`Error::Unconfirmed`] instead.
    #[error("{0}")]
    Connection(String),
    /// No connection became free in time.
    #[error(
        "no database connection became available in time; check the server, or raise DB_POOL_SIZE"
    )]
    PoolTimeout,
    /// The database does not accept writes.
    #[error("the database is read-only")]
    ReadOnly,
    /// The server rolled the transaction back to resolve a conflict with another one: a
    /// deadlock, or a write that its isolation level forbids.
    #[error("deadlock; `Transaction::retries` repeats the transaction")]
    Deadlock,
    /// Another transaction held a lock for too long.
    #[error(
        "timed out waiting for a lock of another transaction; keep transactions short, and pass a \
         transaction's `db` to the tasks that it waits for"
    )]
    LockTimeout,
    /// A statement ran longer than `DB_TIMEOUT_MS`, and was stopped. It has no effect, with the rare
    /// exceptions under "Statement timeout" above, such as a table without transactions.
    #[error("the statement took longer than DB_TIMEOUT_MS; make it faster, or raise that limit")]
    Timeout,
    /// A commit, or a write outside a transaction, lost its connection, or exceeded `DB_TIMEOUT_MS`
    /// and could not be stopped for certain. It may have taken effect, or do so later.
    #[error(
        "the database did not confirm a write before DB_TIMEOUT_MS or the connection ended, so its \
         outcome is unknown; it may be committed, so check that before you repeat it"
    )]
    Unconfirmed,
    /// A transaction's closure used an outer `Db` handle instead of the one it received.
    #[error("this handle is outside the open transaction; use the `db` that the closure receives")]
    Outside,
    /// The transaction has ended, or cannot continue after a failed or cancelled statement.
    #[error("the transaction has ended, or was aborted by a failed or cancelled statement")]
    Aborted,
    /// Any other error of the database or the driver, such as a syntax error in raw SQL. It aborts
    /// a transaction.
    #[error(transparent)]
    Other(BoxError),
}

/// The value of one column that an [`Error::Invalid`] is about.
#[doc(hidden)]
#[derive(Debug)]
pub struct Misfit {
    /// The name of the column's field, unless the caller of a service must not see it.
    pub field: Option<&'static str>,
    /// A clause such as "it is too long".
    pub reason: String,
}

impl std::fmt::Debug for Error {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Display::fmt(self, f)
    }
}

impl Error {
    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::Invalid { message: message.into(), misfit: None }
    }

    /// Returns [`Self::Invalid`] with a [`Misfit`].
    pub(crate) fn misfit(message: String, field: Option<&'static str>, reason: &str) -> Self {
        Self::Invalid { message, misfit: Some(Box::new(Misfit { field, reason: reason.into() })) }
    }

    pub(crate) fn foreign_key(constraint: Option<String>) -> Self {
        Self::ForeignKey { constraint, field: None }
    }

    /// Converts the failure to read the result of a write that is not undone.
    pub(crate) fn after_write(self) -> Self {
        Self::Unreturned(format!("the write has taken effect, but its result is lost: {self}"))
    }
}

/// Returns [`Error::Invalid`], for doudou-jobs.
pub fn invalid(message: String) -> Error {
    Error::invalid(message)
}
