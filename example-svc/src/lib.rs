//! A users service: the example of doudou.
//!
//! [`svc`] declares the service. The build script turns it into [`usersvc`]: the server, the
//! client and the OpenAPI document. It also turns [`domain`] into [`dao`], the typed columns.
//! [`users`] implements the service, and [`database`] opens its database.

pub mod database;
pub mod domain;
pub mod svc;
pub mod users;

doudou_rt::include_service!(
    /// The server, the client and the OpenAPI document of [`Usersvc`](crate::svc::Usersvc).
    pub mod usersvc,
    "svc"
);

doudou_rt::include_tables!(
    /// The typed columns of the tables in [`domain`].
    pub mod dao,
    "domain"
);

// Compiles the Rust code in the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
