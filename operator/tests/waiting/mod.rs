//! Helpers for tests that start programs.
#![allow(missing_docs, clippy::panic)] // tests

use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use tokio::time::{sleep, timeout};

/// Calls `look` until it finds something, and panics if that takes longer than `patience`.
pub async fn eventually<T>(what: &str, patience: Duration, mut look: impl AsyncFnMut() -> Option<T>) -> T {
    let search = async {
        loop {
            if let Some(found) = look().await {
                return found;
            }
            sleep(Duration::from_millis(20)).await;
        }
    };
    let found = timeout(patience, search).await;
    found.unwrap_or_else(|_| panic!("waited {patience:?} in vain until {what}"))
}

#[tokio::test]
#[should_panic(expected = "in vain until it answers")]
async fn a_wait_ends_even_if_a_look_does_not() {
    let look = async || std::future::pending::<Option<()>>().await;
    eventually("it answers", Duration::from_millis(10), look).await;
}

/// Returns a port at which nobody listens, and a different one for each call in this process. It lies below the range
/// from which the kernel assigns ports by itself, so no other program gets it before the test uses it.
pub fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(10_000);
    let mut ports = std::iter::repeat_with(|| NEXT.fetch_add(1, Ordering::Relaxed));
    ports
        .find(|port| std::net::TcpListener::bind(("127.0.0.1", *port)).is_ok())
        .unwrap()
}
