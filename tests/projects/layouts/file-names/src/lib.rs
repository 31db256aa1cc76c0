pub mod r#async;
pub mod folder;
pub mod r#type;
#[path = "user-svc.rs"]
pub mod user_svc;

pub mod api {
    mod users;

    pub use users::Shop;
}

doudou_rt::include_service!(pub mod keyword, "async");
doudou_rt::include_service!(pub mod hyphen, "user-svc");
doudou_rt::include_service!(pub mod relative, "relative");
doudou_rt::include_service!(pub mod short, "users");
doudou_rt::include_service!(pub mod path, "api/users");
doudou_rt::include_service!(pub mod joined, "api_users");
doudou_rt::include_service!(pub mod directory, "folder");
