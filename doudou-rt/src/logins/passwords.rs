//! Verifies the passwords in a column of the service's own table.

use std::fmt;
use std::sync::Arc;

use argon2::Params;
use doudou_jobs::Store;

use super::hashing::{Hasher, MOST_MEMORY, Stored, Verifier, enter, stamp};
use super::throttle::{self, Client, Throttle};
use crate::config::notice;
use crate::db::{self, Assign, Column, Condition, Db, Field, IntoQuery as _, Read};
use crate::idempotency::lasting::Lasting;
use crate::login_table::{Table, digest};
use crate::service::csrf::Trusted;
use crate::{ConfigError, Context, Error, Problem, Result, Settings};

/// Maximum length of a new password, in characters.
const LONGEST: usize = 1024;

/// The lowest product of KiB and passes among OWASP's recommendations.
const LEAST_WORK: u64 = 7168 * 5;

#[derive(Settings)]
struct PasswordSettings {
    /// Memory of one hash, in KiB.
    #[default("19456")]
    login_hash_kib: u32,
    /// Number of passes over that memory.
    #[default("2")]
    login_hash_passes: u32,
    /// Maximum number of hashes that are computed at the same time.
    #[default("2")]
    login_hash_threads: u16,
    /// Minimum number of characters in a new password.
    #[default("8")]
    login_min_length: usize,
    /// Other origins whose pages may send requests with the cookies.
    session_origins: Vec<String>,
}

impl PasswordSettings {
    /// Returns the parameters of Argon2, or `None` if a `LOGIN_HASH_*` variable is out of range.
    fn hash_params(&self) -> Option<Params> {
        if self.login_hash_kib > MOST_MEMORY || self.login_hash_threads == 0 {
            return None;
        }
        Params::new(self.login_hash_kib, self.login_hash_passes, 1, None).ok()
    }
}

/// Hashes passwords with Argon2id, and verifies them against a column of the table `T`.
///
/// `V` is the type of the column: `String`, or `Option<String>`. Clones are cheap and share their
/// threads and memory, so create one and clone it.
///
/// ```
/// # use doudou_rt::{Context, Result, db::{Column, Db, Keyed}, logins::Passwords};
/// # async fn f<Account: Keyed>(db: Db, call: Context, [NAME, HASH]: [Column<Account, String>; 2]) -> Result<()> {
/// let passwords = Passwords::from_env(&db, HASH)?;
/// let hash = passwords.hash("correct-horse").await?; // for the row of a new account
/// let account: Account = passwords.verify(&call, NAME.eq("ada"), "correct-horse").await?;
/// # Ok(()) }
/// ```
///
/// # Brute-force protection
///
/// `verify` limits the rate of failed logins, instead of locking the account. It counts failures in
/// the database, so the limits apply across all instances and survive restarts. An attempt over a
/// limit gets a 429 with `Retry-After`, and the server doesn't hash its password.
///
/// | Failed logins are counted | Allowed without delay | Then one attempt per | The limit doesn't apply to |
/// |---|---|---|---|
/// | per account and IP address | 5 | 2 minutes | |
/// | per IP address, over all accounts | 100 | 5 seconds | a known address |
/// | per network, over all accounts | 500 | second | a known address |
/// | per account, over all addresses | 20 | minute | a known address, and each network's reserved attempt |
///
/// - A *known address* is one from which the same account has logged in successfully within the
///   last 90 days.
/// - While an account is over its limit, every network still has one *reserved attempt* for it. If
///   that attempt fails, the network gets its next one after 15 minutes. So an attacker can't lock
///   the owner out: the correct password still works from any network that the attacker isn't
///   using.
/// - For IPv6, an "address" is a /64 prefix and a "network" is a /48. For IPv4, both mean the
///   single address.
/// - Login requests from a web page of another origin that `SESSION_ORIGINS` doesn't list are
///   counted separately, as if they came from another address. So a malicious page in the owner's
///   browser can't use up the owner's attempts.
/// - Changing the password resets the account's failure counts and known addresses.
/// - Attempts whose passwords are already being hashed aren't stopped. A limit can therefore be
///   exceeded by at most one attempt per hashing thread.
/// - On a database server, a method with `#[idempotency_key]` counts failures on one connection
///   outside the pool. If the server doesn't grant that within two seconds, a failure counts only
///   when its method ends. A limit can then be exceeded by one attempt per connection of the pool.
///
/// Each failed login is logged at level info, with the IP address and a digest that identifies the
/// account.
///
/// # Limits
///
/// Apart from the last of these limits, neither the timing nor the errors of `verify` reveal
/// whether an account exists.
///
/// - **Shared IP addresses.** An attacker who has the same IP address as the account's owner can
///   keep the owner's logins rate-limited. That happens behind a shared NAT, or behind a proxy that
///   `GDD_TRUSTED_PROXIES` doesn't list.
/// - **Unicode.** Passwords are compared byte by byte, without Unicode normalization.
/// - **User enumeration.** If the column's collation ignores case or accents, `Ada` and `ada` share
///   one failure count when that account exists, and have separate counts when it doesn't. An
///   attacker can use this to learn whether a name exists. The timing also differs for an account
///   whose hash has outdated parameters.
#[non_exhaustive]
#[doc(alias("argon2", "password hashing", "brute-force protection"))]
pub struct Passwords<T, V = String> {
    db: Db,
    column: Column<T, V>,
    hasher: Arc<Hasher>,
    shortest: usize,
    origins: Arc<[String]>,
    legacy: Option<Verifier>,
}

