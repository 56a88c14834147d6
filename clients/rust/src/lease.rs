// SPDX-License-Identifier: Apache-2.0
//! The lease token, with which a client proves that it owns its peer.

use std::hash::Hasher;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

const SECRET_DIGITS: usize = 64;

#[derive(Clone, Default)]
pub(crate) struct Lease {
    is_protected: Arc<AtomicBool>,
    token: Arc<Mutex<Option<String>>>,
}

impl Lease {
    pub fn protected_by(token: String) -> Self {
        Self {
            is_protected: Arc::new(true.into()),
            token: Arc::new(Mutex::new(Some(token))),
        }
    }

    /// Whether every change needs the token. Otherwise, only a visitor at a new address needs it.
    pub fn is_protected(&self) -> bool {
        self.is_protected.load(Ordering::Relaxed)
    }

    /// Without a stored secret, protection would lock the restarted program out of its own peer.
    pub fn protect_if_secret_is_stored(&self) {
        if stored_secret().is_some() {
            self.is_protected.store(true, Ordering::Relaxed);
        }
    }

    /// Derives the token on first use, so that a client that only looks up peers stores nothing.
    pub fn token(&self, peer_id: &str) -> String {
        let mut token = self.token.lock().unwrap_or_else(PoisonError::into_inner);
        token.get_or_insert_with(|| derive(peer_id)).clone()
    }
}

/// Without a stored secret, the token is random. A restarted program then still owns its peer at
/// the same address, so that is no reason for a warning.
fn derive(peer_id: &str) -> String {
    let secret = stored_secret().unwrap_or_else(secret::random);
    let key = |at: usize| u64::from_str_radix(&secret[at..at + 16], 16).unwrap_or_default();
    let half = |at: usize| {
        // The replacement, `DefaultHasher`, takes no key and may change between Rust releases.
        #[allow(deprecated)]
        let mut hasher = std::hash::SipHasher::new_with_keys(key(at), key(at + 16));
        hasher.write(peer_id.as_bytes());
        hasher.finish()
    };
    format!("{:016x}{:016x}", half(0), half(32))
}

fn stored_secret() -> Option<String> {
    secret::stored().filter(|text| is_secret(text))
}

fn is_secret(text: &str) -> bool {
    text.len() == SECRET_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Shares `lease.key` with the Python and JavaScript clients.
#[cfg(not(target_arch = "wasm32"))]
mod secret {
    use std::collections::hash_map::RandomState;
    use std::hash::{BuildHasher, Hasher};
    use std::io::{self, Write};
    use std::path::{Path, PathBuf};
    use std::{env, fs};

    /// The standard library seeds `RandomState` from the operating system's secure source.
    pub fn random() -> String {
        let word = |_| format!("{:016x}", RandomState::new().build_hasher().finish());
        (0..super::SECRET_DIGITS / 16).map(word).collect()
    }

    pub fn stored() -> Option<String> {
        let variable = |name| env::var_os(name).filter(|value| !value.is_empty());
        let config = variable("XDG_CONFIG_HOME").map(PathBuf::from);
        let config = config.or_else(|| Some(Path::new(&variable("HOME")?).join(".config")))?;
        let folder = config.join("aurora-p2p");
        let path = folder.join("lease.key");
        if !path.exists() {
            // If another program has just created the file, this fails, and we use its secret.
            let _ = create(&folder, &path);
        }
        // A pipe could block the executor's thread forever.
        let text = path.is_file().then(|| fs::read_to_string(&path))?.ok()?;
        Some(text.trim().into())
    }

    /// Links a complete file to its name, so that nobody reads half of it or overwrites it.
    fn create(folder: &Path, path: &Path) -> io::Result<()> {
        fs::create_dir_all(folder)?;
        let draft = folder.join(format!("tmp{}", &random()[..16]));
        let mut options = fs::OpenOptions::new();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let mut file = options.write(true).create_new(true).open(&draft)?;
        let result = writeln!(file, "{}", random())
            .and_then(|()| file.sync_all())
            .and_then(|()| fs::hard_link(&draft, path));
        fs::remove_file(&draft).and(result)
    }
}

#[cfg(target_arch = "wasm32")]
mod secret {
    use js_sys::{Array, Function, Reflect, Uint8Array};
    use wasm_bindgen::{JsCast, JsValue};

    const STORAGE_KEY: &str = "aurora-lease-secret";

    /// Calls a method of a global object. Workers have no `localStorage`, and pages may be denied.
    fn call(object: &str, method: &str, arguments: &Array) -> Option<JsValue> {
        let object = Reflect::get(&js_sys::global(), &object.into()).ok()?;
        let method = Reflect::get(&object, &method.into()).ok()?;
        let method = method.dyn_into::<Function>().ok()?;
        method.apply(&object, arguments).ok()
    }

    pub fn random() -> String {
        let array = Uint8Array::new_with_length(super::SECRET_DIGITS as u32 / 2);
        call("crypto", "getRandomValues", &Array::of1(&array))
            .expect("the JavaScript runtime has no crypto.getRandomValues");
        let digits = |byte| format!("{byte:02x}");
        array.to_vec().into_iter().map(digits).collect()
    }

    pub fn stored() -> Option<String> {
        let key = JsValue::from(STORAGE_KEY);
        let known = call("localStorage", "getItem", &Array::of1(&key))?;
        known.as_string().or_else(|| {
            let secret = random();
            let arguments = Array::of2(&key, &secret.as_str().into());
            call("localStorage", "setItem", &arguments).map(|_| secret)
        })
    }
}
