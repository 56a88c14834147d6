// SPDX-License-Identifier: Apache-2.0
//! Exports the original client's four discovery functions to JavaScript. As there, `archetypes`
//! are always the caller's own, and errors are strings.
//!
//! The arguments are `JsValue`s, because wasm-bindgen's own conversions do not check them: the
//! port 70000 would become 4464.
#![warn(missing_docs)]

use aurora_wasm_client::{DiscoveryClient, DiscoveryConfig};
use js_sys::{Array, JSON};
use std::{cell::RefCell, collections::HashMap};
use wasm_bindgen::prelude::*;

thread_local! {
    /// The clients of protected peers, by endpoint and ID. A node's `/heartbeat` restores only an
    /// unprotected peer that has expired, so a protected one needs its client to register again.
    static PROTECTED: RefCell<HashMap<[Option<String>; 2], DiscoveryClient>> = RefCell::default();
}

/// Registers a peer for 300 seconds. Returns the string `{"status":"registered"}`.
#[wasm_bindgen]
pub async fn discovery_register(
    #[wasm_bindgen(unchecked_param_type = "string")] endpoint: JsValue,
    #[wasm_bindgen(unchecked_param_type = "string")] peer_id: JsValue,
    #[wasm_bindgen(unchecked_param_type = "string[]")] archetypes: JsValue,
    #[wasm_bindgen(unchecked_param_type = "string")] address: JsValue,
    #[wasm_bindgen(unchecked_param_type = "number | string")] port: JsValue,
) -> Result<String, String> {
    let mut client = client(&endpoint, &peer_id, archetype_list(&archetypes)?)?;
    let (address, port) = (string("address", &address)?, port_number(&port)?);
    client.register(address, port).await?;
    if client.is_protected() {
        let key = [endpoint.as_string(), peer_id.as_string()];
        PROTECTED.with(|all| all.borrow_mut().insert(key, client));
    }
    Ok(r#"{"status":"registered"}"#.into())
}

/// Returns the other peers with the archetype `archetype_filter`, or without it, all other peers.
#[wasm_bindgen(unchecked_return_type = "any[]")]
pub async fn discovery_find_peers(
    #[wasm_bindgen(unchecked_param_type = "string")] endpoint: JsValue,
    #[wasm_bindgen(unchecked_param_type = "string")] peer_id: JsValue,
    #[wasm_bindgen(unchecked_param_type = "string[]")] archetypes: JsValue,
    archetype_filter: Option<js_sys::JsString>,
) -> Result<JsValue, String> {
    let client = client(&endpoint, &peer_id, archetype_list(&archetypes)?)?;
    let filter = archetype_filter.map(|name| string("archetype_filter", &name));
    let peers = client.discover(filter.transpose()?.as_deref()).await?;
    let json = serde_json::to_string(&peers).map_err(|cause| cause.to_string())?;
    JSON::parse(&json).map_err(|cause| format!("cannot convert the peers: {cause:?}"))
}

/// Renews a peer's lease. Returns the string `{"status":"ok"}`.
#[wasm_bindgen]
pub async fn discovery_heartbeat(
    #[wasm_bindgen(unchecked_param_type = "string")] endpoint: JsValue,
    #[wasm_bindgen(unchecked_param_type = "string")] peer_id: JsValue,
) -> Result<String, String> {
    let key = [endpoint.as_string(), peer_id.as_string()];
    let mut client = match PROTECTED.with(|all| all.borrow().get(&key).cloned()) {
        Some(client) => client,
        None => client(&endpoint, &peer_id, Vec::new())?,
    };
    client.registered = true;
    client.heartbeat().await?;
    Ok(r#"{"status":"ok"}"#.into())
}

/// Returns whether the node reports that it is healthy. Throws if the node is unreachable.
#[wasm_bindgen]
pub async fn discovery_health(
    #[wasm_bindgen(unchecked_param_type = "string")] endpoint: JsValue,
) -> Result<bool, String> {
    let client = client(&endpoint, &"".into(), Vec::new())?;
    Ok(client.health_check().await?)
}

fn client(
    endpoint: &JsValue,
    peer_id: &JsValue,
    archetypes: Vec<String>,
) -> Result<DiscoveryClient, String> {
    let config = DiscoveryConfig {
        endpoint: string("endpoint", endpoint)?,
        heartbeat_interval: 30,
        ttl_seconds: 300,
    };
    let peer_id = string("peer_id", peer_id)?;
    Ok(DiscoveryClient::new(config, peer_id, archetypes))
}

fn string(name: &str, value: &JsValue) -> Result<String, String> {
    let text = value.as_string();
    text.ok_or_else(|| format!("{name}: must be a string"))
}

fn archetype_list(value: &JsValue) -> Result<Vec<String>, String> {
    value
        .dyn_ref::<Array>()
        .and_then(|array| array.iter().map(|item| item.as_string()).collect())
        .ok_or_else(|| "Invalid archetypes: must be an array of strings".into())
}

/// Also accepts the text of a form's field. A missing or empty port is 0.
fn port_number(value: &JsValue) -> Result<u16, String> {
    let text = value.as_f64().map(|number| number.to_string());
    let port = match text.or_else(|| value.as_string()) {
        Some(text) if text.trim().is_empty() => Some(0),
        Some(text) => text.trim().parse().ok(),
        None => (value.is_null() || value.is_undefined()).then_some(0),
    };
    port.ok_or_else(|| "port: must be an integer from 0 to 65535".into())
}
