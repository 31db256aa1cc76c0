//! The kinds of handle, which make a forgotten tenant a build error.
//!
//! The type parameter is only a compile-time reminder. The untyped handle inside each `Db` stores
//! the tenant, and its statements check it at run time.

use std::ops::Deref;

use super::handle::{Db, Handle};

/// The kind of a [`Db`]: [`NoTenant`], [`Tenant`] or [`AllTenants`]. Do not implement it.
pub trait Tenancy: Clone + 'static {
    #[doc(hidden)]
    type Inner: Clone + Send + Sync + Unpin;
    #[doc(hidden)]
    const HAS_TENANTS: bool;
    #[doc(hidden)]
    fn plain(db: &Db<Self>) -> &Db;
    #[doc(hidden)]
    fn typed(db: Db) -> Db<Self>;
}

/// Marks a handle for the tables without `#[dd(tenant)]`. It is the default.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct NoTenant;

/// Marks the handle that [`Db::tenant`] returns.
///
#[doc = include_str!("tenants.md")]
///
#[doc = include_str!("citus.md")]
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Tenant;

/// Marks the handle that [`Db::all_tenants`] returns.
///
/// `Passwords` and `Sessions` need this handle, and so does a migration that has a `once_per_batch`
/// step.
///
/// To log in with user names that are unique only within a tenant, add the tenant to the condition:
/// `NAME.eq(name).and(ORG_ID.eq(org))`. `Passwords::verify` fails if several accounts match.
///
/// To move a row and its children to another tenant, declare the children's foreign keys with
/// `on_update = "cascade"`, and change the parent's tenant column through this handle. Without the
/// cascade, the second foreign key, which includes the tenant column, rejects the change.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct AllTenants;

impl Tenancy for NoTenant {
    type Inner = Handle;
    const HAS_TENANTS: bool = false;

    fn plain(db: &Db) -> &Db {
        db
    }

    fn typed(db: Db) -> Db {
        db
    }
}

macro_rules! with_tenants {
    ($($kind:ty),*) => {$(
        impl Tenancy for $kind {
            type Inner = Db;
            const HAS_TENANTS: bool = true;

            fn plain(db: &Db<Self>) -> &Db {
                &db.0
            }

            fn typed(db: Db) -> Db<Self> {
                Db(db)
            }
        }

        /// Serves wherever a `&Db` is needed, and reaches the same rows there.
        impl Deref for Db<$kind> {
            type Target = Db;

            fn deref(&self) -> &Db {
                &self.0
            }
        }
    )*};
}
with_tenants!(Tenant, AllTenants);

/// Returns the plain handle of a `Db<S>`, and fails the build if the table needs a tenant. Writes
/// put `mut` before the table, which refuses a view.
///
/// A trait bound would break the programs that are generic over `T: Table`. rustc names the caller of
/// the function that has the assertion, so this is a macro, and stands before any `async` block.
macro_rules! admit {
    ($db:expr, mut $table:ty) => {{
        const {
            assert!(
                !<$table as crate::table::Table>::IS_VIEW,
                "a struct with `#[dd(view)]` is only read; write to its tables, or use `db.execute`"
            );
        }
        admit!($db, $table)
    }};
    ($db:expr, $table:ty) => {{
        const {
            assert!(
                S::HAS_TENANTS || !<$table as crate::table::Table>::HAS_TENANT,
                "the rows of this table belong to tenants; use `db.tenant(id)`, or `db.all_tenants()`"
            );
        }
        S::plain($db)
    }};
}
pub(super) use admit;
