//! Makes the probes of health checks and readiness checks.

mod slots;
mod tls;

use std::io;
use std::net::{Ipv6Addr, SocketAddr};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use axum::body::Body;
use http_body_util::BodyExt as _;
use hyper::header::{ACCEPT, CONNECTION, CONTENT_TYPE, HOST};
use hyper::{Request, client};
use hyper_util::rt::TokioIo;
use mesoscloud_marathon_api::id::app_of;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use rustix::io::Errno;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpSocket, TcpStream, lookup_host};
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;

use self::slots::Slots;
use crate::engine::tasks::probe::{Outcome, Probe, ProbeKind};

/// How much of a response's body is kept, in bytes.
const MAX_BODY_SIZE: usize = 16 << 10;
/// How large the head of a response can be, in bytes.
const MAX_HEAD_SIZE: usize = 64 << 10;
/// Probes without a result are logged at most once in this time.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// What a request's target cannot contain, besides what is not ASCII.
const ENCODED: &AsciiSet = &CONTROLS.add(b' ').add(b'<').add(b'>').add(b'`');

/// Why a probe has not reached its task.
#[derive(Debug, PartialEq)]
enum ProbeError {
    /// Because of the task, its agent or the network.
    Remote(String),
    /// Because Marathon itself lacks something.
    Local(String),
}

#[derive(Debug, Default)]
pub struct Prober {
    slots: Slots,
    /// When a probe without a result was last logged, and how many there have been since.
    logged: Mutex<(Option<Instant>, usize)>,
}

impl Prober {
    /// Makes a probe when it is its turn. Its timeout begins then.
    pub async fn probe(&self, probe: &Probe) -> Outcome {
        let app = app_of(&probe.task).unwrap_or_default();
        let result = self.slots.run(&app, || attempt(probe)).await;
        let displaced = || {
            Err(ProbeError::Local(
                "it was cancelled because it was slow and other checks were waiting".to_owned(),
            ))
        };
        match result.unwrap_or_else(displaced) {
            Ok(outcome) => outcome,
            Err(ProbeError::Remote(reason)) => Outcome::Failed(reason),
            Err(ProbeError::Local(reason)) => {
                if let Some(count) = self.count_inconclusive(Instant::now()) {
                    let task = &probe.task;
                    tracing::warn!(
                        "a check of {task} has no result: {reason} ({count} such checks since the last warning)"
                    );
                }
                Outcome::Inconclusive
            }
        }
    }

    /// Counts a probe without a result. Returns their number if it is time to log it.
    fn count_inconclusive(&self, now: Instant) -> Option<usize> {
        let (logged_at, count) = &mut *self.logged.lock().unwrap_or_else(PoisonError::into_inner);
        *count += 1;
        logged_at.is_none_or(|at| now - at >= LOG_INTERVAL).then(|| {
            *logged_at = Some(now);
            std::mem::take(count)
        })
    }
}

async fn attempt(probe: &Probe) -> Result<Outcome, ProbeError> {
    let host = probe.host.trim_start_matches('[').trim_end_matches(']');
    let authority = match host.parse::<Ipv6Addr>() {
        Ok(_) => format!("[{host}]:{}", probe.port),
        Err(_) => format!("{host}:{}", probe.port),
    };
    let resolved = timeout(probe.timeout, lookup_host((host, probe.port))).await;
    let addresses = match resolved {
        Ok(Ok(addresses)) => addresses.collect(),
        // Without a free descriptor, a resolver may claim that it does not know the name.
        Ok(Err(error)) => return Err(classify(&TcpSocket::new_v4().err().unwrap_or(error), &authority)),
        Err(_) => {
            return Err(ProbeError::Local(format!("the DNS lookup of {host} timed out")));
        }
    };
    let exchange = async {
        let stream = connect(addresses, &authority).await?;
        let ProbeKind::Http {
            is_tls,
            path,
            keeps_body,
        } = &probe.kind
        else {
            return Ok(Outcome::Connected);
        };
        let failed = |error: &dyn std::fmt::Display| ProbeError::Remote(format!("{authority}: {error}"));
        let target = utf8_percent_encode(path.trim_start_matches('/'), ENCODED);
        let request = Request::get(format!("/{target}"))
            .header(HOST, &authority)
            .header(ACCEPT, "*/*")
            .header(CONNECTION, "close");
        let request = request.body(Body::empty()).map_err(|error| failed(&error))?;
        let outcome = if *is_tls {
            let config = tls::client_config().map_err(|error| ProbeError::Local(error.to_string()))?;
            let name = ServerName::try_from(host.to_owned());
            let name = name.or_else(|_| stream.peer_addr().map(|peer| peer.ip().into()));
            let stream = TlsConnector::from(config).connect(name.map_err(|error| failed(&error))?, stream);
            get(
                stream.await.map_err(|error| failed(&error))?,
                request,
                *keeps_body,
            )
            .await
        } else {
            get(stream, request, *keeps_body).await
        };
        outcome.map_err(|error| failed(&error))
    };
    let late = || ProbeError::Remote(format!("{authority}: no response within {:?}", probe.timeout));
    timeout(probe.timeout, exchange).await.map_err(|_| late())?
}

