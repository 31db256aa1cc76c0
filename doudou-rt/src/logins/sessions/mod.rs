//! Sessions with rotating refresh tokens (RFC 9700, section 4.14.2).
//!
//! A refresh token has two random parts. The first never changes, and identifies the session. The
//! second changes with each renewal, and the session's row stores its digest. So the reuse of any
//! earlier token is detected, without a row for each token.
//!
//! Each second part is derived from the previous one and a random salt, which is stored for the grace
//! period. So a repeated renewal gets the same refresh token, in whichever order the responses arrive.
//!
//! Tokens are opaque, and bound to the salt of the password. So a logout or a new password takes
//! effect at once on all instances.

mod confinement;
mod orphans;
mod owners;
mod tenants;

use std::fmt;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::num::NonZeroU64;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, SystemTime};

use doudou_db::__private::warn_once;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(super) use self::confinement::no_account;
use super::hashing::stamp;
use super::{api_keys, single_use};
use crate::config::origin;
use crate::config::process::USES_SESSIONS;
use crate::db::{self, Db, Keyed};
use crate::idempotency::lasting::Lasting;
use crate::login_table::{New, Row, Table, digest, new_secret};
use crate::service::admission::Admission;
use crate::service::auth::check_scopes;
use crate::{
    Authenticate, Caller, ConfigError, Credentials, Error, KeyPlace, Problem, Result, Route,
    Scheme, Settings,
};

const SESSION: &str = "session";
const ACCESS: &str = "access";
const GRACE: &str = "grace";

#[derive(Settings)]
pub(super) struct SessionSettings {
    /// Time for which an access token is valid.
    #[default("15m")]
    session_access_lifetime: Duration,
    /// Time without a renewal after which a session ends.
    #[default("168h")]
    session_idle_timeout: Duration,
    /// Time after the login at which a session ends.
    #[default("720h")]
    session_lifetime: Duration,
    /// Time after a renewal for which the previous refresh token still works.
    #[default("30s")]
    session_refresh_grace: Duration,
    /// Other origins whose pages may send requests with the cookies.
    pub(super) session_origins: Vec<String>,
}

impl SessionSettings {
    /// Reports all invalid variables.
    fn validate(&self) -> Result<(), ConfigError> {
        let mut mistakes = Vec::new();
        for (name, time) in [
            ("SESSION_ACCESS_LIFETIME", self.session_access_lifetime),
            ("SESSION_IDLE_TIMEOUT", self.session_idle_timeout),
            ("SESSION_LIFETIME", self.session_lifetime),
        ] {
            if time.as_secs() == 0 {
                mistakes.push(format!("{name} must be at least 1s"));
            }
        }
        // Clients renew only after their access token has expired.
        if self.session_idle_timeout <= self.session_access_lifetime {
            mistakes.push("SESSION_IDLE_TIMEOUT must exceed SESSION_ACCESS_LIFETIME".to_owned());
        }
        if self.session_origins.iter().any(|text| origin::canonical(text).is_none()) {
            mistakes.push("SESSION_ORIGINS must be origins such as https://app.example.com".into());
        }
        if mistakes.is_empty() { Ok(()) } else { Err(ConfigError::Settings { mistakes }) }
    }
}

/// The sessions, single-use tokens and API keys of the accounts in the table `T`.
///
/// It implements [`Authenticate`]. The principal is the account's row, which is read for each
/// request. So a logout, a deleted account and a changed role take effect at once, on all instances.
///
/// If `T` has tenants, create it with `db.all_tenants()`. With the handle of one tenant, as after
/// [`within`](Self::within), the accounts of all other tenants count as missing.
///
/// Clones are cheap. Each method fails if the database does.
///
/// ```
/// # use doudou_rt::{Context, Result, db::Keyed, logins::Sessions};
/// # async fn f<T: Keyed<Key = u64> + Sync>(sessions: Sessions<T>, call: Context, account: T) -> Result<()> {
/// let set_cookie = sessions.start_in_browser(&call, &account).await?;
/// let for_an_app = sessions.start(&account).await?.access_token;
/// sessions.end_all(7).await?; // logs the account with this key out everywhere
/// # Ok(()) }
/// ```
///
#[doc = include_str!("sessions.md")]
#[non_exhaustive]
#[doc(alias("cookie", "CSRF", "refresh token"))]
pub struct Sessions<T: Keyed> {
    pub(super) table: Table,
    pub(super) settings: Arc<SessionSettings>,
    name: Arc<str>,
    identify: Identify<T>,
    has_role: fn(&T, &str) -> bool,
    check: Arc<Check<T>>,
}

