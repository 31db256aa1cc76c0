mod model;
pub mod svc;
doudou_rt::include_service!(pub mod shop, "svc");

pub use model::{AppError, Item as Article};
