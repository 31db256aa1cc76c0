//! The tables of a company. The same structs serve SQLite, MySQL and MariaDB.

mod team;
mod user;

pub use team::Team;
pub use user::{Dept, User};
