//! The HTTP server.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::response::IntoResponse as _;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use rustix::net::sockopt::set_tcp_user_timeout;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};

use super::connections::{Connection, Connections};
use super::leader_proxy::LeaderProxy;
use super::tls::Certificate;

/// How long a connection may take until a request has begun.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// For how many milliseconds a client may take nothing of what is sent to it, such as events.
const UNREAD_TIMEOUT: u32 = 30_000;
/// The longest head of a request, and how much of a body is read at a time.
const BUFFER_BYTES: usize = 32 << 10;

/// What a port serves.
#[derive(Clone)]
pub enum Port {
    Http,
    Https(Arc<Certificate>),
    /// Only the metrics for Prometheus.
    Metrics,
}

/// Serves until `shutdown` turns true. Then no connection is accepted any more, and it returns when the last request is answered.
pub async fn run(
    listener: TcpListener,
    port: Port,
    connections: Arc<Connections>,
    proxy: Arc<LeaderProxy>,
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
                let slot = connections.admit().await;
                let (proxy, shutdown, open) = (Arc::clone(&proxy), shutdown.clone(), open.clone());
                let port = port.clone();
                tokio::spawn(async move {
                    let close = slot.close_signal();
                    let serving = async {
                        match &port {
                            Port::Http | Port::Metrics => {
                                serve(stream, peer, &port, &slot, &proxy, shutdown).await;
                            }
                            Port::Https(certificate) => {
                                let tls = certificate.acceptor();
                                if let Ok(Ok(stream)) = timeout(IDLE_TIMEOUT, tls.accept(stream)).await {
                                    serve(stream, peer, &port, &slot, &proxy, shutdown).await;
                                }
                            }
                        }
                    };
                    tokio::select! {
                        biased;
                        () = close.notified() => {}
                        () = serving => {}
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
    port: &Port,
    slot: &Arc<Connection>,
    proxy: &LeaderProxy,
    mut shutdown: watch::Receiver<bool>,
) {
    let service = service_fn(|request: Request<Incoming>| async move {
        Ok::<_, Infallible>(match port {
            Port::Metrics if request.uri().path() == "/metrics" => {
                proxy.prometheus_metrics().await.into_response()
            }
            Port::Metrics => (StatusCode::NOT_FOUND, "this port serves only /metrics\n").into_response(),
            Port::Http | Port::Https(_) => proxy.respond(slot, peer, request.map(Body::new)).await,
        })
    });
    let mut server = http1::Builder::new();
    server.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT);
    server.max_buf_size(BUFFER_BYTES);
    let mut connection = pin!(server.serve_connection(TokioIo::new(stream), service));
    // Errors are not logged: they only mean that the client has gone or was idle for too long.
    tokio::select! {
        _ = connection.as_mut() => return,
        _ = shutdown.wait_for(|ends| *ends) => connection.as_mut().graceful_shutdown(),
    }
    let _ = connection.await;
}
