//! Service registration and discovery in [`Nacos`] and [`Consul`].
//!
//! ```no_run
//! use doudou_registries::Nacos;
//! use doudou_rt::client::Client;
//! use doudou_rt::{Server, Service};
//!
//! async fn serve(service: impl Service) -> Result<(), Box<dyn std::error::Error>> {
//!     let nacos = Nacos::from_env()?;
//!     // A client whose nodes come from Nacos.
//!     let prices = Client::discover("prices", nacos.clone())?;
//!     // The server is listed in Nacos for as long as it serves.
//!     Server::new(service).announce(nacos).run().await?;
//!     Ok(())
//! }
//! ```
//!
//! Both implement the traits of [`doudou_rt::registry::discover`], so they also show how to add
//! another registry. A registry behind HTTPS needs the feature `client-tls` of doudou-rt.
//!
#![doc = include_str!("entries.md")]

mod address;
mod consul;
mod failure;
mod listing;
mod metadata;
mod nacos;
mod selection;
mod source;
mod tls;

pub use consul::Consul;
pub use nacos::Nacos;
