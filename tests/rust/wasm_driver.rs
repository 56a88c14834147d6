// SPDX-License-Identifier: Apache-2.0
//! Lets test_browser.py and the benchmark use the crate's calls from a page.

use aurora_wasm_client::browser::*;
use aurora_wasm_client::{DiscoveryClient, DiscoveryConfig};
use futures_util::future::{select, Either, FutureExt};
use js_sys::Promise;
use serde_json::{json, Value};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

const _: fn(DiscoveryClient) -> Box<dyn Send + Sync> = |client| Box::new(client);

static RUNNING: AtomicU32 = AtomicU32::new(0);

/// Returns how many handlers wait forever, and have not been dropped.
#[wasm_bindgen]
pub fn running_handlers() -> u32 {
    RUNNING.load(Relaxed)
}

struct Running;

impl Drop for Running {
    fn drop(&mut self) {
        RUNNING.fetch_sub(1, Relaxed);
    }
}

async fn answer(request: IncomingRequest) -> Result<Reply, &'static str> {
    match request.data.as_json().and_then(Value::as_str) {
        Some("fail") => Err("as requested"),
        Some("hang") => {
            RUNNING.fetch_add(1, Relaxed);
            let _running = Running;
            std::future::pending().await
        }
        Some("panic") => panic!("as requested"),
        Some("panic later") => {
            JsFuture::from(Promise::resolve(&JsValue::NULL)).await.ok();
            panic!("as requested")
        }
        Some("who") => {
            JsFuture::from(Promise::resolve(&JsValue::NULL)).await.ok();
            Ok(Reply::json(json!([request.peer_id, request.is_verified])))
        }
        _ => Ok(Reply::from(request.data).with_description(request.description)),
    }
}

fn describe(error: CallError) -> String {
    format!("{:?}: {error}", error.kind())
}

fn show(reply: Result<Reply, CallError>) -> Result<String, String> {
    let reply = reply.map_err(describe)?;
    let data = match reply.data {
        Data::Bytes(bytes) => json!({ "bytes": bytes }),
        Data::Json(value) => value,
    };
    Ok(json!([data, reply.description]).to_string())
}

fn request_of(text: &str) -> Request<'static> {
    Request::json(serde_json::from_str(text).unwrap()).with_description(json!("from Rust"))
}

#[wasm_bindgen]
pub struct Client(DiscoveryClient);

#[wasm_bindgen]
impl Client {
    #[wasm_bindgen(constructor)]
    pub fn new(endpoint: String, peer_id: String, library_url: Option<String>) -> Client {
        let config = DiscoveryConfig {
            endpoint,
            heartbeat_interval: 30,
            ttl_seconds: 300,
        };
        let client = DiscoveryClient::new(config, peer_id, vec!["browser".into()])
            .with_timeout(std::time::Duration::from_secs(100));
        Client(match library_url {
            Some(url) => client.with_library_url(url),
            None => client,
        })
    }

    pub async fn register(&mut self, address: String, port: u16) -> Result<(), String> {
        Ok(self.0.register(address, port).await?)
    }

    pub async fn heartbeat(&self) -> Result<(), String> {
        Ok(self.0.heartbeat().await?)
    }

    pub async fn set_metadata(&mut self, text: String) -> Result<(), String> {
        Ok(self
            .0
            .set_metadata(serde_json::from_str(&text).unwrap())
            .await?)
    }

    pub async fn deregister(&mut self) -> Result<(), String> {
        Ok(self.0.deregister().await?)
    }

    pub async fn serve(&self, max_bytes: Option<usize>) -> Result<(), String> {
        let options = HandlerOptions {
            max_bytes,
            ..Default::default()
        };
        self.0
            .handle_requests(options, answer)
            .await
            .map_err(describe)
    }

    pub async fn connect(&self, peer_id: String) -> Result<Link, String> {
        let channel = self.0.connect(&peer_id).await.map_err(describe)?;
        Ok(Link(channel, Vec::new()))
    }

    pub async fn pool_parts(&self, id: String, text: String) -> Result<Reader, String> {
        let pool = self.0.pool_of_ids(&[&id]).await.map_err(describe)?;
        Ok(Reader(pool.parts(request_of(&text))))
    }
}

/// A channel, and the data for `echo`.
#[wasm_bindgen]
pub struct Link(Channel, Vec<u8>);

#[wasm_bindgen]
impl Link {
    pub async fn request(&self, text: String) -> Result<String, String> {
        show(self.0.request(request_of(&text)).await)
    }

    /// Drops the request's future when the promise resolves.
    pub async fn request_until(&self, text: String, end: Promise) -> bool {
        let request = self.0.request(request_of(&text)).boxed_local();
        matches!(select(request, JsFuture::from(end)).await, Either::Right(_))
    }

    pub fn parts(&self, text: String) -> Reader {
        Reader(self.0.parts(request_of(&text)))
    }

    pub fn fill(&mut self, size: usize) {
        self.1 = (0..size).map(|index| (index % 251) as u8).collect();
    }

    /// Sends the data `count` times. Returns whether each reply has the same size, or bytes.
    pub async fn echo(&self, count: u32, compares: bool) -> Result<bool, String> {
        let mut is_same = true;
        for _ in 0..count {
            let reply = self
                .0
                .request(Request::bytes(&self.1))
                .await
                .map_err(describe)?;
            let bytes = reply.data.as_bytes().unwrap_or_default();
            is_same &= bytes.len() == self.1.len() && (!compares || bytes == self.1);
        }
        Ok(is_same)
    }
}

#[wasm_bindgen]
pub struct Reader(Parts);

#[wasm_bindgen]
impl Reader {
    pub async fn next(&mut self) -> Result<Option<String>, String> {
        self.0.next().await.map(show).transpose()
    }
}
