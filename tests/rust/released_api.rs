// SPDX-License-Identifier: Apache-2.0
//! Uses what releases export beyond the original project's API, and their serialized structs.
//! This program must keep working, so only add to it.

use aurora_wasm_client::discovery::{DiscoveredPeer, DiscoveryError};
use aurora_wasm_client::{DiscoveryClient, DiscoveryConfig};
use serde_json::{from_value, json, Value};
use std::{error::Error, fmt::Debug, time::Duration};

fn has_common_traits<T: Clone + Debug + Send + Sync>() {}
fn is_comparable<T: Eq>() {}
fn is_error<T: Error + Into<String>>() {}

async fn since_1_10(client: &DiscoveryClient) -> Result<Vec<DiscoveredPeer>, DiscoveryError> {
    client.discover_sample(Some("web"), 5_usize).await
}

fn main() {
    let _ = since_1_10;
    has_common_traits::<(DiscoveryClient, DiscoveryConfig)>();
    has_common_traits::<(DiscoveredPeer, DiscoveryError)>();
    is_comparable::<DiscoveredPeer>();
    is_error::<DiscoveryError>();
    let _: fn(&DiscoveryError) -> Option<u16> = DiscoveryError::status;
    let _: fn(&DiscoveryClient) -> Duration = DiscoveryClient::heartbeat_interval;
    let _: fn(DiscoveryClient, String) -> DiscoveryClient = DiscoveryClient::with_token;
    let _: fn(DiscoveryClient, Duration) -> DiscoveryClient = DiscoveryClient::with_timeout;

    let saved = json!({
        "peer_id": "db-1", "address": "192.0.2.7", "port": 5432, "archetypes": ["db"],
        "last_seen": "2027-01-02T12:01:00.123000", "health": "healthy", "metadata": {"k": 1}
    });
    let peer: DiscoveredPeer = from_value(saved.clone()).unwrap();
    assert_contains(&json!(peer), &saved);
    let _: [String; 4] = [peer.peer_id, peer.address, peer.last_seen, peer.health];
    let _: (u16, Vec<String>, Value) = (peer.port, peer.archetypes, peer.metadata);

    let saved = json!({
        "config": {"endpoint": "http://node:4780", "heartbeat_interval": 30, "ttl_seconds": 300},
        "peer_id": "me", "archetypes": ["web"], "registered": false
    });
    let config = from_value(saved["config"].clone()).unwrap();
    let client = DiscoveryClient::new(config, "me".into(), vec!["web".into()]);
    assert_contains(&json!(client), &saved);
}

fn assert_contains(current: &Value, released: &Value) {
    for (name, value) in released.as_object().unwrap() {
        assert_eq!(&current[name], value, "{name}");
    }
}
