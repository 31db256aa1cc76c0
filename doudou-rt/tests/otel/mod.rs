//! The spans of requests, over real sockets.

mod calls;
mod in_axum;
mod logs;
mod recorder;
mod spans;

const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
const PARENT: &str = "b7ad6b7169203331";
