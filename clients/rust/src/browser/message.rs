// SPDX-License-Identifier: Apache-2.0
//! Requests and replies, and their conversion to and from JavaScript.

use super::{js, CallError, ErrorKind};
use crate::error::error;
use serde_json::{json, Value};
use std::time::Duration;
use wasm_bindgen::JsValue;

/// The content of a reply, or of an incoming request.
#[derive(Clone, Debug, PartialEq)]
pub enum Data {
    /// Bytes, such as a tensor.
    Bytes(Vec<u8>),
    /// Any JSON value. Sending an integer of 2^53 or more fails, and a received one is rounded.
    Json(Value),
}

impl Data {
    /// Returns the bytes, or `None` for JSON.
    pub fn as_bytes(&self) -> Option<&[u8]> {
        match self {
            Self::Bytes(bytes) => Some(bytes),
            Self::Json(_) => None,
        }
    }

    /// Returns the JSON, or `None` for bytes.
    pub fn as_json(&self) -> Option<&Value> {
        match self {
            Self::Bytes(_) => None,
            Self::Json(value) => Some(value),
        }
    }
}

/// A request to send. It borrows its bytes, which the library copies when it sends them.
#[derive(Clone, Debug)]
#[must_use]
pub struct Request<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) json: Option<String>,
    pub(super) options: Value,
}

impl<'a> Request<'a> {
    /// Creates a request of bytes.
    pub fn bytes(bytes: &'a [u8]) -> Self {
        Self {
            bytes,
            json: None,
            options: Value::Null,
        }
    }

    /// Creates a request of JSON.
    pub fn json(value: Value) -> Self {
        Self {
            json: Some(value.to_string()),
            ..Self::bytes(&[])
        }
    }

    /// Adds up to 16 KiB of JSON about the data, such as a tensor's shape.
    pub fn with_description(self, description: Value) -> Self {
        self.with("description", description)
    }

    /// Sets how long to wait without progress of the data. The default is 120 seconds.
    pub fn with_timeout(self, timeout: Duration) -> Self {
        self.with("timeout", json!(timeout.as_secs_f64() * 1000.0))
    }

    /// Sets the largest reply or part to accept. The default is 256 MiB.
    pub fn with_max_bytes(self, max_bytes: usize) -> Self {
        self.with("maxBytes", json!(max_bytes))
    }

    /// Only for a pool: lets the request run up to three times, if its workers are lost.
    pub fn with_repeat(self) -> Self {
        self.with("repeat", json!(true))
    }

    /// Only for a pool: sets how long to wait for a worker. The default is 30 seconds.
    pub fn with_wait(self, wait: Duration) -> Self {
        self.with("wait", json!(wait.as_secs_f64() * 1000.0))
    }

    fn with(mut self, name: &str, value: Value) -> Self {
        self.options[name] = value;
        self
    }
}

/// A reply, or one part of a streamed reply.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Reply {
    /// The handler's result.
    pub data: Data,
    /// The handler's description, or `Null`.
    pub description: Value,
    /// The worker that has replied, if the request went to a pool.
    pub peer_id: Option<String>,
}

impl Reply {
    /// Creates a handler's reply of bytes.
    pub fn bytes(bytes: Vec<u8>) -> Self {
        Data::Bytes(bytes).into()
    }

    /// Creates a handler's reply of JSON.
    pub fn json(value: Value) -> Self {
        Data::Json(value).into()
    }

    /// Adds up to 16 KiB of JSON about the data.
    #[must_use]
    pub fn with_description(self, description: Value) -> Self {
        Self {
            description,
            ..self
        }
    }

    /// Also reads an incoming request, which has the same fields.
    pub(super) fn from_js(message: &JsValue) -> Result<Self, CallError> {
        let data = match js::bytes_of(message) {
            Some(bytes) => Data::Bytes(bytes),
            None => Data::Json(json_field(message, "data")?),
        };
        let description = json_field(message, "description")?;
        Ok(Self {
            data,
            description,
            peer_id: js::text_of(message, "peerId"),
        })
    }
}

impl From<Data> for Reply {
    fn from(data: Data) -> Self {
        Self {
            data,
            description: Value::Null,
            peer_id: None,
        }
    }
}

pub(super) fn text_unless_null(value: &Value) -> Option<String> {
    (!value.is_null()).then(|| value.to_string())
}

/// JavaScript accepts deeper nesting than serde_json, and unpaired surrogates.
fn json_field(message: &JsValue, name: &str) -> Result<Value, CallError> {
    let text = js::json_of(message, name).map_err(CallError::from_js)?;
    serde_json::from_str(text.as_deref().unwrap_or("null")).map_err(|cause| {
        let cause = error(format!("{name}: Rust cannot represent this JSON: {cause}"));
        CallError::new(ErrorKind::Failed, cause)
    })
}
