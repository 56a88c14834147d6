// SPDX-License-Identifier: Apache-2.0
//! The JavaScript client that a `DiscoveryClient` and its clones create for their first call.
//!
//! The rule: while that client exists, only it writes the peer's registration. It starts with the
//! same record and lease token, so the cluster sees one peer.

use super::{js, CallError, ErrorKind};
use crate::{DiscoveryClient, DiscoveryError};
use futures_util::future::{FutureExt, LocalBoxFuture};
use serde_json::{json, Map, Value};
use std::{cell::RefCell, collections::HashMap, rc::Rc, sync::Arc};
use wasm_bindgen::JsValue;

/// A change of the peer's registration.
pub(crate) enum Write<'a> {
    /// Has the body of `POST /register`, or some of its fields.
    Register(&'a Value),
    Heartbeat,
    Deregister,
}

/// What outlasts `deregister`, so that `register` can restore the agent.
struct Agent {
    /// The handler and its limits.
    handler: RefCell<Option<(js::Start, String)>>,
    /// This is a pointer for the same reason that `Running` is a trait.
    resume: fn(&DiscoveryClient) -> LocalBoxFuture<'_, Result<(), CallError>>,
}

pub(super) struct Library {
    pub client: JsValue,
    agent: Rc<Agent>,
}

impl Library {
    pub fn set_handler(&self, start: js::Start, limits: String) -> Result<(), CallError> {
        js::set_handler(&self.client, &start, &limits).map_err(CallError::from_js)?;
        self.agent.handler.replace(Some((start, limits)));
        Ok(())
    }
}

impl Drop for Library {
    fn drop(&mut self) {
        js::close_client(&self.client);
    }
}

/// With this indirection, a program that makes no calls imports nothing from glue.js, and still
/// builds for the targets of wasm-bindgen that cannot import it.
trait Running {
    fn write(&self, write: Write) -> LocalBoxFuture<'static, Result<(), DiscoveryError>>;
    fn library(self: Rc<Self>) -> Rc<Library>;
}

impl Running for Library {
    fn write(&self, write: Write) -> LocalBoxFuture<'static, Result<(), DiscoveryError>> {
        let promise = match write {
            Write::Register(record) => js::register(&self.client, &options_of(record).to_string()),
            Write::Heartbeat => js::heartbeat(&self.client),
            Write::Deregister => js::deregister(&self.client),
        };
        let written = promise.settled();
        async { written.await.map(drop).map_err(Into::into) }.boxed_local()
    }

    fn library(self: Rc<Self>) -> Rc<Library> {
        self
    }
}

thread_local! {
    /// JavaScript objects stay here, so that `DiscoveryClient` is `Send` and `Sync`.
    static RUNNING: RefCell<HashMap<*const Key, Rc<dyn Running>>> = RefCell::default();
    static AGENTS: RefCell<HashMap<*const Key, Rc<Agent>>> = RefCell::default();
}

/// Its address identifies a client and its clones.
#[derive(Default)]
struct Key;

impl Key {
    fn get(&self) -> Option<Rc<dyn Running>> {
        RUNNING.with(|all| all.borrow().get(&(self as *const _)).cloned())
    }

    fn agent(&self) -> Option<Rc<Agent>> {
        AGENTS.with(|all| all.borrow().get(&(self as *const _)).cloned())
    }

    fn take(&self) -> Option<Rc<dyn Running>> {
        RUNNING.with(|all| all.borrow_mut().remove(&(self as *const _)))
    }
}

impl Drop for Key {
    fn drop(&mut self) {
        self.take();
        AGENTS.with(|all| all.borrow_mut().remove(&(self as *const _)));
    }
}

/// The part of a `DiscoveryClient` that makes calls.
#[derive(Clone, Default)]
pub(crate) struct Calls {
    key: Arc<Key>,
    library_url: Option<String>,
}

