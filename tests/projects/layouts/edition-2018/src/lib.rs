#[path = "../../edition-2021/src/svc.rs"]
pub mod contract;
doudou_rt::include_service!(pub mod shop, "svc");
