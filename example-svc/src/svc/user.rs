//! The request and response types.

use garde::Validate;
use serde::{Deserialize, Serialize};

/// A stored user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct User {
    /// Assigned by the service, starting at 1.
    pub id: u64,
    /// Unique among users.
    pub name: String,
    /// The email address, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// The department.
    pub dept: Dept,
    /// The creation time: RFC 3339, in UTC, to the second.
    pub created_at: String,
}

/// The fields of a user that a caller sets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, doudou_rt::Schema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct NewUser {
    /// A unique name of 1 to 64 characters, without leading or trailing white space.
    #[garde(length(chars, min = 1, max = 64), pattern(r"^\S([\s\S]*\S)?$"))]
    #[example("Hedy")]
    pub name: String,
    /// The email address. It is not validated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// The department.
    pub dept: Dept,
}

/// The departments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Dept {
    /// Product development.
    Engineering,
    /// Sales and marketing.
    Sales,
    /// Customer support.
    Support,
}

/// A request for one page of users.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Validate)]
#[serde(rename_all = "camelCase", default)]
#[garde(allow_unvalidated)]
pub struct PageQuery {
    /// Default: all users.
    pub filter: Filter,
    /// Default: the first page of 20.
    #[garde(dive)]
    pub page: Page,
}

/// Search conditions. A user must match all that are given.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, doudou_rt::Schema)]
#[serde(rename_all = "camelCase", default)]
pub struct Filter {
    /// A part of the name. The case of ASCII letters doesn't matter.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[example("a")]
    pub name: Option<String>,
    /// The department.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dept: Option<Dept>,
}

/// The page number, page size and sort order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, doudou_rt::Schema, Validate)]
#[serde(rename_all = "camelCase", default)]
pub struct Page {
    /// Up to 4 sort keys, most significant first. The id breaks ties.
    #[garde(length(max = 4))]
    pub orders: Vec<Order>,
    /// Counts from 1, which is the default. A page past the end is empty.
    #[garde(range(min = 1))]
    pub page_no: u32,
    /// Users on a page: 1 to 100, and 20 by default.
    #[example(20)]
    #[garde(range(min = 1, max = 100))]
    pub size: u32,
}

impl Default for Page {
    fn default() -> Self {
        Self { orders: Vec::new(), page_no: 1, size: 20 }
    }
}

/// One column to sort by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Order {
    /// The column.
    pub sort_by: SortBy,
    /// Default: ascending.
    #[serde(default)]
    pub direction: Direction,
}

/// The columns that users can be sorted by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SortBy {
    /// By id, which is the order in which they were added.
    Id,
    /// By name. Capital letters come first.
    Name,
    /// By department.
    Dept,
    /// By the time they were added.
    CreatedAt,
}

/// A sort direction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Direction {
    /// From the smallest to the largest.
    #[default]
    Asc,
    /// From the largest to the smallest.
    Desc,
}

/// A page of users.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PageRet {
    /// The users of this page, in the requested order.
    pub items: Vec<User>,
    /// The requested page number.
    pub page_no: u32,
    /// The requested page size. The last page may hold fewer users.
    pub page_size: u32,
    /// The number of matching users on all pages.
    pub total: u64,
    /// Whether a page with at least one user follows.
    pub has_next: bool,
}
