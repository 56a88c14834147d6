// SPDX-License-Identifier: Apache-2.0
//! The error type of calls.

use super::js;
use crate::DiscoveryError;
use std::{error::Error, fmt};
use wasm_bindgen::{JsError, JsValue};

/// The kind of a failure. Each one stands for a `code` of the JavaScript library.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// An argument is invalid. Nothing was sent.
    Invalid,
    /// The node or its JavaScript library could not be reached, or the call has broken.
    Unreachable,
    /// No response arrived in time.
    Timeout,
    /// The request or the reply is larger than allowed.
    TooLarge,
    /// The node is temporarily unavailable, or the other peer has closed the call.
    Unavailable,
    /// The cluster does not know the peer.
    UnknownPeer,
    /// The access token or the lease token does not allow this.
    Forbidden,
    /// Another tab has registered this client's ID later, and gets the answers to its calls.
    Conflict,
    /// The node has rejected the request, or the other peer does not accept calls.
    Refused,
    /// No node is reachable over WebSocket, which calls require.
    NoWebsocket,
    /// There is no `RTCPeerConnection`, as in a web worker.
    NoWebrtc,
    /// There is no network path to the other peer.
    NoPath,
    /// One side's WebRTC implementation has rejected an offer or an answer.
    NegotiationFailed,
    /// The node, or the other peer's library, is too old.
    Unsupported,
    /// The other end has not proved that it holds the key of its ID.
    Unverified,
    /// The pool has no available worker.
    Nobody,
    /// The handler's queue is full. The handler has not run.
    Busy,
    /// The pool's worker was lost, and may have run the request.
    Lost,
    /// The other peer has no request handler.
    NoHandler,
    /// The other peer has stopped while the request was running.
    DrainTimeout,
    /// The handler has reported an error, or serde_json cannot represent the data.
    Failed,
    /// The client has deregistered.
    Aborted,
    /// Any other failure.
    Other,
}

impl ErrorKind {
    fn from_code(code: &str) -> Self {
        match code {
            "invalid" => Self::Invalid,
            "unreachable" => Self::Unreachable,
            "timeout" => Self::Timeout,
            "too-large" => Self::TooLarge,
            "unavailable" => Self::Unavailable,
            "unknown-peer" => Self::UnknownPeer,
            "forbidden" => Self::Forbidden,
            "conflict" => Self::Conflict,
            "refused" => Self::Refused,
            "no-websocket" => Self::NoWebsocket,
            "no-webrtc" => Self::NoWebrtc,
            "no-path" => Self::NoPath,
            "negotiation-failed" => Self::NegotiationFailed,
            "unsupported" => Self::Unsupported,
            "unverified" => Self::Unverified,
            "nobody" => Self::Nobody,
            "busy" => Self::Busy,
            "lost" => Self::Lost,
            "no-handler" => Self::NoHandler,
            "drain-timeout" => Self::DrainTimeout,
            "failed" => Self::Failed,
            "aborted" => Self::Aborted,
            _ => Self::Other,
        }
    }
}

/// Why a call or a request failed. It contains neither the node's URL nor the access token.
#[derive(Clone, Debug)]
pub struct CallError {
    kind: ErrorKind,
    cause: DiscoveryError,
    peer_id: Option<String>,
}

impl CallError {
    /// Returns the kind of failure. Test this, and not the message.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// Returns the peer that has failed, if it is known.
    pub fn peer_id(&self) -> Option<&str> {
        self.peer_id.as_deref()
    }

    pub(super) fn new(kind: ErrorKind, cause: DiscoveryError) -> Self {
        Self {
            kind,
            cause,
            peer_id: None,
        }
    }

    pub(super) fn from_js(error: JsValue) -> Self {
        let text = |name| js::text_of(&error, name);
        let mut message = text("message").unwrap_or_else(|| "JavaScript threw an error".into());
        if let Some(endpoint) = text("endpoint") {
            message = message.replace(&endpoint, "[node]");
        }
        let mut cause = crate::error::error(message);
        cause.status = js::status_of(&error);
        let kind = ErrorKind::from_code(&text("code").unwrap_or_default());
        Self {
            kind,
            cause,
            peer_id: text("peerId"),
        }
    }
}

impl Error for CallError {}

impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        self.cause.fmt(f)
    }
}

impl From<CallError> for DiscoveryError {
    fn from(error: CallError) -> Self {
        error.cause
    }
}

impl From<CallError> for String {
    fn from(error: CallError) -> Self {
        error.cause.into()
    }
}

impl From<CallError> for JsValue {
    fn from(error: CallError) -> Self {
        JsError::new(&error.cause).into()
    }
}
