//! How many probes are made at a time, and whose turn it is.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::sleep;

pub const MAX_PROBES: usize = 256;
/// The other probes of an app wait in a queue of its own, so that thousands of tasks that never respond are not ahead of everybody else.
const MAX_PROBES_OF_APP: usize = MAX_PROBES / 2;
/// A probe that takes longer gives up its slot when no other one is free. A check's timeout can be years.
const MAX_HOLD: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub struct Slots {
    all: Semaphore,
    /// The slots of the apps that have probes at the moment.
    apps: Mutex<HashMap<String, Arc<Semaphore>>>,
    max_hold: Duration,
}

impl Default for Slots {
    fn default() -> Self {
        Self {
            all: Semaphore::new(MAX_PROBES),
            apps: Mutex::default(),
            max_hold: MAX_HOLD,
        }
    }
}

impl Slots {
    /// Begins a probe when it is its turn. There is no result if it had to give way to others.
    pub async fn run<F: Future>(&self, app: &str, begin: impl FnOnce() -> F) -> Option<F::Output> {
        let apps = || self.apps.lock().unwrap_or_else(PoisonError::into_inner);
        let new = || Arc::new(Semaphore::new(MAX_PROBES_OF_APP));
        let own = Arc::clone(apps().entry(app.to_owned()).or_insert_with(new));
        let result = {
            let _slots = (own.acquire().await, self.all.acquire().await);
            let displaced = async {
                sleep(self.max_hold).await;
                while own.available_permits() > 0 && self.all.available_permits() > 0 {
                    sleep(self.max_hold / 10).await;
                }
            };
            tokio::select! {
                // On the heap, so that the probes that wait take little memory.
                result = Box::pin(begin()) => Some(result),
                () = displaced => None,
            }
        };
        let mut apps = apps();
        drop(own);
        if apps.get(app).is_some_and(|own| Arc::strong_count(own) == 1) {
            apps.remove(app);
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::{pending, ready};
    use std::pin::pin;

    use futures::future::join_all;
    use futures::poll;
    use tokio::task::unconstrained;

    use super::*;

    #[tokio::test]
    async fn an_app_gets_half_of_the_slots_and_all_get_no_more_than_there_are() {
        let (slots, begun) = (Slots::default(), Cell::new(0));
        let hang = |app: &'static str| {
            let begin = || {
                begun.set(begun.get() + 1);
                pending::<()>()
            };
            let mut probes: Vec<_> = (0..300).map(|_| Box::pin(slots.run(app, begin))).collect();
            unconstrained(async {
                for probe in &mut probes {
                    assert!(poll!(probe).is_pending());
                }
                probes
            })
        };
        let first = hang("/a").await;
        assert_eq!(begun.get(), 128);
        assert_eq!(slots.run("/other", || ready(1)).await, Some(1));
        assert!(!slots.apps.lock().unwrap().contains_key("/other"));
        let others = (hang("/b").await, hang("/c").await);
        assert_eq!(begun.get(), 256);
        drop((first, others));
    }

    #[tokio::test]
    async fn probes_that_never_end_give_way_only_when_no_slot_is_free() {
        let slots = Slots {
            max_hold: Duration::from_millis(1),
            ..Slots::default()
        };
        let slow = slots.run("/slow", || sleep(Duration::from_millis(20)));
        assert_eq!(slow.await, Some(()));
        let apps: Vec<String> = (0..2 * MAX_PROBES).map(|number| format!("/{number}")).collect();
        let mut hanging = pin!(unconstrained(join_all(
            apps.iter().map(|app| slots.run(app, pending::<()>))
        )));
        while slots.all.available_permits() > 0 {
            assert!(poll!(&mut hanging).is_pending());
        }
        tokio::select! {
            _ = hanging => {}
            result = slots.run("/other", || ready(1)) => assert_eq!(result, Some(1)),
        }
    }
}
