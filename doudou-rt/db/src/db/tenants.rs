//! Multi-tenancy: handles for one tenant, for all tenants, and with PostgreSQL settings.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use doudou_context::{Current, recording};

use super::handle::{Db, Handle};
use super::session::Session;
use super::tenancy::{AllTenants, Tenancy, Tenant};
use crate::backend;
use crate::error::{Error, Result};
use crate::sql::{Reach, Settings, Use, View};
use crate::table::Table;
use crate::value::Bound;

tokio::task_local! {
    /// See [`Db::with_used_tenants`].
    static USED: RefCell<BTreeSet<String>>;
}

impl<S: Tenancy> Db<S> {
    /// Returns a handle that reads and changes only one tenant's rows in the tables with
    /// `#[dd(tenant)]`, and sets that column in new rows. It shares this handle's pool or transaction.
    ///
    /// Its jobs, and the request's later log lines, have the tenant too. If `id` has another type than
    /// the column, operations fail with [`Error::Unsupported`].
    ///
    /// ```
    /// # use doudou_db::{Db, Keyed, Result};
    /// # async fn show<Ticket: Keyed<Key = u64>>(db: &Db, org: u64, id: u64) -> Result<Ticket> {
    /// // The ticket of another organisation is `NotFound`.
    /// db.tenant(org).get::<Ticket>(id).await
    /// # }
    /// ```
    #[must_use]
    #[doc(alias("multi-tenancy", "multitenancy"))]
    pub fn tenant(&self, id: impl Into<Bound>) -> Db<Tenant> {
        Db(S::plain(self).of_tenant(id.into()))
    }

    /// Returns a handle for the rows of all tenants. It shares this handle's pool or transaction.
    #[must_use]
    pub fn all_tenants(&self) -> Db<AllTenants> {
        Db(S::plain(self).with_reach(Reach::All))
    }

    /// Returns a handle whose statements run with a setting of PostgreSQL, such as `role`. No other
    /// handle's statement gets it, also in the same transaction or behind a pooler.
    ///
    /// On other databases, its operations fail with [`Error::Unsupported`].
    ///
    /// Under row-level security:
    ///
    /// - Writing a row that a policy forbids is [`Error::Denied`], and a hidden row is
    ///   [`Error::NotFound`].
    /// - If the role may insert a row but not read it, use [`insert_many`](Self::insert_many),
    ///   which does not read rows back.
    /// - [`set_links`](Self::set_links) locks the parent row, so it is `NotFound` if the role may
    ///   read that row but not update it.
    ///
    /// ```
    /// # fn f(db: &doudou_db::Db, user: u64) {
    /// let db = db.with_setting("app.user_id", user).with_setting("role", "member");
    /// # }
    /// ```
    #[must_use]
    #[allow(clippy::needless_pass_by_value, reason = "callers pass numbers and `format!`")]
    pub fn with_setting(&self, name: &str, value: impl ToString) -> Self {
        let db = S::plain(self);
        let mut view = db.0.view.as_deref().cloned().unwrap_or_default();
        view.settings.push((name.to_owned(), value.to_string()));
        S::typed(db.with_view(view))
    }
}

impl Db {
    /// See `Builder::spans_shards`.
    pub(super) fn spans_shards(&self, shape: &crate::table::Shape) -> bool {
        self.has_all_tenants() && self.0.shared.pool.source.builder().is_spread(shape)
    }

    #[inline]
    pub(super) fn with_view(&self, view: View) -> Self {
        let Handle { pinned, shared, .. } = &self.0;
        Self(Handle {
            pinned: pinned.clone(),
            shared: Arc::clone(shared),
            view: Some(Arc::new(view)),
        })
    }

    #[inline]
    fn with_reach(&self, reach: Reach) -> Self {
        let settings =
            self.0.view.as_ref().map_or_else(Settings::new, |view| view.settings.clone());
        self.with_view(View { reach, settings, usage: Use::Program })
    }

    fn of_tenant(&self, id: Bound) -> Self {
        let text = tenant_text(&id);
        Current::set_tenant(&text);
        recording::set_tenant(&text);
        let db = self.with_reach(Reach::One(id, text));
        db.note_tenant();
        db
    }

    /// Records this handle's tenant for an enclosing [`Self::with_used_tenants`].
    pub(super) fn note_tenant(&self) {
        let _ = USED.try_with(|used| used.borrow_mut().extend(self.tenant_id().map(str::to_owned)));
    }