/// Tries one address after another. The error is local only if none of them was really tried.
async fn connect(addresses: Vec<SocketAddr>, authority: &str) -> Result<TcpStream, ProbeError> {
    let mut result = ProbeError::Local(format!("{authority} has no address"));
    for address in addresses {
        match TcpStream::connect(address).await {
            Ok(stream) => return Ok(stream),
            Err(error) if matches!(result, ProbeError::Local(_)) => result = classify(&error, authority),
            Err(_) => {}
        }
    }
    Err(result)
}

/// Whose fault it is that a name was not resolved, or a connection not made.
fn classify(error: &io::Error, authority: &str) -> ProbeError {
    let shortages = [
        Errno::MFILE,
        Errno::NFILE,
        Errno::ADDRNOTAVAIL,
        Errno::NOBUFS,
        Errno::NOMEM,
        Errno::AGAIN,
    ];
    // Only its text tells a resolver's `EAI_AGAIN` apart. These are the words of glibc and musl.
    let is_temporary = |text: String| text.contains("Temporary failure") || text.contains("Try again");
    if Errno::from_io_error(error).is_some_and(|number| shortages.contains(&number))
        || is_temporary(error.to_string())
    {
        ProbeError::Local(error.to_string())
    } else {
        ProbeError::Remote(format!(
            "ConnectionAttemptFailedException: Connection attempt to {authority} failed"
        ))
    }
}

