// SPDX-License-Identifier: Apache-2.0
//! Declares the functions of glue.js, and turns their promises into futures.
//!
//! This does not use wasm-bindgen-futures. Cargo needs every target's dependencies even for a
//! native build, and Debian 12 lacks that crate.

use super::CallError;
use futures_channel::oneshot;
use futures_util::future::{poll_fn, FutureExt, LocalBoxFuture};
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::future::Future;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use wasm_bindgen::prelude::*;

pub(super) type Start = Closure<dyn Fn(JsValue, Promise)>;

#[wasm_bindgen(module = "/src/browser/glue.js")]
extern "C" {
    pub(super) type Promise;

    pub(super) fn load(url: &str) -> Promise;
    #[wasm_bindgen(catch, js_name = createClient)]
    pub(super) fn create_client(class: &JsValue, options: &str) -> Result<JsValue, JsValue>;
    pub(super) fn register(client: &JsValue, changes: &str) -> Promise;
    pub(super) fn heartbeat(client: &JsValue) -> Promise;
    pub(super) fn deregister(client: &JsValue) -> Promise;
    #[wasm_bindgen(js_name = closeClient)]
    pub(super) fn close_client(client: &JsValue);
    #[wasm_bindgen(js_name = becomeReachable)]
    pub(super) fn become_reachable(client: &JsValue) -> Promise;

    pub(super) fn connect(client: &JsValue, peer_id: &str, controller: &JsValue) -> Promise;
    #[wasm_bindgen(catch, js_name = openPool)]
    pub(super) fn open_pool(
        client: &JsValue,
        wanted: &str,
        controller: &JsValue,
    ) -> Result<JsValue, JsValue>;
    pub(super) fn request(
        target: &JsValue,
        bytes: &[u8],
        json: Option<String>,
        options: Option<String>,
        controller: &JsValue,
    ) -> Promise;
    #[wasm_bindgen(catch, js_name = openParts)]
    pub(super) fn open_parts(
        target: &JsValue,
        bytes: &[u8],
        json: Option<String>,
        options: Option<String>,
        controller: &JsValue,
    ) -> Result<JsValue, JsValue>;
    #[wasm_bindgen(js_name = nextPart)]
    pub(super) fn next_part(parts: &JsValue) -> Promise;

    #[wasm_bindgen(catch, js_name = setHandler)]
    pub(super) fn set_handler(client: &JsValue, start: &Start, limits: &str)
        -> Result<(), JsValue>;
    #[wasm_bindgen(catch, js_name = resolveRequest)]
    pub(super) fn resolve_request(
        served: &JsValue,
        bytes: &[u8],
        json: Option<String>,
        description: Option<String>,
    ) -> Result<(), JsValue>;
    #[wasm_bindgen(js_name = rejectRequest)]
    pub(super) fn reject_request(served: &JsValue, message: &str);

    #[wasm_bindgen(js_name = bytesOf)]
    pub(super) fn bytes_of(message: &JsValue) -> Option<Vec<u8>>;
    #[wasm_bindgen(catch, js_name = jsonOf)]
    pub(super) fn json_of(object: &JsValue, name: &str) -> Result<Option<String>, JsValue>;
    #[wasm_bindgen(js_name = textOf)]
    pub(super) fn text_of(object: &JsValue, name: &str) -> Option<String>;
    #[wasm_bindgen(js_name = isVerified)]
    pub(super) fn is_verified(served: &JsValue) -> bool;
    #[wasm_bindgen(js_name = statusOf)]
    pub(super) fn status_of(error: &JsValue) -> Option<u16>;

    #[wasm_bindgen(js_name = whenSettled)]
    fn when_settled(promise: &Promise, callback: JsValue);
    #[wasm_bindgen(js_name = createController)]
    fn create_controller() -> JsValue;
    fn abort(controller: &JsValue);
    fn defer(callback: JsValue);
    #[wasm_bindgen(js_name = runGuarded)]
    fn run_guarded(callback: &mut dyn FnMut());
}

impl Promise {
    /// The callback is freed when it has run, so the promise must settle even if nobody waits.
    pub(super) fn settled(self) -> impl Future<Output = Result<JsValue, CallError>> {
        let (sender, receiver) = oneshot::channel();
        let callback = Closure::once_into_js(move |is_fulfilled: bool, value: JsValue| {
            sender.send((is_fulfilled, value)).ok();
        });
        when_settled(&self, callback);
        receiver.map(|outcome| match outcome.unwrap_or((false, JsValue::NULL)) {
            (true, value) => Ok(value),
            (false, error) => Err(CallError::from_js(error)),
        })
    }
}

/// Returns `None` if the future panics. WebAssembly does not unwind, so only JavaScript can catch
/// that. The future's state is then unknown, so it is leaked instead of dropped.
pub(super) fn catch_panic<T>(future: impl Future<Output = T>) -> impl Future<Output = Option<T>> {
    let mut slot = Some(Box::pin(future));
    poll_fn(move |context| {
        let mut outcome = Poll::Ready(None);
        run_guarded(&mut || {
            if let Some(mut future) = slot.take() {
                outcome = future.poll_unpin(context).map(Some);
                slot = Some(future);
            }
        });
        outcome
    })
}

/// An `AbortController` that aborts when it is dropped.
pub(super) struct AbortOnDrop(pub JsValue);

impl AbortOnDrop {
    pub fn new() -> Self {
        Self(create_controller())
    }

    /// Skips the abort of work that has ended, because it creates an exception, which is slow.
    pub fn finish(mut self) {
        self.0 = JsValue::UNDEFINED;
    }
}

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        if !self.0.is_undefined() {
            abort(&self.0);
        }
    }
}

thread_local! {
    static TASKS: RefCell<HashMap<u64, LocalBoxFuture<'static, ()>>> = RefCell::default();
    static LAST_TASK: Cell<u64> = const { Cell::new(0) };
}

/// A waker must be `Send`, so it has only the number of its task.
struct TaskId(u64);

impl TaskId {
    fn poll(self: Arc<Self>, mut task: LocalBoxFuture<'static, ()>) {
        let (id, waker) = (self.0, Waker::from(self));
        let mut context = Context::from_waker(&waker);
        if task.poll_unpin(&mut context).is_pending() {
            TASKS.with(|tasks| tasks.borrow_mut().insert(id, task));
        }
    }
}

impl Wake for TaskId {
    fn wake(self: Arc<Self>) {
        defer(Closure::once_into_js(move || {
            if let Some(task) = TASKS.with(|tasks| tasks.borrow_mut().remove(&self.0)) {
                self.poll(task);
            }
        }));
    }
}

/// Starts a future at once, and runs it to its end.
pub(super) fn spawn(task: impl Future<Output = ()> + 'static) {
    let id = LAST_TASK.with(|last| last.replace(last.get() + 1));
    Arc::new(TaskId(id)).poll(task.boxed_local());
}
