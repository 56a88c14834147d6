// SPDX-License-Identifier: Apache-2.0
//! Creates a client from the JSON in its argument. Each input line is a call, as a JSON array, and
//! gets one line of JSON with the result.

use aurora_wasm_client::{DiscoveryClient, DiscoveryError};
use serde_json::{from_str, from_value, json, Value};
use std::{error::Error, sync::Mutex, time::Duration};

/// The crate's warnings since the last call.
static WARNINGS: Mutex<Vec<String>> = Mutex::new(Vec::new());

struct Logger;

impl log::Log for Logger {
    fn enabled(&self, metadata: &log::Metadata) -> bool {
        metadata.target().starts_with("aurora")
    }

    fn log(&self, record: &log::Record) {
        if self.enabled(record.metadata()) {
            WARNINGS.lock().unwrap().push(record.args().to_string());
        }
    }

    fn flush(&self) {}
}

async fn call(client: &mut DiscoveryClient, words: Value) -> Result<Value, DiscoveryError> {
    let argument = words[1].as_str();
    Ok(match words[0].as_str().unwrap() {
        "register" => json!(client.register(argument.unwrap_or("").into(), 9000).await?),
        "heartbeat" => json!(client.heartbeat().await?),
        "set_metadata" => json!(client.set_metadata(words[1].clone()).await?),
        "deregister" => json!(client.deregister().await?),
        "clone_after_deregister" => {
            let clone = client.clone();
            client.deregister().await?;
            json!(clone.heartbeat().await?)
        }
        "instances" => json!(client.instances(argument.unwrap()).await?),
        "discover" => json!(client.discover(argument).await?),
        "sample" => {
            let size = words[2].as_u64().unwrap_or(5) as usize;
            json!(client.discover_sample(argument, size).await?)
        }
        "health_check" => json!(client.health_check().await?),
        "serialize" => json!(client),
        other => panic!("unknown call {other}"),
    })
}

async fn serve() -> Result<(), Box<dyn Error + Send + Sync>> {
    let options: Value = from_str(&std::env::args().nth(1).unwrap())?;
    let mut client = DiscoveryClient::new(
        from_value(options.clone())?,
        from_value(options["peer_id"].clone())?,
        from_value(options["archetypes"].clone())?,
    );
    client.registered |= options["registered"] == true;
    if let Some(token) = options["token"].as_str() {
        client = client.with_token(token);
    }
    client = client.with_metadata(options["metadata"].clone());
    if let Some(token) = options["lease_token"].as_str() {
        client = client.with_lease_token(token);
    }
    if let Some(ms) = options["timeout_ms"].as_u64() {
        client = client.with_timeout(Duration::from_millis(ms));
    }
    let mut line = String::new();
    while std::io::stdin().read_line(&mut line)? > 0 {
        let words = from_str(&std::mem::take(&mut line))?;
        let mut result = match call(&mut client, words).await {
            Ok(value) => json!({"ok": value, "logged": format!("{client:?}")}),
            Err(error) => {
                let logged = format!("{client:?} {error} {error:?} {:?}", error.source());
                json!({"error": error.to_string(), "status": error.status(), "logged": logged})
            }
        };
        result["warnings"] = json!(std::mem::take(&mut *WARNINGS.lock().unwrap()));
        println!("{result}");
    }
    Ok(())
}

#[tokio::main]
async fn main() {
    log::set_logger(&Logger).unwrap();
    log::set_max_level(log::LevelFilter::Warn);
    // `spawn` compiles only if the futures of all calls are `Send`.
    tokio::spawn(serve()).await.unwrap().unwrap();
}
