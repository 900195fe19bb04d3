//! Admits only the user to the page and to everything behind it. All users of the machine can connect to its ports, and so can every web page
//! in a browser there, through a host name that resolves to 127.0.0.1. So the printed address contains a token. The browser keeps it as a
//! cookie, which it sends only to this machine, and never for the page of another site.

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Redirect, Response};
use uuid::Uuid;

/// Prefix of this program's cookies. Browsers send the cookies of one port to all other ports too.
const COOKIE: &str = "kubectl-mesos-";
/// Answer to requests without the token.
const REFUSED: &str = "Only the user of `kubectl mesos ui` can see this page: open the address that the command printed, including its \
     token. If ssh forwards the port, use the port on your side.\n";

/// The secret that identifies the user's browser.
#[derive(Clone)]
pub struct Token {
    /// Query of the printed address.
    pub query: String,
    cookie: String,
}

impl Token {
    /// A new token, for the page at this port.
    pub fn new(port: u16) -> Self {
        let token = Uuid::new_v4().simple();
        Self {
            query: format!("token={token}"),
            cookie: format!("{COOKIE}{port}={token}"),
        }
    }

    /// Removes this program's cookies from a request, because they must not be forwarded. Returns whether this token was among them.
    fn take_from(&self, headers: &mut HeaderMap) -> bool {
        let cookies = headers.remove(header::COOKIE);
        let cookies = cookies.as_ref().and_then(|cookies| cookies.to_str().ok());
        let cookies = cookies.unwrap_or_default().split("; ");
        let (ours, others): (Vec<_>, Vec<_>) = cookies.partition(|cookie| cookie.starts_with(COOKIE));
        let others = others.join("; ");
        if !others.is_empty()
            && let Ok(others) = HeaderValue::try_from(others)
        {
            headers.insert(header::COOKIE, others);
        }
        ours.contains(&self.cookie.as_str())
    }
}

/// Admits requests with the token. The address that contains the token redirects to the same address without it.
pub async fn admit(State(token): State<Token>, mut request: Request, next: Next) -> Response {
    if request.uri().query() == Some(token.query.as_str()) {
        let cookie = format!("{}; Path=/; HttpOnly; SameSite=Lax", token.cookie);
        return ([(header::SET_COOKIE, cookie)], Redirect::to(request.uri().path())).into_response();
    }
    if token.take_from(request.headers_mut()) {
        return next.run(request).await;
    }
    (StatusCode::FORBIDDEN, REFUSED).into_response()
}
