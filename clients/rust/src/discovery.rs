// SPDX-License-Identifier: Apache-2.0
//! Registers one peer, and discovers others.

use crate::access_token::AccessToken;
#[cfg(target_arch = "wasm32")]
use crate::browser::library::{Calls, Write};
use crate::error::error;
pub use crate::error::DiscoveryError;
use crate::lease::Lease;
use crate::node::{not_a_node, Node, Parameter};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{json, value::RawValue, Value};
use std::collections::{hash_map::RandomState, HashSet};
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{fmt, time::Duration};

/// Nodes refuse a larger sample.
const SAMPLE_MAX: usize = 1000;

/// The settings of a client.
// Programs build this with a struct literal, so a new field would break them.
#[derive(Clone, Deserialize, Serialize)]
pub struct DiscoveryConfig {
    /// The node's URL, or `HOST:PORT`. It may end in `/access_token=TOKEN`.
    pub endpoint: String,
    /// The seconds between the program's calls of [`DiscoveryClient::heartbeat`].
    pub heartbeat_interval: u64,
    /// How long the peer stays listed without a heartbeat, from 10 to 86,400.
    pub ttl_seconds: u64,
}

/// A registered instance of a service.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[non_exhaustive]
pub struct DiscoveredPeer {
    /// The peer's unique name.
    pub peer_id: String,
    /// A host name, or an IP address without brackets.
    pub address: String,
    /// The port, or 0 if the peer accepts no connections.
    pub port: u16,
    /// The peer's service names.
    pub archetypes: Vec<String>,
    /// A time in UTC, such as `2026-11-22T12:01:00.123000`.
    pub last_seen: String,
    /// `healthy`, `unhealthy` or `unknown`.
    #[serde(default)]
    pub health: String,
    /// A JSON object, or `Null` if serde_json cannot represent it.
    #[serde(default, deserialize_with = "metadata_or_null")]
    pub metadata: Value,
}

/// Nodes accept deeper nesting than serde_json, and one such peer must not fail every lookup.
fn metadata_or_null<'de, D: Deserializer<'de>>(input: D) -> Result<Value, D::Error> {
    let raw = Box::<RawValue>::deserialize(input)?;
    Ok(serde_json::from_str(raw.get()).unwrap_or_default())
}

#[derive(Deserialize)]
struct Page {
    peers: Vec<DiscoveredPeer>,
    cursor: Option<String>,
}

/// A client for one peer and one node. Unless it makes calls in a browser, it sends no requests in
/// the background.
#[derive(Clone, Serialize)]
pub struct DiscoveryClient {
    pub(crate) config: DiscoveryConfig,
    pub(crate) peer_id: String,
    pub(crate) archetypes: Vec<String>,
    /// Whether `register` has succeeded. Set it to renew a peer that another client registered.
    pub registered: bool,
    #[serde(skip)]
    pub(crate) metadata: Value,
    #[serde(skip)]
    pub(crate) lease: Lease,
    /// Clones share this, so that one which sends heartbeats never restores an outdated record.
    #[serde(skip)]
    registration: Arc<Mutex<Option<Value>>>,
    #[serde(skip)]
    node: Result<Node, DiscoveryError>,
    #[cfg(target_arch = "wasm32")]
    #[serde(skip)]
    pub(crate) calls: Calls,
}

impl DiscoveryClient {
    /// Creates a client for a peer with these archetypes. An invalid endpoint fails each call.
    pub fn new(config: DiscoveryConfig, peer_id: String, archetypes: Vec<String>) -> Self {
        Self {
            node: Node::new(&config.endpoint),
            config,
            peer_id,
            archetypes,
            registered: false,
            metadata: Value::Null,
            lease: Lease::default(),
            registration: Arc::default(),
            #[cfg(target_arch = "wasm32")]
            calls: Calls::default(),
        }
    }

    /// Sets the access token. The default is the endpoint's token, or else `AURORA_API_KEY`, or
    /// else the current token in the file that `AURORA_API_KEY_FILE` names.
    #[must_use]
    pub fn with_token(mut self, token: impl Into<String>) -> Self {
        if let Ok(node) = &mut self.node {
            node.token = AccessToken::Fixed(token.into());
        }
        self
    }