    /// Runs `work`, and also returns the tenants of the handles that it makes, or joins to a transaction.
    #[doc(hidden)]
    pub async fn with_used_tenants<F: Future>(work: F) -> (F::Output, BTreeSet<String>) {
        USED.scope(RefCell::default(), async { (work.await, USED.with(RefCell::take)) }).await
    }

    /// Returns the id of a row's tenant, as [`tenant_id`](Self::tenant_id) spells it.
    #[doc(hidden)]
    pub fn tenant_of<T: Table>(row: &T) -> Option<String> {
        let id = row.bind_column(T::shape().tenant()?);
        // The first character is the tag of the type.
        Some(id.to_tagged().split_off(1))
    }

    /// Returns the id of this handle's tenant.
    #[doc(hidden)]
    pub fn tenant_id(&self) -> Option<&str> {
        if let Reach::One(_, text) = &self.0.view.as_ref()?.reach { Some(text) } else { None }
    }

    /// Whether this handle is from [`all_tenants`](Self::all_tenants).
    #[doc(hidden)]
    pub fn has_all_tenants(&self) -> bool {
        self.0.view.as_ref().is_some_and(|view| matches!(view.reach, Reach::All))
    }

    /// Whether the pool has synced or used a table with tenants.
    #[doc(hidden)]
    pub fn has_tenants(&self) -> bool {
        self.0.shared.tenant_tables.has_any()
    }

    /// Returns the same connection for doudou's own tables: without a tenant, its role or its checks.
    #[doc(hidden)]
    #[must_use]
    pub fn internal(&self) -> Self {
        self.with_view(View { reach: Reach::All, usage: Use::OwnTables, ..View::default() })
    }

    /// Returns the same pool or connection without a tenant or settings, for a program's code.
    #[doc(hidden)]
    #[must_use]
    pub fn neutral(&self) -> Self {
        Self(Handle { view: None, ..self.0.clone() })
    }

    /// Leaves a missing tenant to the check at run time, for code that stores its caller's `&Db`.
    #[doc(hidden)]
    pub fn checked_later(&self) -> Db<AllTenants> {
        Db(self.clone())
    }
}

/// Spells the id of a tenant as [`Bound::to_tagged`] does, without the tag of its type. The common
/// types need no intermediate `String`.
fn tenant_text(id: &Bound) -> Arc<str> {
    match id {
        Bound::Text(text) => text.as_str().into(),
        Bound::Integer(number) if let Ok(number) = i64::try_from(*number) => {
            itoa::Buffer::new().format(number).into()
        }
        Bound::Uuid(uuid) => {
            uuid.hyphenated().encode_lower(&mut uuid::Uuid::encode_buffer()).into()
        }
        _ => id.to_tagged()[1..].into(),
    }
}

impl Session<'_> {
    /// Gives the following statements the tenant and the settings of a handle.
    #[inline]
    pub(super) fn assume(&mut self, view: Option<&Arc<View>>) {
        self.builder.assume(view, &self.shared.tenant_tables);
        self.builder.is_stand_in = self.shared.options.is_stand_in;
    }

    /// Returns the settings for a statement. Only raw SQL needs the role of tenants.
    pub(super) fn settings(&self, is_raw: bool) -> Result<Settings> {
        let Some(view) = &self.builder.view else { return Ok(Settings::new()) };
        let mut settings = view.settings.clone();
        let is_spread = |shape: &&crate::table::Shape| self.builder.is_spread(shape);
        if !settings.is_empty() && self.shared.tenant_tables.all().iter().any(is_spread) {
            return Err(Error::Unsupported(
                "the workers of Citus don't get the values of `with_setting`; pass them as arguments".into(),
            ));
        }

        let options = &self.shared.options;
        if is_raw && let (Reach::One(_, id), Some(role)) = (&view.reach, &options.tenant_role) {
            if settings.iter().any(|(name, _)| name.eq_ignore_ascii_case("role")) {
                return Err(Error::Config(
                    "a statement can have one role; remove DB_TENANT_ROLE or the setting `role`"
                        .into(),
                ));
            }
            settings.extend(backend::admin(&options.target)?.tenant_settings(role, id)?);
        }

        if !settings.is_empty() && !self.builder.can.has_local_settings {
            let name = self.builder.can.name;
            return Err(Error::Unsupported(format!(
                "{name} has no settings per statement; for tests, set DB_TEST_URL"
            )));
        }
        Ok(settings)
    }
}
