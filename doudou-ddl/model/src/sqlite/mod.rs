//! The SQL of SQLite on which migrations and queries must agree: quoting, names and expressions.

pub mod ambiguous;
pub mod expression;
pub mod search;
pub mod tokens;