    /// Sets the time limit for each request, including its response. The default is 10 seconds.
    /// In a browser, requests time out only with reqwest 0.12.13 or later.
    #[must_use]
    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        if let Ok(node) = &mut self.node {
            node.timeout = timeout;
        }
        self
    }

    /// Sets the metadata that [`Self::register`] sends, which must be a JSON object.
    #[must_use]
    pub fn with_metadata(mut self, metadata: Value) -> Self {
        self.metadata = metadata;
        self
    }

    /// Protects the peer: only a client with this token can then change or remove it. The token is
    /// a secret of your choice, and must be the same after a restart. A public site's visitor does
    /// not need this, unless it cannot store the secret from which the client derives a token.
    #[must_use]
    pub fn with_lease_token(mut self, token: impl Into<String>) -> Self {
        self.lease = Lease::protected_by(token.into());
        self
    }

    /// Returns the configured time between heartbeats.
    pub fn heartbeat_interval(&self) -> Duration {
        Duration::from_secs(self.config.heartbeat_interval)
    }

    /// Registers the peer, or replaces its record. If `address` is empty, the node chooses it.
    pub async fn register(&mut self, address: String, port: u16) -> Result<(), DiscoveryError> {
        let mut registration = json!({
            "peer_id": self.peer_id,
            "address": (!address.is_empty()).then_some(address),
            "port": port,
            "archetypes": self.archetypes,
            "ttl_seconds": self.config.ttl_seconds,
        });
        if !self.metadata.is_null() {
            registration["metadata"] = self.metadata.clone();
        }
        self.send_registration(&registration).await?;
        *self.registration() = Some(registration);
        self.registered = true;
        #[cfg(target_arch = "wasm32")]
        self.resume_calls().await?;
        Ok(())
    }

    /// Replaces the peer's metadata, which must be a JSON object. If this client has registered the
    /// peer, updates its record at once. After an error, the client keeps the previous metadata.
    pub async fn set_metadata(&mut self, metadata: Value) -> Result<(), DiscoveryError> {
        if !metadata.is_object() {
            return Err(error("metadata: must be a JSON object"));
        }
        let registration = self.registration().clone();
        if let Some(mut registration) = registration {
            registration["metadata"] = metadata.clone();
            self.send_registration(&registration).await?;
            *self.registration() = Some(registration);
        } else if self.registered {
            let message = "this client does not have the peer's record; call register first";
            return Err(error(message));
        }
        self.metadata = metadata;
        Ok(())
    }

    /// Renews the lease. If the node no longer has the peer, repeats this client's registration.
    pub async fn heartbeat(&self) -> Result<(), DiscoveryError> {
        #[cfg(target_arch = "wasm32")]
        if let Some(result) = self.calls.write(Write::Heartbeat).await {
            return result;
        }
        let node = self.node()?;
        if !self.registered {
            return Err(error("the peer is not registered; call register first"));
        }
        let body = self.with_own_token(json!({ "peer_id": self.peer_id }));
        let result = node.write("/heartbeat", &body, None).await;
        let registration = self.registration().clone();
        match (result, registration) {
            // A node that cannot reach all other nodes reports an unknown peer with 503.
            (Err(refusal), Some(registration)) if matches!(refusal.status, Some(404 | 503)) => {
                self.send_registration(&registration).await
            }
            (result, _) => result,
        }
    }

    /// Removes the peer, and succeeds if it is already gone. Even after an error, no heartbeat of
    /// this client or its clones registers the peer again.
    pub async fn deregister(&mut self) -> Result<(), DiscoveryError> {
        *self.registration() = None;
        self.registered = false;
        // The JavaScript client may never have reached the node, so the request below decides.
        #[cfg(target_arch = "wasm32")]
        self.calls.write(Write::Deregister).await;
        let token = self.lease.token(&self.peer_id);
        self.node()?.delete_peer(&self.peer_id, &token).await
    }

    /// Returns all other peers, or those with this archetype. Unhealthy peers are included.
    pub async fn discover(
        &self,
        archetype: Option<&str>,
    ) -> Result<Vec<DiscoveredPeer>, DiscoveryError> {
        self.other_peers(archetype, false, &[]).await
    }

    /// Returns the instances of a service that should get traffic, as DNS does. Unlike a filter on
    /// `health`, this also omits the peers of a dead host, which keep their last check result.
    pub async fn instances(&self, archetype: &str) -> Result<Vec<DiscoveredPeer>, DiscoveryError> {
        self.other_peers(Some(archetype), true, &[]).await
    }

    /// Returns up to `size` of the peers of [`Self::discover`], chosen at random and in random
    /// order, without downloading the others. `size` is from 1 to 1,000.
    pub async fn discover_sample(
        &self,
        archetype: Option<&str>,
        size: usize,
    ) -> Result<Vec<DiscoveredPeer>, DiscoveryError> {
        if !(1..=SAMPLE_MAX).contains(&size) {
            let message = format!("size: must be from 1 to {SAMPLE_MAX}, but is {size}");
            return Err(error(message));
        }
        let size_text = size.to_string();
        let own_id = Some(self.peer_id.as_str()).filter(|id| !id.is_empty());
        let query = [("sample", Some(size_text.as_str())), ("exclude", own_id)];
        let mut peers = self.other_peers(archetype, false, &query).await?;
        // The original service ignores `sample`, and returns all peers in order.
        shuffle(&mut peers, &self.peer_id);
        peers.truncate(size);
        Ok(peers)
    }

    /// Returns whether the node reports that it is healthy. An unreachable node is an error.
    pub async fn health_check(&self) -> Result<bool, DiscoveryError> {
        let node = self.node()?;
        let (response, _): (Value, _) = node.read("/health", &[]).await?;
        Ok(response["status"].as_str().ok_or_else(not_a_node)? == "healthy")
    }

    async fn other_peers(
        &self,
        archetype: Option<&str>,
        is_serving: bool,
        parameters: &[Parameter<'_>],
    ) -> Result<Vec<DiscoveredPeer>, DiscoveryError> {
        let node = self.node()?;
        let filters = [
            ("archetype", archetype.filter(|name| !name.is_empty())),
            ("serving", is_serving.then_some("true")),
        ];
        let query = [&[("with_health", Some("true"))], &filters[..], parameters].concat();
        let (Page { mut peers, .. }, headers) = node.read("/discover", &query).await?;
        if headers.contains_key("X-Aurora-Truncated") {
            peers = read_all_pages(node, &filters).await?;
        }
        peers.retain(|peer| peer.peer_id != self.peer_id);
        Ok(peers)
    }

    async fn send_registration(&self, registration: &Value) -> Result<(), DiscoveryError> {
        #[cfg(target_arch = "wasm32")]
        if let Some(result) = self.calls.write(Write::Register(registration)).await {
            return result;
        }
        let node = self.node()?;
        self.protect_visitor().await?;
        if self.is_protected() {
            let token = self.lease.token(&self.peer_id);
            return node.write("/v1/peers", registration, Some(&token)).await;
        }
        let body = self.with_own_token(registration.clone());
        node.write("/register", &body, None).await
    }

    /// An unprotected visitor's peer belongs to its address, which neighbours behind a NAT share.
    pub(crate) async fn protect_visitor(&self) -> Result<(), DiscoveryError> {
        if !self.is_protected() && self.node()?.is_visitor().await? {
            self.lease.protect_if_secret_is_stored();
        }
        Ok(())
    }

    /// This is public only for the crate that exports the original functions to JavaScript.
    #[doc(hidden)]
    pub fn is_protected(&self) -> bool {
        self.lease.is_protected()
    }

    /// Adds the token with which an unprotected visitor keeps its peer at another address.
    fn with_own_token(&self, mut body: Value) -> Value {
        if !self.is_protected() {
            body["lease_token"] = self.lease.token(&self.peer_id).into();
        }
        body
    }

    pub(crate) fn registration(&self) -> MutexGuard<'_, Option<Value>> {
        let registration = self.registration.lock();
        registration.unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn node(&self) -> Result<&Node, DiscoveryError> {
        self.node.as_ref().map_err(Clone::clone)
    }
}

