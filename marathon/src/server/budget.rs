//! Limits on the memory that the bodies of all requests and responses take together. Small bodies are not counted, because the limit on
//! connections bounds them. So ordinary requests succeed even while large ones have used up a budget.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody as _};
use axum::http::StatusCode;
use axum::response::Response;
use http_body_util::BodyExt as _;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::timeout;

use crate::error::ApiError;

/// The largest body of a request. A group with thousands of apps fits into it.
const MAX_REQUEST_BYTES: usize = 4 << 20;
const SMALL_REQUEST_BYTES: usize = 16 << 10;
const REQUEST_BUDGET: usize = 64 << 20;
const SMALL_RESPONSE_BYTES: usize = 64 << 10;
/// A response that is larger than this takes the whole budget.
const RESPONSE_BUDGET: usize = 128 << 20;
/// How long a client may take to send a body, or to read a large one.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a response waits for others to be read. A standby waits ten seconds for it by default.
const BUDGET_TIMEOUT: Duration = Duration::from_secs(8);

/// Bytes that count against a budget until the last copy of them is dropped.
struct Counted<T, G> {
    bytes: T,
    _guard: G,
}

impl<T: AsRef<[u8]>, G> AsRef<[u8]> for Counted<T, G> {
    fn as_ref(&self) -> &[u8] {
        self.bytes.as_ref()
    }
}

fn permits(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}

/// The budget for the bodies of requests, from their first byte until they are handled or forwarded.
#[derive(Debug)]
pub struct RequestBudget(Arc<Semaphore>);

impl Default for RequestBudget {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(REQUEST_BUDGET)))
    }
}

impl RequestBudget {
    /// Reads the whole body of a request.
    pub async fn read(&self, mut body: Body) -> Result<Bytes, ApiError> {
        let Ok(result) = timeout(TRANSFER_TIMEOUT, self.collect(&mut body)).await else {
            let message = format!("the body of a request must arrive within {TRANSFER_TIMEOUT:?}");
            return Err(ApiError::new(StatusCode::REQUEST_TIMEOUT, message));
        };
        if result.is_err() {
            // Many clients read the response only after they have sent everything.
            let discard = async move { while let Some(Ok(_)) = body.frame().await {} };
            tokio::spawn(timeout(TRANSFER_TIMEOUT, discard));
        }
        result
    }

    async fn collect(&self, body: &mut Body) -> Result<Bytes, ApiError> {
        let too_large = || {
            let message = format!("the body of a request can have at most {MAX_REQUEST_BYTES} bytes");
            ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
        };
        if body.size_hint().lower() > MAX_REQUEST_BYTES as u64 {
            return Err(too_large());
        }
        // Only bytes that have arrived count. Otherwise, a few clients could block the budget by merely announcing large bodies.
        let (mut bytes, mut share) = (Vec::new(), self.take(0)?);
        while let Some(frame) = body.frame().await {
            let frame = frame.map_err(|error| ApiError::new(StatusCode::BAD_REQUEST, error.to_string()))?;
            let data = frame.into_data().unwrap_or_default();
            let size = bytes.len() + data.len();
            if size > MAX_REQUEST_BYTES {
                return Err(too_large());
            }
            if size > SMALL_REQUEST_BYTES {
                share.merge(self.take(size - share.num_permits())?);
            }
            bytes.extend_from_slice(&data);
        }
        Ok(Bytes::from_owner(Counted { bytes, _guard: share }))
    }

    fn take(&self, bytes: usize) -> Result<OwnedSemaphorePermit, ApiError> {
        let share = Arc::clone(&self.0).try_acquire_many_owned(permits(bytes));
        share.map_err(|_| {
            let message = format!(
                "all requests in progress together can have at most {REQUEST_BUDGET} bytes; try again"
            );
            ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message)
        })
    }
}

/// The budget for responses that their clients have not read yet.
#[derive(Debug)]
pub struct ResponseBudget(Arc<Semaphore>);

impl Default for ResponseBudget {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(RESPONSE_BUDGET)))
    }
}

/// A response that was dropped, because the budget had no room for it.
#[derive(Debug)]
pub struct Dropped {
    pub status: StatusCode,
    bytes: usize,
}

impl Dropped {
    /// The error to send instead. A change that has succeeded keeps its `status`.
    pub fn into_error(self, status: StatusCode) -> ApiError {
        let message = format!(
            "the response of {} bytes was dropped, because unread responses can have at most {RESPONSE_BUDGET} bytes together",
            self.bytes
        );
        ApiError::new(status, message)
    }
}

