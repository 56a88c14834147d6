// SPDX-License-Identifier: Apache-2.0
//! Sends requests to one peer or to a pool.

use super::js::{self, AbortOnDrop};
use super::library::Library;
use super::message::text_unless_null;
use super::{CallError, Reply, Request};
use crate::{DiscoveredPeer, DiscoveryClient};
use futures_util::stream::{self, LocalBoxStream, Stream, StreamExt};
use serde_json::{json, Value};
use std::task::{Context, Poll};
use std::{fmt, pin::Pin, rc::Rc};
use wasm_bindgen::JsValue;

impl DiscoveryClient {
    /// Opens a WebRTC channel to a discovered peer. This fails after 30 seconds, and dropping the
    /// future cancels it.
    pub async fn connect_to_peer(&self, peer: &DiscoveredPeer) -> Result<Channel, CallError> {
        self.connect(&peer.peer_id).await
    }

    /// Like [`Self::connect_to_peer`], for a peer whose ID you know.
    pub async fn connect(&self, peer_id: &str) -> Result<Channel, CallError> {
        let (library, closing) = (self.library().await?, AbortOnDrop::new());
        let opening = js::connect(&library.client, peer_id, &closing.0);
        Ok(Channel(Target::new(
            opening.settled().await?,
            closing,
            library,
        )))
    }

    /// Returns the pool of the healthy workers that have this archetype.
    pub async fn pool(&self, archetype: &str) -> Result<Pool, CallError> {
        self.open_pool(json!(archetype)).await
    }

    /// Returns the pool of the workers that have these `ed25519:` IDs.
    pub async fn pool_of_ids(&self, ids: &[&str]) -> Result<Pool, CallError> {
        self.open_pool(json!({ "ids": ids })).await
    }

    async fn open_pool(&self, wanted: Value) -> Result<Pool, CallError> {
        let (library, closing) = (self.library().await?, AbortOnDrop::new());
        let pool = js::open_pool(&library.client, &wanted.to_string(), &closing.0);
        Ok(Pool(Target::new(
            pool.map_err(CallError::from_js)?,
            closing,
            library,
        )))
    }
}

/// An open channel to another peer. It closes when its last clone and stream are dropped.
#[derive(Clone, Debug)]
pub struct Channel(Rc<Target>);

impl Channel {
    /// Returns the reply, and joins a streamed one. Dropping the future cancels the request.
    pub async fn request(&self, request: Request<'_>) -> Result<Reply, CallError> {
        self.0.request(request).await
    }

    /// Returns the parts of a streamed reply. The first read sends the request.
    pub fn parts(&self, request: Request<'_>) -> Parts {
        self.0.clone().parts(request)
    }
}

/// Sends each request to the worker that would finish it first. Its calls close when its last
/// clone and stream are dropped.
#[derive(Clone, Debug)]
pub struct Pool(Rc<Target>);

impl Pool {
    /// Like [`Channel::request`].
    pub async fn request(&self, request: Request<'_>) -> Result<Reply, CallError> {
        self.0.request(request).await
    }

    /// Like [`Channel::parts`]. A request is never repeated after a part was delivered.
    pub fn parts(&self, request: Request<'_>) -> Parts {
        self.0.clone().parts(request)
    }
}

/// The parts of a reply, which end after an error. Dropping the stream cancels its request.
#[must_use = "the request is sent only when its parts are read"]
pub struct Parts(LocalBoxStream<'static, Result<Reply, CallError>>);

impl Parts {
    /// Returns the next part, or `None` at the end. Dropping this future loses no part.
    pub async fn next(&mut self) -> Option<Result<Reply, CallError>> {
        self.0.next().await
    }
}

impl Stream for Parts {
    type Item = Result<Reply, CallError>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context) -> Poll<Option<Self::Item>> {
        self.0.poll_next_unpin(context)
    }
}

impl fmt::Debug for Parts {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.debug_struct("Parts").finish_non_exhaustive()
    }
}

/// The library's channel or pool, which have the same methods.
struct Target {
    object: JsValue,
    _closing: AbortOnDrop,
    _library: Rc<Library>,
}

impl Target {
    fn new(object: JsValue, closing: AbortOnDrop, library: Rc<Library>) -> Rc<Self> {
        Rc::new(Self {
            object,
            _closing: closing,
            _library: library,
        })
    }

    async fn request(&self, request: Request<'_>) -> Result<Reply, CallError> {
        let Request {
            bytes,
            json,
            options,
        } = request;
        let cancel = AbortOnDrop::new();
        let reply = js::request(
            &self.object,
            bytes,
            json,
            text_unless_null(&options),
            &cancel.0,
        );
        let reply = reply.settled().await;
        cancel.finish();
        Reply::from_js(&reply?)
    }

    fn parts(self: Rc<Self>, request: Request<'_>) -> Parts {
        let Request {
            bytes,
            json,
            options,
        } = request;
        let cancel = AbortOnDrop::new();
        let parts = js::open_parts(
            &self.object,
            bytes,
            json,
            text_unless_null(&options),
            &cancel.0,
        );
        let reads = stream::try_unfold((parts, cancel, self), |state| async move {
            let parts = state.0.clone().map_err(CallError::from_js)?;
            match js::next_part(&parts).settled().await? {
                end if end.is_undefined() => Ok(None),
                part => Ok(Some((Reply::from_js(&part)?, state))),
            }
        });
        Parts(reads.fuse().boxed_local())
    }
}

impl fmt::Debug for Target {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str("..")
    }
}
