//! The kinds of call on a `Db`.

use std::fmt;

/// The call for which statements run. Most variants are named after a method of [`Db`](super::Db).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    Children,
    Count,
    Delete,
    DeleteReturning,
    DeleteTenant,
    DeleteWhere,
    Execute,
    Exists,
    ExportTenant,
    /// `find` and `one`.
    Find,
    Get,
    Insert,
    InsertMany,
    InsertOrIgnore,
    InsertReturningKey,
    List,
    Load,
    /// The reads of a data migration step.
    Once,
    Page,
    PageAfter,
    Patch,
    Ping,
    PurgeWhere,
    Query,
    SetLinks,
    Stream,
    /// The reads of a schema migration.
    Sync,
    Update,
    UpdateReturning,
    UpdateWhere,
    Upsert,
    UpsertMany,
    /// Work on the connection itself, such as beginning a transaction.
    Unnamed,
}

impl Operation {
    /// Returns its name in metrics, logs and messages.
    pub(super) fn label(self) -> &'static str {
        match self {
            Self::Children => "children",
            Self::Count => "count",
            Self::Delete => "delete",
            Self::DeleteReturning => "delete_returning",
            Self::DeleteTenant => "delete_tenant",
            Self::DeleteWhere => "delete_where",
            Self::Execute => "execute",
            Self::Exists => "exists",
            Self::ExportTenant => "export_tenant",
            Self::Find => "find",
            Self::Get => "get",
            Self::Insert => "insert",
            Self::InsertMany => "insert_many",
            Self::InsertOrIgnore => "insert_or_ignore",
            Self::InsertReturningKey => "insert_returning_key",
            Self::List => "list",
            Self::Load => "load",
            Self::Once => "once",
            Self::Page => "page",
            Self::PageAfter => "page_after",
            Self::Patch => "patch",
            Self::Ping => "ping",
            Self::PurgeWhere => "purge_where",
            Self::Query => "query",
            Self::SetLinks => "set_links",
            Self::Stream => "stream",
            Self::Sync => "sync",
            Self::Update => "update",
            Self::UpdateReturning => "update_returning",
            Self::UpdateWhere => "update_where",
            Self::Upsert => "upsert",
            Self::UpsertMany => "upsert_many",
            Self::Unnamed => "",
        }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.label())
    }
}
