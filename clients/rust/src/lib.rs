// SPDX-License-Identifier: Apache-2.0
//! Client for Aurora, which lets programs find each other. Start with [`DiscoveryClient`].
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod access_token;
#[cfg(target_arch = "wasm32")]
pub mod browser;
pub mod discovery;
mod error;
mod lease;
mod node;

pub use discovery::{DiscoveredPeer, DiscoveryClient, DiscoveryConfig, DiscoveryError};
