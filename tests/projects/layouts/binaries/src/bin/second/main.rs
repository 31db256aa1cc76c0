mod api;
#[path = "../../error.rs"]
mod error;
doudou_rt::include_service!(mod shop, "api");

fn main() {}