impl Calls {
    /// Lets the JavaScript client make the change. Returns `None` if there is no such client.
    pub async fn write(&self, write: Write<'_>) -> Option<Result<(), DiscoveryError>> {
        let running = match write {
            Write::Deregister => self.key.take()?,
            _ => self.key.get()?,
        };
        Some(running.write(write).await)
    }
}

impl DiscoveryClient {
    /// Loads `aurora.js` from this URL, which may be relative to the page, instead of the node.
    #[must_use]
    pub fn with_library_url(mut self, url: impl Into<String>) -> Self {
        self.calls.library_url = Some(url.into());
        self
    }

    /// If this client has ever made or accepted calls, returns once others can call it.
    pub(crate) async fn resume_calls(&self) -> Result<(), DiscoveryError> {
        match self.calls.key.agent() {
            Some(agent) => (agent.resume)(self).await.map_err(Into::into),
            None => Ok(()),
        }
    }

    pub(super) async fn reachable_library(&self) -> Result<Rc<Library>, CallError> {
        let library = self.library().await?;
        js::become_reachable(&library.client).settled().await?;
        Ok(library)
    }

    pub(super) async fn library(&self) -> Result<Rc<Library>, CallError> {
        let key = &self.calls.key;
        if let Some(running) = key.get() {
            return Ok(running.library());
        }
        let node = self
            .node()
            .map_err(|cause| CallError::new(ErrorKind::Invalid, cause))?;
        let at_node = format!("{}/clients/web/aurora.js", node.base_url);
        let url = self.calls.library_url.as_ref().unwrap_or(&at_node);
        let class = js::load(url).settled().await?;
        let protection = self.protect_visitor().await;
        protection.map_err(|cause| CallError::new(ErrorKind::Unreachable, cause))?;
        if let Some(running) = key.get() {
            return Ok(running.library()); // another call has loaded it meanwhile
        }
        let record = self.registration().clone().unwrap_or_else(|| {
            json!({
                "archetypes": self.archetypes,
                "metadata": self.metadata,
                "ttl_seconds": self.config.ttl_seconds,
            })
        });
        let mut options = options_of(&record);
        options["endpoints"] = json!([node.base_url]);
        options["peerId"] = json!(self.peer_id);
        options["leaseToken"] = json!(self.lease.token(&self.peer_id));
        options["protect"] = json!(self.is_protected());
        options["deadlineMs"] = json!(node.timeout.as_secs_f64() * 1000.0);
        let (token, _) = node.token.candidates();
        if !token.trim().is_empty() {
            options["apiKey"] = json!(token.trim());
        }
        let client = js::create_client(&class, &options.to_string()).map_err(CallError::from_js)?;
        *self.registration() = Some(record);
        let agent = key.agent().unwrap_or_else(|| {
            Rc::new(Agent {
                handler: RefCell::default(),
                resume: |client| async { client.reachable_library().await.map(drop) }.boxed_local(),
            })
        });
        AGENTS.with(|all| all.borrow_mut().insert(Arc::as_ptr(key), agent.clone()));
        let library = Rc::new(Library { client, agent });
        if let Some((start, limits)) = library.agent.handler.take() {
            library.set_handler(start, limits)?;
        }
        RUNNING.with(|all| all.borrow_mut().insert(Arc::as_ptr(key), library.clone()));
        Ok(library)
    }
}

/// Converts a record's fields to the library's options. There, `null` metadata is invalid.
fn options_of(record: &Value) -> Value {
    let mut options = Map::new();
    for (field, value) in record.as_object().into_iter().flatten() {
        let (name, value) = match field.as_str() {
            "ttl_seconds" => ("ttlSeconds", value.clone()),
            "metadata" if value.is_null() => ("metadata", json!({})),
            name @ ("address" | "port" | "archetypes" | "metadata") => (name, value.clone()),
            _ => continue,
        };
        options.insert(name.into(), value);
    }
    options.into()
}
