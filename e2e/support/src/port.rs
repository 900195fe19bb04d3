//! Ports for servers that have to be told their port before they start.

use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::Mutex;

/// Above the testbed's registries, and below both the ports of tasks and those that the kernel assigns by itself.
const PORTS: Range<u16> = 16_000..29_000;

/// Returns a TCP port on which nothing listens, and reserves it until this process ends. No other call returns it in that time, in
/// this process or any other.
pub fn free_port() -> u16 {
    static RESERVATIONS: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());
    // From a random start, so that a test rarely gets a port to which the clients of the previous test still connect.
    let start = rand::random_range(PORTS);
    let mut candidates = (start..PORTS.end).chain(PORTS.start..start);
    let found = candidates.find_map(|port| Some((port, reserve(port)?)));
    let (port, reservation) = found.expect("a port is free");
    RESERVATIONS.lock().unwrap().push(reservation);
    port
}

/// The UDP port of the same number is the lock: it works across users, and the kernel releases it however the process ends.
fn reserve(port: u16) -> Option<UdpSocket> {
    let reservation = UdpSocket::bind((Ipv4Addr::LOCALHOST, port)).ok()?;
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()?;
    Some(reservation)
}

/// Serves on a free port of loopback until the test ends.
pub async fn serve_router(router: axum::Router) -> std::net::SocketAddr {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move { axum::serve(listener, router).await });
    address
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reserved_port_is_free_for_its_server_only() {
        let port = free_port();
        assert!(reserve(port).is_none());
        TcpListener::bind((Ipv4Addr::LOCALHOST, port)).unwrap();
    }

    #[test]
    fn a_port_on_which_another_program_listens_is_not_reserved() {
        let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0)).unwrap();
        assert!(reserve(listener.local_addr().unwrap().port()).is_none());
    }
}
