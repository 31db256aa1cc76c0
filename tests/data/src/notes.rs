//! The domain of the example on the front page of doudou-db.

/// The struct that the example shows.
#[derive(Debug, doudou_ddl::Table)]
pub struct Note {
    /// The key.
    #[dd(pk, auto)]
    pub id: u64,
    /// The text.
    pub title: String,
}
