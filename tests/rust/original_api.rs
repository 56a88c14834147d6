// SPDX-License-Identifier: Apache-2.0
//! Uses the crate in each way that the original project does. The test is that this compiles.

use aurora_wasm_client::discovery::{DiscoveryClient, DiscoveryConfig};
pub use aurora_wasm_client::{
    DiscoveredPeer, DiscoveryClient as Client, DiscoveryConfig as Config,
};

/// Stands in for wasm-bindgen's type, with the same signature of `from_str`.
pub struct JsValue;

impl JsValue {
    fn from_str(_: &str) -> JsValue {
        JsValue
    }
}

pub async fn documented_usage(
    endpoint: String,
    peer_id: String,
    archetypes: Vec<String>,
    address: String,
) -> Result<Vec<DiscoveredPeer>, String> {
    #[rustfmt::skip]
    let config = DiscoveryConfig { endpoint, heartbeat_interval: 30, ttl_seconds: 300 };
    let mut client = DiscoveryClient::new(config, peer_id, archetypes);
    client.register(address, 9000).await?;
    let peers = client.discover(Some("worker")).await?;
    Ok(peers)
}

pub async fn writes(config: Config, address: String, port: u16) -> Result<(), JsValue> {
    let mut client = Client::new(config, "peer".to_string(), vec![]);
    client
        .register(address, port)
        .await
        .map_err(|e| JsValue::from_str(&e))?;
    client.registered = true;
    client.heartbeat().await.map_err(|e| JsValue::from_str(&e))
}

pub async fn reads(client: &Client, filter: Option<String>) -> Result<bool, JsValue> {
    let peers = client
        .discover(filter.as_deref())
        .await
        .map_err(|e| JsValue::from_str(&e))?;
    serde_json::to_value((client, &peers)).map_err(|_| JsValue)?;
    client
        .health_check()
        .await
        .map_err(|e| JsValue::from_str(&e))
}
