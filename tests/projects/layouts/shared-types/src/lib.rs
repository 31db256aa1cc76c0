pub mod svc;
doudou_rt::include_service!(pub mod outlet, "svc");
