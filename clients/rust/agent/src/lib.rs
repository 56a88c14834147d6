// SPDX-License-Identifier: Apache-2.0
//! An agent that sends a tensor to a pool and to another agent, and doubles the tensors it gets.

use aurora_wasm_client::browser::{Data, HandlerOptions, IncomingRequest, Reply, Request};
use aurora_wasm_client::{DiscoveryClient, DiscoveryConfig};
use serde_json::json;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
pub struct Agent(DiscoveryClient);

#[wasm_bindgen]
impl Agent {
    /// Registers the agent, and answers requests until its page is closed.
    pub async fn start(endpoint: String, peer_id: String) -> Result<Agent, JsError> {
        let config = DiscoveryConfig {
            endpoint,
            heartbeat_interval: 10,
            ttl_seconds: 30,
        };
        let client = DiscoveryClient::new(config, peer_id, vec!["browser".into()])
            .with_metadata(json!({ "model": "double" }));
        let options = HandlerOptions {
            max_bytes: Some(1_000_000),
            ..Default::default()
        };
        client.handle_requests(options, double).await?;
        Ok(Agent(client))
    }

    /// Sends the tensor to a worker of the pool `inference`.
    pub async fn ask_pool(&self, tensor: Vec<f32>) -> Result<Vec<f32>, JsError> {
        let pool = self.0.pool("inference").await?;
        let (bytes, description) = (encode(&tensor), json!({ "shape": [1, tensor.len()] }));
        let request = Request::bytes(&bytes).with_description(description);
        let reply = pool.request(request.with_repeat()).await?;
        decode(&reply.data).map_err(JsError::new)
    }

    /// Sends the tensor to another agent.
    pub async fn ask_agent(&self, tensor: Vec<f32>) -> Result<Vec<f32>, JsError> {
        let peers = self.0.discover(Some("browser")).await?;
        let peer = peers.iter().find(|peer| peer.metadata["model"] == "double");
        let peer = peer.ok_or_else(|| JsError::new("open this page in a second tab"))?;
        let channel = self.0.connect_to_peer(peer).await?;
        let reply = channel.request(Request::bytes(&encode(&tensor))).await?;
        decode(&reply.data).map_err(JsError::new)
    }
}

async fn double(request: IncomingRequest) -> Result<Reply, &'static str> {
    let tensor: Vec<f32> = decode(&request.data)?.iter().map(|x| x * 2.0).collect();
    Ok(Reply::bytes(encode(&tensor)))
}

fn encode(tensor: &[f32]) -> Vec<u8> {
    tensor.iter().flat_map(|x| x.to_le_bytes()).collect()
}

fn decode(data: &Data) -> Result<Vec<f32>, &'static str> {
    let bytes = data.as_bytes().filter(|bytes| bytes.len() % 4 == 0);
    let floats = bytes.ok_or("the data must be 32-bit floats")?.chunks(4);
    Ok(floats
        .map(|x| f32::from_le_bytes([x[0], x[1], x[2], x[3]]))
        .collect())
}
