//! Services and measuring tools for the benchmarks.
//!
//! One service has several implementations: [`by_hand`] on hyper, [`generated`] by doudou from
//! [`svc`], and [`peers`] on other frameworks. The programs `by-hand` and `generated` run the first
//! two. [`calls`] has the clients, and [`routes`] adds routes to the generated server. The program
//! `generate` times the generator on [`synthetic`] and [`growth`] services.
//!
//! [`endpoints`] generates services for comparing compile times, and [`package`] compiles them.
//!
//! [`process`] runs the servers and [`load`] sends them requests. [`callgrind`] counts
//! instructions, [`cpu`] reads CPU time and [`table`] formats the results.

pub mod by_hand;
pub mod callgrind;
pub mod calls;
pub mod endpoints;
pub mod fillers;
pub mod generated;
pub mod load;
pub mod package;
pub mod peers;
pub mod process;
pub mod routes;
pub mod svc;
pub mod synthetic;
pub mod tables;
pub mod users;

pub use doudou_test_support::{cpu, growth, table};

doudou_rt::include_service!(
    /// The server, the client and the document of [`Users`](crate::svc::Users).
    pub mod api,
    "svc"
);

/// Any error that prevents a measurement.
pub type Error = Box<dyn std::error::Error + Send + Sync>;