type Check<T> = dyn Fn(&T) -> Result<()> + Send + Sync;

type Identify<T> = fn(&T) -> (<T as Keyed>::Key, &str);

/// The tokens of a session. `Debug` omits them.
#[derive(Clone)]
#[non_exhaustive]
pub struct Tokens {
    /// The bearer token for requests.
    pub access_token: String,
    /// The token for one call of [`Sessions::renew`].
    pub refresh_token: String,
    /// Time for which the access token is valid.
    pub expires_in: Duration,
    /// Time for which the refresh token is valid.
    pub refresh_expires_in: Duration,
}

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send>> Sessions<T> {
    /// Reads the `SESSION_*` variables, which all have defaults.
    ///
    /// `name` keeps the tokens of different services in one database apart. Each table of
    /// accounts needs its own. Changing it invalidates all tokens and keys.
    ///
    /// `identify` returns the primary key and the password hash of an account. For an account
    /// without a password, it returns `""` as the hash. A password change ends all sessions of the
    /// account, including one whose login ran concurrently with the change.
    ///
    /// | Variable | Default | Meaning |
    /// |---|---|---|
    /// | `SESSION_ACCESS_LIFETIME` | `15m` | Time after which an access token expires. |
    /// | `SESSION_IDLE_TIMEOUT` | 7 days | A session expires if it isn't refreshed for this long. |
    /// | `SESSION_LIFETIME` | 30 days | A session expires this long after the login, even if it is refreshed regularly. |
    /// | `SESSION_REFRESH_GRACE` | `30s` | Time after a refresh during which the previous refresh token is still accepted. `0s` turns this grace period off. |
    /// | `SESSION_ORIGINS` | none | Other origins whose pages may send requests with the session cookies, separated by commas. Those that `GDD_CORS_ORIGINS` admits with `GDD_CORS_CREDENTIALS` may do so too. |
    ///
    /// # Errors
    ///
    /// Reports all invalid variables. Fails if the `Sessions` of another table on this pool has the
    /// same name.
    pub fn from_env(db: &Db, name: &str, identify: Identify<T>) -> Result<Self, ConfigError> {
        Self::new(db, name, identify, SessionSettings::from_env()?)
    }

    /// Like [`from_env`](Self::from_env), but reads only the given variables.
    ///
    /// # Errors
    ///
    /// Reports all invalid variables. Fails if the `Sessions` of another table on this pool has the
    /// same name.
    pub fn from_values<'a>(
        db: &Db,
        name: &str,
        identify: Identify<T>,
        values: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, ConfigError> {
        Self::new(db, name, identify, SessionSettings::from_values(values)?)
    }

    fn new(
        db: &Db,
        name: &str,
        identify: Identify<T>,
        settings: SessionSettings,
    ) -> Result<Self, ConfigError> {
        settings.validate()?;

        let own_name = name.to_owned();
        let table_with_same_name = db.register_accounts(name, move |account: &T| {
            // This must be the digest that `holder` returns for the account.
            let key = serde_json::to_string(&identify(account).0).ok()?;
            Some(digest(&[&own_name, &key]))
        });
        if let Some(other) = table_with_same_name {
            let own = &Db::table_names::<T>()[0];
            let mistake = format!(
                "the `Sessions` of `{other}` and `{own}` are both named `{name}`, so a logout or a \
                 deletion in one table would hit the same id in the other; give one of them another \
                 name, which ends its sessions and API keys"
            );
            return Err(ConfigError::Settings { mistakes: vec![mistake] });
        }
        if T::HAS_TENANT && !db.has_all_tenants() && db.tenant_id().is_none() {
            warn_once(format!(
                "the `Sessions` named `{name}` can't read the accounts of `{}`, because that table \
                 has tenants; create it with `db.all_tenants()`",
                Db::table_names::<T>()[0]
            ));
        }

        USES_SESSIONS.store(true, Ordering::Relaxed);
        let table = Table(db.clone());
        let sessions = Self {
            table,
            settings: settings.into(),
            name: name.into(),
            identify,
            has_role: |_, _| false,
            check: Arc::new(|_| Ok(())),
        };
        sessions.warn_of_orphans();
        Ok(sessions)
    }

    /// Sets the function that checks whether an account has a role, for `#[roles]`. By default, no
    /// account has a role. If your own `Authenticate` wraps the sessions, its `has_role` decides
    /// instead.
    ///
    /// For a role hierarchy, let the function also return `true` for the roles that a higher role
    /// includes. The function can't run queries. For dynamic permissions in other tables, load them
    /// in a hook of `Authenticate::and_then`, and check them in the method.
    #[must_use]
    pub fn with_roles(self, has_role: fn(&T, &str) -> bool) -> Self {
        Self { has_role, ..self }
    }

    /// Sets the function that refuses an account, such as a disabled one, with its error.
    ///
    /// It runs for each request, and in [`start`](Self::start), [`renew`](Self::renew),
    /// [`single_use`](Self::single_use), [`redeem`](Self::redeem) and
    /// [`create_key`](Self::create_key). A refusal ends no session, and uses up no token.
    ///
    /// ```
    /// # use doudou_rt::{Error, db::Keyed, logins::Sessions};
    /// # trait Row { fn is_disabled(&self) -> bool; }
    /// # fn f<Account: Keyed<Key = u64> + Row>(sessions: Sessions<Account>) {
    /// let sessions = sessions.with_check(|account| {
    ///     if account.is_disabled() {
    ///         return Err(Error::forbidden("the account is disabled"));
    ///     }
    ///     Ok(())
    /// });
    /// # }
    /// ```
    #[must_use]
    pub fn with_check(self, check: impl Fn(&T) -> Result<()> + Send + Sync + 'static) -> Self {
        Self { check: Arc::new(check), ..self }
    }

    pub(super) fn check(&self, account: &T) -> Result<()> {
        (self.check)(account)
    }

    /// Returns a clone that runs its statements in a transaction. Don't call [`renew`](Self::renew)
    /// on it: `renew` ends a session whose token was stolen, and a rollback would undo that.
    ///
    /// If `transaction` is the handle of one tenant, the clone reaches only that tenant's accounts.
    /// With a plain handle, it keeps its own tenant, or stays one for all tenants.
    #[must_use]
    pub fn within(&self, transaction: &Db) -> Self {
        let has_own_reach = transaction.tenant_id().is_some() || transaction.has_all_tenants();
        let db = if has_own_reach {
            transaction.clone()
        } else if let Some(tenant) = self.own_tenant() {
            transaction.all_tenants().narrowed::<T>(tenant).unwrap_or_else(|| transaction.clone())
        } else if self.table.0.has_all_tenants() {
            (*transaction.all_tenants()).clone()
        } else {
            transaction.clone()
        };
        Self { table: Table(db), ..self.clone() }
    }

    /// Starts a session for the row that [`Passwords::verify`](super::Passwords::verify) has
    /// returned. It checks no password itself.
    ///
    /// # Errors
    ///
    /// 404 on a tenant's handle, for an account of another tenant.
    pub async fn start(&self, account: &T) -> Result<Tokens> {
        let key = serde_json::to_string(&(self.identify)(account).0)?;
        let tenant = Db::tenant_of(account);
        let stamp = &self.stamp(account);
        if self.is_foreign_row(tenant.as_deref(), &key).await? {
            return Err(no_account());
        }
        self.check(account)?;

        let secret = new_secret()?;
        let lifetime = self.lifetime(Duration::ZERO);
        let detail = &digest(&[&secret, stamp]);
        let new = New { kind: SESSION, account: &key, detail, lifetime, ..New::default() };
        let session = self.issue(new, tenant.as_deref()).await?;
        self.tokens(&session, &secret, &key, tenant.as_deref(), stamp, lifetime).await
    }

    /// Exchanges a refresh token for new tokens.
    ///
    /// A repeated call within `SESSION_REFRESH_GRACE` returns the same new refresh token, unless
    /// that token has already been used. Any other reuse of a refresh token ends the session,
    /// because it shows that the token was stolen.
    ///
    /// # Errors
    ///
    /// 401 `InvalidToken` if the session has ended, or its account is gone.
    pub async fn renew(&self, refresh_token: &str) -> Result<Tokens> {
        let (session, old_secret) = refresh_token.split_once('.').ok_or_else(invalid)?;
        let row = self.find(SESSION, session).await?;
        let account = self.account(SESSION, &row).await?;
        let stamp = self.stamp(&account);
        let tenant = Db::tenant_of(&account);
        let lifetime = self.lifetime(row.age);
        if lifetime.is_zero() || !self.owns_token(&account, session) {
            return Err(invalid());
        }
        self.check(&account)?;

        // The rotation comes last, so that the old token survives a failure of the database.
        let salt = new_secret()?;
        let next_secret = digest(&[old_secret, &salt]);
        let tokens = self
            .tokens(session, &next_secret, &row.account, tenant.as_deref(), &stamp, lifetime)
            .await?;
        let old_detail = digest(&[old_secret, &stamp]);
        let next_detail = digest(&[&next_secret, &stamp]);
        let grace = New {
            id: &self.id(GRACE, &next_detail),
            kind: GRACE,
            parent: &row.id,
            detail: &salt,
            lifetime: self.settings.session_refresh_grace,
            ..New::default()
        };
        if !grace.lifetime.is_zero() {
            self.table.insert(grace).await?;
        }
        if self.table.swap(&row.id, &old_detail, &next_detail, lifetime).await? {
            return Ok(tokens);
        }

        // The token isn't the current one. If it is the previous one and the grace period lasts,
        // the stored salt derives the current token from it again.
        let current_detail = self.find(SESSION, session).await?.detail;
        if let Some(grace) = self.table.find(&self.id(GRACE, &current_detail)).await? {
            let successor = digest(&[old_secret, &grace.detail]);
            if digest(&[&successor, &stamp]) == current_detail {
                return Ok(Tokens { refresh_token: format!("{session}.{successor}"), ..tokens });
            }
        }

        if self.table.delete(&row.id).await? {
            // In a method with `#[idempotency_key]`, the error will roll this deletion back.
            if let Some(lasting) = Lasting::of(&self.table.0) {
                let id = row.id;
                lasting.add(move |db| async move { Table(db).delete(&id).await.map(drop) });
            }
            tracing::warn!(
                account = row.account,
                "ended a session whose refresh token was reused, or whose password has changed"
            );
        }
        Err(invalid())
    }

    /// Ends the session of a refresh token or a valid access token. An unknown token is no error.
    pub async fn end(&self, token: &str) -> Result<()> {
        let Some(id) = self.session_of(token).await? else { return Ok(()) };
        // A tenant's handle must not end the sessions of other tenants.
        if self.own_tenant().is_some() {
            let Some(session) = self.table.find(&id).await? else { return Ok(()) };
            let reachable = self.reachable(SESSION, &session.account).await?;
            if reachable.iter().all(|row| row.id != id) {
                return Ok(());
            }
        }
        self.table.delete(&id).await?;
        Ok(())
    }

    /// Returns the id of the session of a refresh token or a valid access token.
    pub(super) async fn session_of(&self, token: &str) -> Result<Option<String>> {
        if let Some((session, _)) = token.split_once('.') {
            return Ok(Some(self.id(SESSION, session)));
        }
        Ok(self.table.find(&self.id(ACCESS, token)).await?.map(|row| row.parent))
    }

    /// Ends all sessions of an account, and invalidates its single-use tokens. Its API keys stay
    /// valid. A missing account is no error.
    pub async fn end_all(&self, account: T::Key) -> Result<()> {
        let account = serde_json::to_string(&account)?;
        for kind in [SESSION, single_use::KIND] {
            for row in self.reachable(kind, &account).await? {
                self.table.delete(&row.id).await?;
            }
        }
        Ok(())
    }

    /// Returns a digest that changes with the account's password. Tokens are bound to it.
    pub(super) fn stamp(&self, account: &T) -> String {
        digest(&[&stamp(self.password_hash(account))])
    }

    /// Returns the account's password hash, which is empty if it has no password.
    fn password_hash<'a>(&self, account: &'a T) -> &'a str {
        let (_key, hash) = (self.identify)(account);
        hash
    }

    /// Returns the time that a session of this age has until its next renewal.
    fn lifetime(&self, age: Duration) -> Duration {
        self.settings.session_lifetime.saturating_sub(age).min(self.settings.session_idle_timeout)
    }

    /// Issues an access token for a session, and returns it with the refresh token for `secret`.
    async fn tokens(
        &self,
        session: &str,
        secret: &str,
        account: &str,
        tenant: Option<&str>,
        stamp: &str,
        refresh_expires_in: Duration,
    ) -> Result<Tokens> {
        let lifetime = self.settings.session_access_lifetime.min(refresh_expires_in);
        let parent = &self.id(SESSION, session);
        let new = New { kind: ACCESS, parent, account, detail: stamp, lifetime, ..New::default() };
        let access_token = self.issue(new, tenant).await?;
        let refresh_token = format!("{session}.{secret}");
        Ok(Tokens { access_token, refresh_token, expires_in: lifetime, refresh_expires_in })
    }

    /// Returns the id of a token's row. The kind is part of the digest, so that a token of one kind
    /// finds no row of another.
    pub(super) fn id(&self, kind: &str, token: &str) -> String {
        digest(&["token", &self.name, kind, token])
    }

    /// Inserts the row of a new token, and returns the token.
    pub(super) async fn issue(&self, new: New<'_>, tenant: Option<&str>) -> Result<String> {
        let token = if new.kind == api_keys::KIND { new_secret()? } else { Self::new_token()? };
        let id = &self.id(new.kind, &token);
        self.table.insert(New { id, holder: &self.holder(new.account), ..new }).await?;
        if let Some(tenant) = tenant
            && self.is_sharded()
        {
            let lifetime = self.max_lifetime(new.kind, new.lifetime);
            Box::pin(self.note(id, new.account, tenant, lifetime)).await?;
        }
        Ok(token)
    }

    /// Returns the longest time for which a row can live, with all renewals.
    fn max_lifetime(&self, kind: &str, remaining: Duration) -> Duration {
        if kind == SESSION { self.settings.session_lifetime } else { remaining }
    }

    /// Returns the digest by which the rows of an account are found. `account` is its key as JSON.
    fn holder(&self, account: &str) -> String {
        digest(&[&self.name, account])
    }

    pub(super) async fn find(&self, kind: &str, token: &str) -> Result<Row> {
        self.table.find(&self.id(kind, token)).await?.ok_or_else(invalid)
    }

    /// Returns the rows of an account, in the order of their ids.
    pub(super) async fn list(&self, kind: &str, account: &str) -> Result<Vec<Row>> {
        let mut rows = self.table.list(&self.holder(account), kind).await?;
        self.omit_foreign(account, &mut rows).await?;
        rows.sort_by(|one, other| one.id.cmp(&other.id));
        Ok(rows)
    }

    /// Like [`list`](Self::list), but an account of another tenant than the handle's has no rows.
    pub(super) async fn reachable(&self, kind: &str, account: &str) -> Result<Vec<Row>> {
        let rows = self.list(kind, account).await?;
        if !rows.is_empty() && self.is_foreign(account).await? {
            return Ok(Vec::new());
        }
        Ok(rows)
    }

    pub(super) async fn account(&self, kind: &str, row: &Row) -> Result<T> {
        if self.is_sharded() {
            let lifetime = self.max_lifetime(kind, row.remaining);
            return Box::pin(self.sharded_account(row, lifetime)).await;
        }
        self.read(&row.account, None).await?.ok_or_else(invalid)
    }

    /// Returns the account whose key has this JSON. With a `tenant`, it looks only there.
    pub(super) async fn read(&self, account: &str, tenant: Option<&str>) -> Result<Option<T>> {
        let db = match tenant {
            Some(tenant) => self.table.0.narrowed::<T>(tenant),
            None => Some(self.table.0.clone()),
        };
        let (Some(db), Ok(key)) = (db, serde_json::from_str(account)) else { return Ok(None) };
        match db.checked_later().get::<T>(key).await {
            Err(db::Error::NotFound { .. }) => Ok(None),
            result => Ok(Some(result?)),
        }
    }

    /// Verifies an access token or an API key, and checks the route's scopes. Returns the account.
    async fn admit(&self, kind: &str, token: &str, caller: &Caller<'_>) -> Result<T>
    where
        T: Sync,
    {
        let Some(row) = self.table.find(&self.id(kind, token)).await? else {
            return Err(self.unknown(kind, token, caller.route()).await);
        };
        let account = self.account(kind, &row).await?;
        let key = if kind == api_keys::KIND {
            Some(self.verify_key(&row, &account).await?)
        } else {
            let has_same_password = row.detail == self.stamp(&account);
            if !has_same_password || !self.owns_token(&account, token) {
                return Err(invalid());
            }
            None
        };
        self.check(&account)?;

        // Scopes restrict keys. A session acts for the user without a restriction.
        if let Some(key) = &key {
            key.check_reach(caller.route())?;
        }
        let has_scope = |scope: &str| {
            key.as_ref().is_none_or(|key| key.scopes.iter().any(|granted| granted == scope))
        };
        check_scopes(caller.route(), has_scope)?;
        // The roles are only recorded, because an `Authenticate` around this one may have its own.
        Admission::grant(|role| (self.has_role)(&account, role), has_scope);

        Admission::with(|admission| {
            admission.validity.is_revocable = true;
            admission.validity.tenant = Db::tenant_of(&account).as_deref().and_then(tenant_hash);
        });
        caller.valid_until(SystemTime::now() + row.remaining);
        Ok(account)
    }

    /// Returns the error for an unknown token. It may be an API key in the wrong place.
    async fn unknown(&self, kind: &str, token: &str, route: &Route) -> Error {
        if kind == ACCESS
            && let Some(scheme) = route.security.iter().find(|scheme| carries_api_key(scheme))
            && self.find(api_keys::KIND, token).await.is_ok()
        {
            let place = scheme.describe();
            return invalid_token(format_args!("{INVALID}; an API key belongs in the {place}"));
        }
        invalid()
    }
}

