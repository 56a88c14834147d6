// SPDX-License-Identifier: Apache-2.0
//! The access token that a client sends: a fixed one, or the latest from a file.

use crate::error::DiscoveryError;
use serde_json::Value;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{env, fs};

/// The Python client reads as much, which is far more than a token needs.
const FILE_MAX_BYTES: u64 = 8192;

/// An empty string stands for no token.
#[derive(Clone)]
pub(crate) enum AccessToken {
    Fixed(String),
    File(Arc<Mutex<TokenFile>>),
}

#[derive(Default)]
pub(crate) struct TokenFile {
    path: PathBuf,
    latest: String,
    /// The last token before `latest` that was not refused.
    previous: String,
    is_refused: bool,
    is_unreadable: bool,
}

impl AccessToken {
    pub fn from_environment() -> Self {
        let token = env::var("AURORA_API_KEY").unwrap_or_default();
        match env::var_os("AURORA_API_KEY_FILE") {
            Some(path) if token.is_empty() && !path.is_empty() => {
                Self::File(Arc::new(Mutex::new(TokenFile {
                    path: path.into(),
                    ..TokenFile::default()
                })))
            }
            _ => Self::Fixed(token),
        }
    }

    /// Returns the token for the next request, and those to try if it is refused: the file's
    /// previous token, and then none. The file may be meant for another program, so its token must
    /// not fail a request that needs no token.
    pub fn candidates(&self) -> (String, Vec<String>) {
        let mut file = match self {
            Self::Fixed(token) => return (token.clone(), Vec::new()),
            Self::File(file) => lock(file),
        };
        file.refresh();
        let mut fallbacks = vec![file.previous.clone(), String::new()];
        fallbacks.dedup();
        fallbacks.retain(|token| *token != file.latest);
        (file.latest.clone(), fallbacks)
    }

    /// Records that a fallback had to replace `token`, and warns once for each such token.
    pub fn report_refusal(&self, token: &str, refusal: &DiscoveryError) {
        if let Self::File(file) = self {
            let mut file = lock(file);
            if file.latest == token && !file.is_refused {
                file.is_refused = true;
                let path = file.path.display();
                log::warn!("the access token in {path} was refused: {refusal}");
            }
        }
    }
}

impl TokenFile {
    /// Keeps the latest token if the file has none, as while another program rewrites it.
    fn refresh(&mut self) {
        let result = read_token(&self.path);
        match &result {
            Ok(token) if *token != self.latest => {
                let replaced = std::mem::replace(&mut self.latest, token.clone());
                if !self.is_refused {
                    self.previous = replaced;
                }
                self.is_refused = false;
            }
            Err(cause) if !self.is_unreadable => {
                let path = self.path.display();
                log::warn!("cannot read an access token from {path}: {cause}");
            }
            _ => {}
        }
        self.is_unreadable = result.is_err();
    }
}

/// Returns whether this is a token of `aurora token new --can public`, from its base64url payload.
pub(crate) fn is_public(token: &str) -> bool {
    const DIGITS: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let payload = token.split('.').nth(1).unwrap_or_default();
    let digits: Vec<_> = payload.chars().filter_map(|c| DIGITS.find(c)).collect();
    // Each byte lies within two digits, and each fourth digit starts no byte.
    let pairs = digits.windows(2).enumerate().filter(|(at, _)| at % 4 != 3);
    let bytes = pairs.map(|(at, pair)| ((pair[0] * 64 + pair[1]) >> (4 - at % 4 * 2)) as u8);
    let claims: Value = serde_json::from_slice(&bytes.collect::<Vec<_>>()).unwrap_or_default();
    claims.get("public_scope").is_some()
}

fn lock(file: &Mutex<TokenFile>) -> MutexGuard<'_, TokenFile> {
    file.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Like the `aurora` command, skips a byte order mark, blank lines and comments.
fn read_token(path: &Path) -> io::Result<String> {
    let invalid = |cause| io::Error::new(io::ErrorKind::InvalidData, cause);
    // A pipe could block the executor's thread forever.
    if !fs::metadata(path)?.is_file() {
        return Err(invalid("it is not a regular file"));
    }
    let mut bytes = Vec::new();
    let file = fs::File::open(path)?;
    file.take(FILE_MAX_BYTES).read_to_end(&mut bytes)?;
    String::from_utf8_lossy(&bytes)
        .lines()
        .map(|line| line.trim_start_matches(['\u{feff}', ' ', '\t']))
        .filter_map(|line| line.split(|c: char| !c.is_ascii_graphic()).next())
        .find(|word| !word.is_empty() && !word.starts_with('#'))
        .map(String::from)
        .ok_or_else(|| invalid("it contains none"))
}
