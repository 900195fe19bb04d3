//! The HTTP server.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use rustix::net::sockopt::set_tcp_user_timeout;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};

use super::leader_proxy::LeaderProxy;
use super::tls::Certificate;

/// How long a connection may take until a request has begun.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// For how many milliseconds a client may take nothing of what is sent to it, such as events.
const UNREAD_TIMEOUT: u32 = 30_000;

/// Serves until `shutdown` turns true. Then no connection is accepted any more, and it returns when the last request is answered.
/// With a certificate, it speaks HTTPS.
pub async fn run(
    listener: TcpListener,
    certificate: Option<Arc<Certificate>>,
    proxy: LeaderProxy,
    mut shutdown: watch::Receiver<bool>,
) {
    // Each connection holds a sender.
    let (open, mut closed) = mpsc::channel::<()>(1);
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            _ = shutdown.wait_for(|ends| *ends) => break,
        };
        match accepted {
            Ok((stream, peer)) => {
                // This fails only if the client has gone already.
                let _ = set_tcp_user_timeout(&stream, UNREAD_TIMEOUT);
                let (proxy, shutdown, open) = (proxy.clone(), shutdown.clone(), open.clone());
                let tls = certificate.as_ref().map(|certificate| certificate.acceptor());
                tokio::spawn(async move {
                    match tls {
                        None => serve(stream, peer, proxy, shutdown).await,
                        Some(tls) => {
                            if let Ok(Ok(stream)) = timeout(IDLE_TIMEOUT, tls.accept(stream)).await {
                                serve(stream, peer, proxy, shutdown).await;
                            }
                        }
                    }
                    drop(open);
                });
            }
            // There are too many open files, for example. It would fail again at once.
            Err(error) => {
                tracing::warn!("cannot accept a connection: {error}");
                sleep(Duration::from_millis(100)).await;
            }
        }
    }
    drop((listener, open));
    closed.recv().await;
}

async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    peer: SocketAddr,
    proxy: LeaderProxy,
    mut shutdown: watch::Receiver<bool>,
) {
    let service = service_fn(|request: Request<Incoming>| {
        let answer = proxy.clone().answer(peer, request.map(Body::new));
        async { Ok::<_, Infallible>(answer.await) }
    });
    let mut server = http1::Builder::new();
    server.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT);
    let mut connection = pin!(server.serve_connection(TokioIo::new(stream), service));
    // Errors are not logged: they only mean that the client has gone or was idle for too long.
    tokio::select! {
        _ = connection.as_mut() => return,
        _ = shutdown.wait_for(|ends| *ends) => connection.as_mut().graceful_shutdown(),
    }
    let _ = connection.await;
}