/// Whether the credentials of a scheme are an API key. Those in a cookie are an access token.
fn carries_api_key(scheme: &Scheme) -> bool {
    matches!(scheme, Scheme::ApiKey { place, .. } if *place != KeyPlace::Cookie)
}

fn tenant_hash(tenant: &str) -> Option<NonZeroU64> {
    NonZeroU64::new(BuildHasherDefault::<DefaultHasher>::new().hash_one(tenant))
}

const INVALID: &str = "the token is unknown, used or expired";

pub(super) fn invalid() -> Error {
    invalid_token(INVALID)
}

fn invalid_token(detail: impl fmt::Display) -> Error {
    Problem::new(401).with_code("InvalidToken").with_detail(detail).into()
}

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send> + Sync> Authenticate for Sessions<T> {
    type Principal = T;

    async fn authenticate(&self, credentials: Credentials<'_>, caller: &Caller<'_>) -> Result<T> {
        let is_cookie = matches!(caller.scheme, Scheme::ApiKey { place: KeyPlace::Cookie, .. });
        let (kind, token): (_, &str) = match &credentials {
            Credentials::Bearer(token) => (ACCESS, token),
            Credentials::ApiKey(token) if is_cookie => (ACCESS, token),
            Credentials::ApiKey(key) => (api_keys::KIND, key),
            Credentials::Basic { .. } => return Err(Error::unauthorized("a token is required")),
        };
        self.trusted().check_caller(caller)?;
        // The box keeps the futures of all methods small.
        Box::pin(self.admit(kind, token, caller)).await.inspect_err(|error| {
            // A page can't remove a stale cookie, so that must not block a method whose login is
            // optional.
            Admission::with(|admission| {
                admission.is_ignorable = is_cookie && error.status() == 401;
            });
        })
    }
}

impl<T: Keyed> Clone for Sessions<T> {
    fn clone(&self) -> Self {
        let settings = self.settings.clone();
        let check = self.check.clone();
        Self { table: self.table.clone(), settings, name: self.name.clone(), check, ..*self }
    }
}

impl<T: Keyed> fmt::Debug for Sessions<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sessions").field("name", &self.name).finish_non_exhaustive()
    }
}

impl fmt::Debug for Tokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tokens").field("expires_in", &self.expires_in).finish_non_exhaustive()
    }
}
