//! Gossip membership and service discovery for doudou.
//!
//! Services use this crate through `doudou_rt::registry`, which configures it from the `GDD_*`
//! variables. A client finds its nodes through any implementation of `Discover`:
//!
//! ```
//! # #[cfg(feature = "runtime")] {
//! use doudou_cluster::{Discover, Endpoints, StaticList};
//!
//! let list = StaticList::new(["http://10.0.0.7:6060;weight=3", "http://10.0.0.8:6060"]).unwrap();
//! // The receiver has the current endpoints, and reports each change.
//! let receiver = list.watch("usersvc");
//! let Endpoints::Known(nodes) = receiver.borrow().clone() else { unreachable!() };
//! assert_eq!((nodes.len(), nodes[0].weight), (2, 3));
//! # }
//! ```
//!
//! Each layer uses only the layers listed below it:
//!
//! | module | job | feature |
//! |---|---|---|
//! | `discover` | finds endpoints through gossip, lists, DNS or etcd | `runtime` |
//! | `node` | runs the protocol on tokio sockets | `runtime` |
//! | `protocol` | the SWIM state machine and its wire format, without I/O or a clock | |

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(
    not(feature = "runtime"),
    allow(dead_code, reason = "only the simulator drives the protocol in this configuration")
)]

#[cfg(feature = "runtime")]
pub mod discover;
mod endpoint;
mod etcd_format;
pub mod hash;
#[cfg(feature = "runtime")]
pub mod node;
mod protocol;
#[cfg(test)]
mod simulator;
pub mod syntax;

// Only the tests use it, and cargo would report it as unused.
#[cfg(feature = "test-util")]
use turmoil as _;

#[cfg(feature = "srv")]
pub use discover::Srv;
#[cfg(feature = "runtime")]
pub use discover::{Discover, Dns, ListError, NameError, StaticList};
pub use endpoint::{Endpoint, EndpointState, Endpoints};
pub use etcd_format::EtcdFormat;
#[cfg(feature = "runtime")]
pub use node::Registry;
pub use protocol::join_status::{JoinFailure, JoinState, JoinStatus, RejectedJoin};
pub use protocol::member::{Event, EventKind, Member, MemberState, Members};
pub use protocol::record::{Record, ServedService};
pub use protocol::settings::{
    AddressFilter, InvalidSeed, OnConflict, Plaintext, Seed, Settings, Timing,
};

/// The target of all log lines of this crate: the path under which users know it.
pub const TARGET: &str = "doudou_rt::registry";
