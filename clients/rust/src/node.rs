// SPDX-License-Identifier: Apache-2.0
//! Sends HTTP requests to one node.

use crate::access_token::{is_public, AccessToken};
use crate::error::{error, request_error, DiscoveryError};
use reqwest::{header::HeaderMap, header::HeaderValue, Client, RequestBuilder, Url};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::time::Duration;

const BAD_ENDPOINT: &str =
    "endpoint: must be HOST:PORT, or one HTTP or HTTPS URL without a user name, query or fragment";
/// No valid token is shorter, and redacting a short string would garble the node's message.
const TOKEN_MIN_BYTES: usize = 16;
/// Nodes refuse a longer one.
const LEASE_TOKEN_MAX_BYTES: usize = 128;

/// A query parameter, which is omitted if it has no value.
pub(crate) type Parameter<'a> = (&'a str, Option<&'a str>);

#[derive(Clone)]
pub(crate) struct Node {
    http: Client,
    pub base_url: String,
    pub token: AccessToken,
    pub timeout: Duration,
}

impl Node {
    pub fn new(endpoint: &str) -> Result<Self, DiscoveryError> {
        let mut url = parse_endpoint(endpoint.trim()).ok_or_else(|| error(BAD_ENDPOINT))?;
        let mut token = AccessToken::from_environment();
        // Only the four original routes accept a token in the path, so it moves to a header.
        if let Some((prefix, rest)) = url.clone().path().split_once("/access_token=") {
            let (found, suffix) = rest.split_once('/').unwrap_or((rest, ""));
            token = AccessToken::Fixed(found.into());
            url.set_path(&format!("{prefix}/{suffix}"));
        }
        let builder = Client::builder();
        #[cfg(not(target_arch = "wasm32"))]
        let builder = configure_native(builder, url.host_str().unwrap_or_default());
        Ok(Self {
            http: builder.build().map_err(request_error)?,
            base_url: url.as_str().trim_end_matches('/').into(),
            token,
            timeout: Duration::from_secs(10), // a node may wait 7 s for the peer's home node
        })
    }