/// Sends a request over a connection, which is closed afterwards.
async fn get(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    request: Request<Body>,
    keeps_body: bool,
) -> Result<Outcome, hyper::Error> {
    let mut builder = client::conn::http1::Builder::new();
    let handshake = builder
        .max_buf_size(MAX_HEAD_SIZE)
        .handshake(TokioIo::new(stream));
    let (mut sender, connection) = handshake.await?;
    let response = async {
        let (head, mut frames) = sender.send_request(request).await?.into_parts();
        let mut body = Vec::new();
        // The status decides, also if the body breaks off.
        while keeps_body
            && body.len() < MAX_BODY_SIZE
            && let Some(Ok(frame)) = frames.frame().await
        {
            body.extend(frame.into_data().unwrap_or_default());
        }
        body.truncate(MAX_BODY_SIZE);
        let content_type = head
            .headers
            .get(CONTENT_TYPE)
            .and_then(|value| value.to_str().ok());
        Ok(Outcome::Response {
            status: head.status.as_u16(),
            content_type: content_type.unwrap_or_default().to_owned(),
            body: String::from_utf8_lossy(&body).into_owned(),
        })
    };
    let mut response = std::pin::pin!(response);
    tokio::select! {
        outcome = &mut response => outcome,
        // What has arrived can still be read, and so can the connection's error.
        _ = connection => response.await,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rustls::ServerConfig;
    use rustls::pki_types::PrivateKeyDer;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use tokio_rustls::TlsAcceptor;

    use super::*;
    use crate::engine::tasks::probe::Purpose;

    fn probe_of(listener: &TcpListener, kind: ProbeKind) -> Probe {
        let address = listener.local_addr().unwrap();
        Probe {
            task: "a.instance-1._app.1".to_owned(),
            purpose: Purpose::Health(0),
            host: address.ip().to_string(),
            port: address.port(),
            kind,
            timeout: Duration::from_secs(60),
        }
    }

    fn http(is_tls: bool, path: &str, keeps_body: bool) -> ProbeKind {
        let path = path.to_owned();
        ProbeKind::Http {
            is_tls,
            path,
            keeps_body,
        }
    }

    /// Responds to one request, and returns it. A response that ends with `…` goes on for ever.
    async fn respond(mut stream: impl AsyncRead + AsyncWrite + Unpin, response: &str) -> String {
        let mut request = Vec::new();
        while !request.ends_with(b"\r\n\r\n") {
            request.push(stream.read_u8().await.unwrap());
        }
        let _ = stream.write_all(response.trim_end_matches('…').as_bytes()).await;
        while response.ends_with('…') && stream.write_all(&[b'x'; 1000]).await.is_ok() {}
        let _ = stream.shutdown().await;
        String::from_utf8(request).unwrap()
    }

    /// Has a certificate that is signed by itself, and for another name.
    fn acceptor() -> TlsAcceptor {
        let made = rcgen::generate_simple_self_signed(["other.example".to_owned()]).unwrap();
        let key = PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
        let config = ServerConfig::builder().with_no_client_auth();
        let config = config.with_single_cert(vec![made.cert.der().clone()], key);
        Arc::new(config.unwrap()).into()
    }

    #[tokio::test]
    async fn a_response_is_read_within_bounds_with_or_without_tls() {
        let endless = "x".repeat(MAX_BODY_SIZE);
        let (prober, acceptor) = (Prober::default(), acceptor());
        // Not every machine has IPv6.
        let listeners = [
            TcpListener::bind("127.0.0.1:0").await,
            TcpListener::bind("[::1]:0").await,
        ];
        assert!(listeners[0].is_ok());
        for (listener, is_tls) in listeners
            .iter()
            .flatten()
            .flat_map(|it| [(it, false), (it, true)])
        {
            for (response, keeps_body, expected) in [
                (
                    "HTTP/1.0 503 Busy\r\nContent-Type: a/b\r\n\r\nwait",
                    true,
                    Some((503, "a/b", "wait")),
                ),
                (
                    "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 OK\r\n\r\n",
                    true,
                    Some((204, "", "")),
                ),
                ("HTTP/1.1 200 OK\r\n\r\n…", false, Some((200, "", ""))),
                ("HTTP/1.1 200 OK\r\n\r\n…", true, Some((200, "", &endless))),
                ("HTTP/1.1 200 OK\r\nEndless: …", false, None),
                ("SSH-2.0\r\n", false, None),
                ("", false, None),
            ] {
                let probe = probe_of(listener, http(is_tls, "is up\r\n?a=%20ü", keeps_body));
                let server = async {
                    let stream = listener.accept().await.unwrap().0;
                    if is_tls {
                        respond(acceptor.accept(stream).await.unwrap(), response).await
                    } else {
                        respond(stream, response).await
                    }
                };
                let (outcome, request) = tokio::join!(prober.probe(&probe), server);
                let address = listener.local_addr().unwrap();
                let start = format!("GET /is%20up%0D%0A?a=%20%C3%BC HTTP/1.1\r\nhost: {address}\r\n");
                assert!(request.starts_with(&start), "{request}");
                match (&outcome, expected) {
                    (
                        Outcome::Response {
                            status,
                            content_type,
                            body,
                        },
                        Some(expected),
                    ) => {
                        assert_eq!((*status, content_type.as_str(), body.as_str()), expected);
                    }
                    (Outcome::Failed(_), None) => {}
                    _ => panic!("{response}: {outcome:?}"),
                }
            }
        }
    }

    #[tokio::test]
    async fn a_task_that_does_not_listen_or_respond_fails() {
        let (prober, socket) = (Prober::default(), TcpSocket::new_v4().unwrap());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut probe = probe_of(&listener, ProbeKind::Tcp);
        assert_eq!(prober.probe(&probe).await, Outcome::Connected);
        let mut silent = probe_of(&listener, http(true, "/", false));
        silent.timeout = Duration::from_millis(10);
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        probe.port = socket.local_addr().unwrap().port();
        for (probe, expected) in [
            (silent, "no response within 10ms"),
            (probe, "Connection attempt to"),
        ] {
            let outcome = prober.probe(&probe).await;
            assert!(
                matches!(&outcome, Outcome::Failed(reason) if reason.contains(expected)),
                "{outcome:?}"
            );
        }
    }

    #[test]
    fn what_marathon_itself_lacks_is_no_failure_of_the_task() {
        let lookup = |text: &str| io::Error::other(format!("failed to lookup address information: {text}"));
        for (error, is_local) in [
            (Errno::MFILE.into(), true),
            (Errno::NFILE.into(), true),
            (Errno::ADDRNOTAVAIL.into(), true),
            (Errno::NOBUFS.into(), true),
            (lookup("Temporary failure in name resolution"), true),
            (lookup("Try again"), true),
            (lookup("Name or service not known"), false),
            (Errno::CONNREFUSED.into(), false),
            (Errno::HOSTUNREACH.into(), false),
        ] {
            assert_eq!(
                matches!(classify(&error, "h:1"), ProbeError::Local(_)),
                is_local,
                "{error}"
            );
        }
    }

    #[test]
    fn probes_without_a_result_are_logged_once_a_minute() {
        let (prober, start) = (Prober::default(), Instant::now());
        let seconds = (0..130).map(Duration::from_secs);
        let logged = seconds.filter_map(|time| prober.count_inconclusive(start + time));
        assert_eq!(logged.collect::<Vec<_>>(), [1, 60, 60]);
    }
}
