// SPDX-License-Identifier: Apache-2.0
//! WebRTC calls in a browser. This module binds the JavaScript library, and exists only for
//! WebAssembly.
//!
//! Start with [`connect_to_peer`](crate::DiscoveryClient::connect_to_peer),
//! [`pool`](crate::DiscoveryClient::pool) or
//! [`handle_requests`](crate::DiscoveryClient::handle_requests).

mod error;
mod handler;
mod js;
pub(crate) mod library;
mod message;
mod requests;

pub use error::{CallError, ErrorKind};
pub use handler::{HandlerOptions, IncomingRequest};
pub use message::{Data, Reply, Request};
pub use requests::{Channel, Parts, Pool};
