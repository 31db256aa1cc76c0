//! The tables.

/// A shelf,
/// with its state.
#[derive(Debug, my_web::Table)]
pub struct Shelf {
    /// The key.
    #[dd(pk, auto)]
    pub id: i64,
    /// The state.
    pub state: State,
    /// The labels.
    pub labels: my_web::db::Json<Vec<String>>,
}

/// The state of a shelf.
#[derive(Debug, Clone, Copy, my_web::db::Value)]
pub enum State {
    /// It has room.
    Free,
}