    pub async fn read<T: DeserializeOwned>(
        &self,
        path: &str,
        query: &[Parameter<'_>],
    ) -> Result<(T, HeaderMap), DiscoveryError> {
        let url = format!("{}{path}", self.base_url);
        self.send(|| self.http.get(&url).query(query)).await
    }

    /// A public site's proxy adds a public token to requests that have none, so only the node knows
    /// that we are a visitor. Such a site uses HTTPS, and other nodes are spared the request.
    pub async fn is_visitor(&self) -> Result<bool, DiscoveryError> {
        let (token, _) = self.token.candidates();
        if !token.trim().is_empty() || !self.base_url.starts_with("https:") {
            return Ok(is_public(&token));
        }
        match self.read::<Value>("/v1", &[]).await {
            Ok((routes, _)) => Ok(routes["visitor"] == true),
            // Another kind of proxy may refuse this route, or have a web page there.
            Err(failure) if failure.message == not_a_node().message => Ok(false),
            Err(failure) if matches!(failure.status, None | Some(429 | 502..=504)) => Err(failure),
            Err(_) => Ok(false),
        }
    }

    pub async fn write(
        &self,
        path: &str,
        body: &Value,
        lease_token: Option<&str>,
    ) -> Result<(), DiscoveryError> {
        let url = format!("{}{path}", self.base_url);
        let request = || self.http.post(&url).json(body);
        self.change(request, lease_token).await
    }

    pub async fn delete_peer(&self, id: &str, lease_token: &str) -> Result<(), DiscoveryError> {
        if matches!(id, "" | "." | "..") {
            return Err(error(format!("peer_id: no URL can contain {id:?}")));
        }
        let segment: String = id.bytes().map(|byte| format!("%{byte:02X}")).collect();
        let url = format!("{}/v1/peers/{segment}", self.base_url);
        let request = || self.http.delete(&url);
        match self.change(request, Some(lease_token)).await {
            // Any other 404 means that the endpoint is wrong.
            Err(gone) if gone.status == Some(404) && gone.starts_with("unknown peer") => Ok(()),
            result => result,
        }
    }

    async fn change(
        &self,
        request: impl Fn() -> RequestBuilder,
        lease_token: Option<&str>,
    ) -> Result<(), DiscoveryError> {
        let is_valid = |token: &str| {
            (1..=LEASE_TOKEN_MAX_BYTES).contains(&token.len())
                && token.bytes().all(|byte| byte.is_ascii_graphic())
        };
        if !lease_token.map_or(true, is_valid) {
            let rule = format!("1 to {LEASE_TOKEN_MAX_BYTES} ASCII characters without spaces");
            return Err(error(format!("lease token: must be {rule}")));
        }
        let authorized = || match lease_token {
            Some(token) => request().bearer_auth(token),
            None => request(),
        };
        let (response, _): (Value, _) = self.send(authorized).await?;
        response.get("peer_id").map(drop).ok_or_else(not_a_node)
    }

    /// Repeats a refused request with each fallback token. If all are refused, the first refusal
    /// is the error, because it is about the token that the user meant.
    async fn send<T: DeserializeOwned>(
        &self,
        request: impl Fn() -> RequestBuilder,
    ) -> Result<(T, HeaderMap), DiscoveryError> {
        let (token, fallbacks) = self.token.candidates();
        let refusal = match self.send_once(request(), &token).await {
            Err(failure) if is_refusal(&failure) => failure,
            result => return result,
        };
        for fallback in fallbacks {
            let result = self.send_once(request(), &fallback).await;
            if !matches!(&result, Err(failure) if is_refusal(failure)) {
                self.token.report_refusal(&token, &refusal);
                return result;
            }
        }
        Err(refusal)
    }

    async fn send_once<T: DeserializeOwned>(
        &self,
        mut request: RequestBuilder,
        token: &str,
    ) -> Result<(T, HeaderMap), DiscoveryError> {
        let token = token.trim();
        if !token.is_empty() {
            let mut header = HeaderValue::from_str(token)
                .map_err(|_| error("access token: must not contain control characters"))?;
            header.set_sensitive(true);
            request = request.header("X-Api-Key", header);
        }
        // In a browser, reqwest panics if `setTimeout` cannot represent the time, above 24 days.
        let timeout = match cfg!(target_arch = "wasm32") {
            true => self.timeout.min(Duration::from_millis(i32::MAX as u64)),
            false => self.timeout,
        };
        let request = request.timeout(timeout);
        let response = request.send().await.map_err(request_error)?;
        let (status, headers) = (response.status(), response.headers().clone());
        let body = response.bytes().await.map_err(request_error)?;
        if status.is_success() {
            let parsed = serde_json::from_slice(&body).map_err(|_| not_a_node())?;
            return Ok((parsed, headers));
        }
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let reason = body["error"].as_str().unwrap_or("the request was refused");
        // A reverse proxy's message may quote the request.
        let mut message = format!("{reason} (HTTP {status})").replace(&self.base_url, "[node]");
        if token.len() >= TOKEN_MIN_BYTES {
            message = message.replace(token, "[token]");
        }
        let status = Some(status.as_u16());
        Err(DiscoveryError { message, status })
    }
}

/// In WebAssembly, reqwest has `timeout` only since 0.12.13. Rust prefers that method to this one,
/// which keeps programs with an older reqwest compiling.
#[cfg(target_arch = "wasm32")]
#[allow(dead_code)]
trait MissingTimeout: Sized {
    fn timeout(self, _: Duration) -> Self {
        self
    }
}

#[cfg(target_arch = "wasm32")]
impl MissingTimeout for RequestBuilder {}

fn is_refusal(failure: &DiscoveryError) -> bool {
    matches!(failure.status, Some(401 | 403))
}

pub(crate) fn not_a_node() -> DiscoveryError {
    error("the response is not the JSON that an Aurora node returns; check the endpoint")
}

fn parse_endpoint(text: &str) -> Option<Url> {
    let (_, port) = text.split('/').next()?.rsplit_once(':')?;
    let scheme = port.parse::<u16>().map_or("", |_| "http://");
    let url = Url::parse(&format!("{scheme}{text}")).ok()?;
    let has_extras = url.password().or_else(|| url.query()).is_some() || text.contains(['#', ',']);
    let is_http = matches!(url.scheme(), "http" | "https");
    (is_http && url.username().is_empty() && !has_extras).then_some(url)
}

/// A redirect would pass the token to another server, and a proxy cannot reach loopback.
#[cfg(not(target_arch = "wasm32"))]
fn configure_native(builder: reqwest::ClientBuilder, host: &str) -> reqwest::ClientBuilder {
    let builder = builder.redirect(reqwest::redirect::Policy::none());
    match host.replace(['[', ']'], "").parse::<std::net::IpAddr>() {
        Ok(ip) if ip.is_loopback() => builder.no_proxy(),
        _ if host == "localhost" => builder.no_proxy(),
        _ => builder,
    }
}
