// SPDX-License-Identifier: Apache-2.0
//! Answers the requests of other peers.

use super::message::text_unless_null;
use super::{js, CallError, Data, Reply};
use crate::DiscoveryClient;
use futures_util::future::{select, FutureExt};
use serde_json::{json, Value};
use std::{fmt::Display, future::Future, rc::Rc};
use wasm_bindgen::JsValue;

/// A request of another peer.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct IncomingRequest {
    /// What the caller has sent.
    pub data: Data,
    /// The caller's description, or `Null`.
    pub description: Value,
    /// The caller's peer ID.
    pub peer_id: String,
    /// Whether the caller has proved that it holds the private key of that ID.
    pub is_verified: bool,
}

/// The limits of a handler, which count all callers together. `None` selects the default.
#[derive(Clone, Copy, Debug, Default)]
pub struct HandlerOptions {
    /// How many requests are handled at once. The default is 1.
    pub concurrency: Option<usize>,
    /// How many further requests may wait. The default is 64.
    pub queue: Option<usize>,
    /// The largest request to accept. The default is 256 MiB.
    pub max_bytes: Option<usize>,
}

impl DiscoveryClient {
    /// Accepts calls, and answers their requests in the background. Returns once others can call.
    ///
    /// The caller gets the text of a handler's error. If the caller stops waiting, the handler's
    /// future is dropped. A panic fails only its request. A further call replaces the handler.
    pub async fn handle_requests<Handler, Work, Failure>(
        &self,
        options: HandlerOptions,
        handler: Handler,
    ) -> Result<(), CallError>
    where
        Handler: Fn(IncomingRequest) -> Work + 'static,
        Work: Future<Output = Result<Reply, Failure>> + 'static,
        Failure: Display + 'static,
    {
        let library = self.reachable_library().await?;
        let handler = Rc::new(handler);
        let start = js::Start::new(move |served, ended: js::Promise| {
            let work = serve(served, handler.clone()).boxed_local();
            // This is lazy, so a handler that never waits needs no callback.
            let ended = async { ended.settled().await }.boxed_local();
            js::spawn(select(work, ended).map(drop));
        });
        let mut limits = json!({});
        let HandlerOptions {
            concurrency,
            queue,
            max_bytes,
        } = options;
        for (name, limit) in [
            ("concurrency", concurrency),
            ("queue", queue),
            ("maxBytes", max_bytes),
        ] {
            if let Some(limit) = limit {
                limits[name] = json!(limit);
            }
        }
        library.set_handler(start, limits.to_string())
    }
}

async fn serve<Work, Failure>(served: JsValue, handler: Rc<impl Fn(IncomingRequest) -> Work>)
where
    Work: Future<Output = Result<Reply, Failure>>,
    Failure: Display,
{
    let outcome = async {
        let Reply {
            data,
            description,
            peer_id,
        } = Reply::from_js(&served)?;
        let (peer_id, is_verified) = (peer_id.unwrap_or_default(), js::is_verified(&served));
        let work = handler(IncomingRequest {
            data,
            description,
            peer_id,
            is_verified,
        });
        let reply = work.await.map_err(|failure| failure.to_string())?;
        let bytes = reply.data.as_bytes().unwrap_or_default();
        let json = reply.data.as_json().map(Value::to_string);
        js::resolve_request(&served, bytes, json, text_unless_null(&reply.description))
            .map_err(|error| CallError::from_js(error).to_string())
    };
    let outcome = js::catch_panic(outcome).await;
    if let Err(message) = outcome.unwrap_or_else(|| Err("the handler has panicked".into())) {
        js::reject_request(&served, &message);
    }
}