async fn read_all_pages(
    node: &Node,
    filters: &[Parameter<'_>],
) -> Result<Vec<DiscoveredPeer>, DiscoveryError> {
    let (mut peers, mut seen, mut cursor) = (Vec::new(), HashSet::new(), None::<String>);
    // A cache that ignores the query would return the first page forever.
    while seen.insert(cursor.clone()) {
        let query = [filters, &[("cursor", cursor.as_deref())]].concat();
        let (page, _): (Page, _) = node.read("/v1/peers", &query).await?;
        peers.extend(page.peers);
        cursor = page.cursor;
        if cursor.is_none() {
            return Ok(peers);
        }
    }
    Err(not_a_node())
}

/// Sorts by a hash with new keys, which needs no crate for random numbers. In WebAssembly, all
/// pages get the same sequence of keys, so the hash includes the client's own ID.
fn shuffle(peers: &mut [DiscoveredPeer], own_id: &str) {
    let keys = RandomState::new();
    peers.sort_by_cached_key(|peer| {
        let mut hasher = keys.build_hasher();
        (own_id, &peer.peer_id).hash(&mut hasher);
        hasher.finish()
    });
}

/// Omits the endpoint, which may contain a token.
impl fmt::Debug for DiscoveryConfig {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.debug_struct("DiscoveryConfig")
            .field("heartbeat_interval", &self.heartbeat_interval)
            .field("ttl_seconds", &self.ttl_seconds)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for DiscoveryClient {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.debug_struct("DiscoveryClient")
            .field("config", &self.config)
            .field("peer_id", &self.peer_id)
            .field("registered", &self.registered)
            .finish_non_exhaustive()
    }
}
