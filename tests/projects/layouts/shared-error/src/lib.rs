pub mod admin;
pub mod error;
pub mod manual;
pub mod posts;
pub mod users;

#[cfg(feature = "admin")]
doudou_rt::include_service!(pub mod admin_api, "admin");
doudou_rt::include_service!(pub mod users_api, "users");
doudou_rt::include_service!(pub mod posts_api, "posts");
doudou_rt::include_service!(pub mod manual_api, "manual");
