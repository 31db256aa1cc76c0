//! A depot.

// The derive of garde knows only this name.
extern crate rules as garde;

pub mod domain;
pub mod svc;

my_web::include_service!(#[doc = "The service."] pub mod api, "svc");
my_web::include_tables!(#[doc = "The tables."] pub mod dao, "domain");

/// The settings.
#[derive(Debug, my_web::Settings)]
pub struct Limits {
    /// The number of shelves.
    #[default(3)]
    pub shelves: u32,
}

/// The jobs.
#[my_web::jobs]
pub trait Chores {
    /// Weighs a parcel.
    async fn weigh(&self, db: my_web::db::Db, label: String) -> my_web::Result<()>;

    /// Sweeps the floor.
    #[schedule("0 3 * * *")]
    async fn sweep(&self) -> my_web::Result<()>;
}