impl ResponseBudget {
    /// Counts a response until it is sent, against the `reserved` share if there is one. Notifies `close` if its client is too slow.
    pub async fn count(
        &self,
        response: Response,
        reserved: Option<OwnedSemaphorePermit>,
        close: Arc<Notify>,
    ) -> Result<Response, Dropped> {
        let (parts, body) = response.into_parts();
        let size = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
        if size <= SMALL_RESPONSE_BYTES {
            return Ok(Response::from_parts(parts, body));
        }
        let take = || Arc::clone(&self.0).try_acquire_many_owned(permits(size.min(RESPONSE_BUDGET)));
        let share = reserved.or_else(|| take().ok()).ok_or(Dropped {
            status: parts.status,
            bytes: size,
        })?;
        // The body is in memory already, so this neither waits nor fails.
        let bytes = body.collect().await.unwrap_or_default().to_bytes();
        let (unsent, sent) = oneshot::channel::<()>();
        tokio::spawn(async move {
            if timeout(TRANSFER_TIMEOUT, sent).await.is_err() {
                close.notify_one();
            }
        });
        let bytes = Bytes::from_owner(Counted {
            bytes,
            _guard: (share, unsent),
        });
        Ok(Response::from_parts(parts, bytes.into()))
    }

    /// Waits for room for a response like the dropped one.
    pub async fn reserve(&self, dropped: &Dropped) -> Option<OwnedSemaphorePermit> {
        let share = Arc::clone(&self.0).acquire_many_owned(permits(dropped.bytes.min(RESPONSE_BUDGET)));
        timeout(BUDGET_TIMEOUT, share).await.ok()?.ok()
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use futures::{FutureExt as _, StreamExt as _, stream};

    use super::*;

    /// A body of unknown length, which goes on for ever if it is not `complete`.
    fn chunked(sizes: Vec<usize>, complete: bool) -> Body {
        let chunks = stream::iter(sizes).map(|size| Ok::<_, Infallible>(vec![b' '; size]));
        Body::from_stream(chunks.chain(stream::pending().take(usize::from(!complete))))
    }

    #[tokio::test]
    async fn a_body_that_is_too_large_is_rejected_before_its_end() {
        let budget = RequestBudget::default();
        let largest = budget.read(chunked(vec![MAX_REQUEST_BYTES - 1, 1], true)).await;
        assert_eq!(largest.unwrap().len(), MAX_REQUEST_BYTES);
        let error = budget.read(chunked(vec![MAX_REQUEST_BYTES, 1], false));
        let error = error.now_or_never().unwrap().unwrap_err();
        assert_eq!(error.status, StatusCode::PAYLOAD_TOO_LARGE);
        assert_eq!(budget.0.available_permits(), REQUEST_BUDGET);
    }

    #[tokio::test]
    async fn unfinished_and_forwarded_bodies_share_a_budget_that_spares_small_ones() {
        let (budget, large) = (RequestBudget(Arc::new(Semaphore::new(200_000))), 100_000);
        let mut unfinished = Box::pin(budget.read(chunked(vec![large], false)));
        assert!((&mut unfinished).now_or_never().is_none());
        let forwarded = Body::from(budget.read(chunked(vec![large], true)).await.unwrap());
        let error = budget.read(chunked(vec![large], true)).await.unwrap_err();
        assert_eq!(error.status, StatusCode::SERVICE_UNAVAILABLE);
        assert!(error.body.to_string().contains(&REQUEST_BUDGET.to_string()));
        let small = budget.read(chunked(vec![SMALL_REQUEST_BYTES], true)).await;
        assert_eq!(small.unwrap().len(), SMALL_REQUEST_BYTES);
        drop((unfinished, forwarded));
        assert_eq!(budget.0.available_permits(), 200_000);
    }

    #[tokio::test]
    async fn a_large_response_waits_until_others_are_read() {
        let (budget, large) = (ResponseBudget(Arc::new(Semaphore::new(150_000))), 100_000);
        let count = async |size: usize, reserved| {
            let response = Response::new(Body::from(vec![b' '; size]));
            budget.count(response, reserved, Arc::default()).await
        };
        let unread = count(large, None).await.unwrap();
        let dropped = count(large, None).await.unwrap_err();
        assert!(count(SMALL_RESPONSE_BYTES, None).await.is_ok());
        let mut room = Box::pin(budget.reserve(&dropped));
        assert!((&mut room).now_or_never().is_none());
        drop(unread);
        let second = count(large, room.await).await.unwrap();
        assert_eq!(second.body().size_hint().exact(), Some(100_000));
        assert_eq!(budget.0.available_permits(), 50_000);
    }
}
