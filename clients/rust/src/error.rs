// SPDX-License-Identifier: Apache-2.0
//! The error type of all calls.

use std::{error::Error, fmt, ops::Deref};

/// Why a call failed. It contains neither the node's URL nor the access token.
///
/// The original client's errors were strings, so this one also converts to `&str` and `String`.
#[derive(Clone, Debug)]
pub struct DiscoveryError {
    pub(crate) message: String,
    pub(crate) status: Option<u16>,
}

impl DiscoveryError {
    /// Returns the HTTP status, if the server refused the request.
    pub fn status(&self) -> Option<u16> {
        self.status
    }
}

pub(crate) fn error(message: impl Into<String>) -> DiscoveryError {
    let (message, status) = (message.into(), None);
    DiscoveryError { message, status }
}

/// Keeps only the text of the root cause, because reqwest's own errors contain the URL.
pub(crate) fn request_error(failure: reqwest::Error) -> DiscoveryError {
    let mut cause: &dyn Error = &failure.without_url();
    while let Some(source) = cause.source() {
        cause = source;
    }
    let cause = cause.to_string();
    let cause = javascript_message(&cause).unwrap_or(&cause);
    error(format!("the request to the node failed: {cause}"))
}

/// In a browser, reqwest prints an exception as `JsValue(...)`, with a stack trace that has URLs.
fn javascript_message(cause: &str) -> Option<&str> {
    let exception = cause.strip_prefix("JsValue(")?.strip_suffix(')')?;
    if exception.contains("reqwest::errors::TimedOut") {
        return Some("operation timed out");
    }
    exception.lines().next()
}

impl Error for DiscoveryError {}

impl fmt::Display for DiscoveryError {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl Deref for DiscoveryError {
    type Target = str;

    fn deref(&self) -> &str {
        &self.message
    }
}

impl From<DiscoveryError> for String {
    fn from(error: DiscoveryError) -> String {
        error.message
    }
}