impl<T: db::Table, V> Passwords<T, V>
where
    V: Field<Plain = String> + Read + Into<Option<String>> + Send + 'static,
    String: Assign<V>,
{
    /// Reads the `LOGIN_*` variables, which all have defaults. `column` holds the hashes.
    ///
    /// | Variable | Default | Meaning |
    /// |---|---|---|
    /// | `LOGIN_HASH_KIB` | `19456` | Memory for one Argon2id hash, in KiB. The value `8` makes tests fast, and logs a warning because it is too low for production. |
    /// | `LOGIN_HASH_PASSES` | `2` | Number of Argon2id iterations over that memory. |
    /// | `LOGIN_HASH_THREADS` | `2` | Maximum number of passwords that are hashed at the same time, which bounds their memory. Each thread keeps its `LOGIN_HASH_KIB` of memory allocated between hashes. |
    /// | `LOGIN_MIN_LENGTH` | `8` | Minimum length of a new password, in characters. The maximum is always 1,024. |
    ///
    /// # Errors
    ///
    /// Reports the invalid variables.
    pub fn from_env(db: &Db, column: Column<T, V>) -> Result<Self, ConfigError> {
        Self::new(db, column, &PasswordSettings::from_env()?)
    }

    /// Like [`from_env`](Self::from_env), but reads only the given variables.
    ///
    /// # Errors
    ///
    /// Reports the invalid variables.
    pub fn from_values<'a>(
        db: &Db,
        column: Column<T, V>,
        values: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, ConfigError> {
        Self::new(db, column, &PasswordSettings::from_values(values)?)
    }

    fn new(
        db: &Db,
        column: Column<T, V>,
        settings: &PasswordSettings,
    ) -> Result<Self, ConfigError> {
        let Some(params) = settings.hash_params() else {
            let mistake = format!(
                "LOGIN_HASH_KIB must be from 8 to {MOST_MEMORY}, and LOGIN_HASH_PASSES and \
                 LOGIN_HASH_THREADS at least 1"
            );
            return Err(ConfigError::Settings { mistakes: vec![mistake] });
        };
        let work = u64::from(settings.login_hash_kib) * u64::from(settings.login_hash_passes);
        if work < LEAST_WORK {
            notice(format_args!("LOGIN_HASH_KIB and LOGIN_HASH_PASSES are too low for production"));
        }
        let hasher = Hasher::new(params, settings.login_hash_threads.into());
        Ok(Self {
            db: db.pool(),
            column,
            hasher,
            shortest: settings.login_min_length,
            origins: settings.session_origins[..].into(),
            legacy: None,
        })
    }

    /// Accepts imported hashes, such as bcrypt's. `verify` gets the password and a stored value that
    /// is neither empty nor Argon2. If it returns `true`, the login replaces that value with Argon2.
    ///
    /// `verify` runs on the hashing threads, so it may block.
    ///
    /// - The replacement counts as a password change, so it ends the account's earlier sessions and
    ///   single-use tokens.
    /// - If the password has 72 bytes or more, its bcrypt hash is not replaced. bcrypt checks only
    ///   the first 72 bytes, so a typo after them would otherwise become part of the stored
    ///   password.
    ///
    /// This example uses the crate `bcrypt`:
    ///
    /// ```
    /// # use doudou_rt::{Result, db::{Column, Db, Keyed}, logins::Passwords};
    /// # mod bcrypt { pub fn verify(_: &str, _: &str) -> Result<bool, ()> { Err(()) } }
    /// # fn f<Account: Keyed>(db: Db, HASH: Column<Account, String>) -> Result<()> {
    /// let passwords = Passwords::from_env(&db, HASH)?
    ///     .with_legacy_verifier(|password, hash| bcrypt::verify(password, hash).unwrap_or(false));
    /// # Ok(()) }
    /// ```
    ///
    /// An Argon2 hash has about 100 characters, so widen a `char(60)` column first.
    #[must_use]
    pub fn with_legacy_verifier(
        self,
        verify: impl Fn(&str, &str) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { legacy: Some(Arc::new(verify)), ..self }
    }

    /// Returns the value to store for a new password: a PHC string of about 100 characters.
    ///
    /// # Errors
    ///
    /// 422 `InvalidPassword` for fewer characters than `LOGIN_MIN_LENGTH`, or more than 1,024. 503
    /// if no thread becomes free within 30 seconds.
    pub async fn hash(&self, password: &str) -> Result<String> {
        if !(self.shortest..=LONGEST).contains(&password.chars().count()) {
            let detail = format!("a password needs {} to {LONGEST} characters", self.shortest);
            return Err(Problem::new(422).with_code("InvalidPassword").with_detail(detail).into());
        }
        let _turn = enter(&self.hasher.new_passwords).await?;
        self.hasher.hash(password).await
    }

    /// Returns the row that `account` selects, if the password matches its hash. A hash that was
    /// made with other parameters than the current ones is replaced.
    ///
    /// It accepts hashes of every Argon2 variant that need up to 1 GiB of memory. An account whose
    /// hash is empty can't log in with any password, and needs a password reset.
    ///
    /// An unknown account costs one hash with the current parameters, and has the same limits and
    /// errors as a wrong password. An outdated hash takes as long as its own parameters require.
    ///
    /// Inside `Db::transaction`, this method fails with `db::Error::Outside`. It works in a method
    /// with `#[idempotency_key]`, where a failed attempt counts although the method is rolled back.
    ///
    /// # Errors
    ///
    /// 401 `WrongPassword`. 429 `TooManyAttempts` after too many failures. 503 if no thread becomes
    /// free within 30 seconds. 500 if `account` selects several rows.
    pub async fn verify<P>(
        &self,
        context: &Context<P>,
        account: Condition<T>,
        password: &str,
    ) -> Result<T> {
        // A long text must not wait in the queue. A character has up to four bytes.
        if password.len() > 4 * LONGEST {
            return Err(wrong_password());
        }
        let trusted = Trusted { origins: &self.origins, list: "SESSION_ORIGINS" };
        let is_foreign = trusted.check(context.uri(), context.headers(), context.cors).is_err();
        let client = Client { ip: throttle::address(context), is_foreign };
        let db = self.db.checked_later();

        // If a concurrent write wins against this call's update of the hash, a transaction sees the
        // winner only with a locking read.
        let mut must_lock = false;
        let read = |rows: Condition<T>, must_lock| {
            if must_lock { rows.into_query().latest() } else { rows.into_query() }
        };
        // The second round is for a hash that a concurrent login or reset has replaced.
        for _ in 0..2 {
            let mut hashes =
                db.list(read(account.clone(), must_lock).limit(2).select(self.column)).await?;
            if hashes.len() > 1 {
                let mistake = "the condition of `Passwords::verify` matches several accounts; add the tenant to it, or use a unique column";
                return Err(db::Error::Unsupported(mistake.to_owned()).into());
            }
            // An unknown account gets an empty hash, like an account without a password.
            let mut hash = hashes.pop().and_then(Into::<Option<String>>::into).unwrap_or_default();

            let with_hash = |hash: &str| account.clone().and(self.column.eq(hash));
            if let Some(new_hash) = self.compare(&account, &hash, password, client).await? {
                db.update_where(with_hash(&hash), self.column.set(new_hash.clone())).await?;
                hash = new_hash;
                must_lock = Lasting::of(&self.db).is_some();
            }
            if let Some(row) = db.find(read(with_hash(&hash), must_lock)).await? {
                return Ok(row);
            }
        }
        Err(wrong_password())
    }

    /// Returns a connection outside the pool, for a method that runs in a transaction. On it, a
    /// failure counts at once for all other attempts, and outlasts a rollback.
    ///
    /// Returns `None` if the server grants no further connection, or if that transaction blocks all
    /// other writers. The failure is then one of the method's lasting writes.
    async fn side_connection(&self) -> Option<Db> {
        if Store::of(&self.db).has_one_writer() {
            return None;
        }
        self.db.side_connection().await
    }

    /// Fails unless the password is right. Returns a new hash if the stored one is outdated.
    async fn compare(
        &self,
        account: &Condition<T>,
        hash: &str,
        password: &str,
        client: Client,
    ) -> Result<Option<String>> {
        let stored = Stored::parse(hash);
        let is_imported = stored.is_none() && !hash.is_empty();
        let legacy = if is_imported { self.legacy.clone() } else { None };
        // The salt identifies an account however its name is spelled, and a reset clears the limits.
        let identity = if stored.is_some() || legacy.is_some() {
            digest(&[&stamp(hash)])
        } else {
            digest(&[&account.to_sql(self.db.backend())?.identity()])
        };

        let mut lasting = Lasting::of(&self.db);
        // A login keeps its turn until it has written, for which it needs a connection of the pool.
        // So a method that holds one in its transaction must not queue behind logins.
        let queue =
            if lasting.is_some() { &self.hasher.new_passwords } else { &self.hasher.logins };
        let mut db = self.db.clone();
        if lasting.is_some()
            && let Some(side) = self.side_connection().await
        {
            db = side;
            lasting = None;
        }

        let throttle = Throttle::new(Table(db), &identity, client);
        throttle.check().await?;
        let turn = enter(queue).await?;
        // The attempts that were ahead in the queue may have used up a limit.
        let allowed = throttle.check().await?;
        if stored.is_none() && legacy.is_none() && hash.starts_with('$') {
            tracing::warn!(
                "an account can't log in, because its hash isn't Argon2; see `with_legacy_verifier`"
            );
        }

        let hasher = self.hasher.clone();
        let password = password.to_owned();
        let hash = hash.to_owned();
        // In a task of its own, so that a caller can't avoid the count by disconnecting.
        let attempt = tokio::spawn(async move {
            let _turn = turn;
            let mut upgraded = None;
            let is_right = match legacy {
                Some(verifier) => {
                    // A wrong password must not cost less than an unknown account.
                    let new_hash = hasher.hash(&password).await?;
                    // bcrypt reads 72 bytes, so a typo after those would become the password.
                    let is_bcrypt = hash.starts_with("$2");
                    if !is_bcrypt || password.len() < 72 {
                        upgraded = Some(new_hash);
                    }
                    hasher.verify_with(verifier, password.clone(), hash).await?
                }
                None => hasher.matches(&password, stored.as_ref()).await?,
            };
            throttle.record(is_right, allowed, lasting.as_deref()).await?;
            if !is_right {
                return Err(wrong_password());
            }
            if let Some(stored) = stored
                && !hasher.is_current(&stored)
            {
                // The salt stays, because sessions and limits are bound to it.
                return hasher.hash_with(&password, stored.salt).await.map(Some);
            }
            Ok(upgraded)
        });
        attempt.await?
    }
}

fn wrong_password() -> Error {
    Problem::new(401).with_code("WrongPassword").with_detail("wrong name or password").into()
}

impl<T, V> Clone for Passwords<T, V> {
    fn clone(&self) -> Self {
        Self {
            db: self.db.clone(),
            hasher: self.hasher.clone(),
            origins: self.origins.clone(),
            legacy: self.legacy.clone(),
            ..*self
        }
    }
}

impl<T, V> fmt::Debug for Passwords<T, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Passwords").finish_non_exhaustive()
    }
}
