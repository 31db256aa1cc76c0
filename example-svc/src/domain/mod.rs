//! The tables of a company. The same structs serve every database.

mod team;
mod user;

pub use team::Team;
pub use user::{Dept, User};
