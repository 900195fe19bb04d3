//! The message with which a replica of the masters' log reports its state.
//!
//! No HTTP endpoint of Mesos 0.28.1 reports it. A recovering replica asks its peers with this message, and a
//! replica answers every request, without side effects (src/log/replica.cpp:671, src/messages/log.proto @
//! 0.28.1; docs/developers/originals.md, "Asking a replica whether it votes").

use std::net::SocketAddr;
use std::sync::Mutex;

use mesoscloud_common::cloud::votes::VOTING;
use mesoscloud_common::lock;
use mesoscloud_marathon_api::stored::protobuf::Message;
use tokio::sync::oneshot;

/// Path to which the answer is sent.
pub const ANSWER_PATH: &str = "/guard/mesos.internal.log.RecoverResponse";

/// The state of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaStatus {
    /// It votes; its log spans these positions.
    Voting {
        /// First position.
        begin: u64,
        /// Last position.
        end: u64,
    },
    /// It is catching up.
    Recovering,
    /// A log is being initialised.
    Starting,
    /// It has no log.
    Empty,
}

impl ReplicaStatus {
    /// The state as a word, as the guard reports it.
    pub fn word(self) -> &'static str {
        match self {
            Self::Voting { .. } => VOTING,
            Self::Recovering => "recovering",
            Self::Starting => "starting",
            Self::Empty => "empty",
        }
    }
}

/// The request to the replica at `to`, from the listener at `own` (`ip:port`): an empty `RecoverRequest`. The answer arrives on a separate
/// connection.
pub fn request(to: &str, own: &str) -> String {
    format!(
        "POST /log-replica(1)/mesos.internal.log.RecoverRequest HTTP/1.1\r\n\
         User-Agent: libprocess/guard@{own}\r\n\
         Connection: Keep-Alive\r\n\
         Host: {to}\r\n\
         Content-Length: 0\r\n\r\n"
    )
}

/// The sender of a message: `ip:port` in `libprocess/NAME@ip:port` or `NAME@ip:port`.
pub fn sender(header: &str) -> Option<SocketAddr> {
    header.rsplit_once('@')?.1.parse().ok()
}

/// Parses a `RecoverResponse`: field 1 is the status, fields 2 and 3 are the begin and end of the log, all as varints.
pub fn response(body: &[u8]) -> Option<ReplicaStatus> {
    let response = Message::parse(body)?;
    let [begin, end] = [2, 3].map(|field| response.number(field).unwrap_or(0));
    match response.number(1)? {
        1 => Some(ReplicaStatus::Voting { begin, end }),
        2 => Some(ReplicaStatus::Recovering),
        3 => Some(ReplicaStatus::Starting),
        4 => Some(ReplicaStatus::Empty),
        _ => None,
    }
}

/// Matches answers, each of which arrives on a separate connection, with pending requests. Other answers are
/// ignored, because any program can send one.
#[derive(Default)]
pub struct Inbox(Mutex<Vec<(SocketAddr, oneshot::Sender<ReplicaStatus>)>>);

impl Inbox {
    /// Delivers an answer.
    pub fn put(&self, from: SocketAddr, status: ReplicaStatus) {
        for (_, answer) in lock(&self.0).extract_if(.., |(to, _)| *to == from) {
            // The request may have timed out.
            let _ = answer.send(status);
        }
    }

    /// Waits for the next answer from this replica.
    pub fn expect(&self, to: SocketAddr) -> oneshot::Receiver<ReplicaStatus> {
        let (answer, answered) = oneshot::channel();
        let mut pending = lock(&self.0);
        pending.retain(|(_, answer)| !answer.is_closed());
        pending.push((to, answer));
        answered
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_expected_answers_are_delivered() {
        let inbox = Inbox::default();
        let [asked, stranger] = ["10.0.0.1:5050", "10.0.0.2:5050"].map(|address| address.parse().unwrap());
        let answers = [inbox.expect(asked), inbox.expect(asked)];
        inbox.put(stranger, ReplicaStatus::Empty);
        inbox.put(asked, ReplicaStatus::Recovering);
        inbox.put(asked, ReplicaStatus::Empty);
        for answer in answers {
            assert_eq!(answer.await, Ok(ReplicaStatus::Recovering));
        }
        assert_eq!(lock(&inbox.0).len(), 0);
        for _ in 0..3 {
            drop(inbox.expect(asked));
        }
        assert_eq!(lock(&inbox.0).len(), 1, "abandoned requests are forgotten");
    }

    #[test]
    fn answers_are_read() {
        let table: [(&[u8], Option<ReplicaStatus>); 8] = [
            (
                &[0x08, 1, 0x10, 0, 0x18, 0xac, 0x02],
                Some(ReplicaStatus::Voting { begin: 0, end: 300 }),
            ),
            (&[0x08, 2], Some(ReplicaStatus::Recovering)),
            (&[0x08, 3], Some(ReplicaStatus::Starting)),
            (&[0x08, 4], Some(ReplicaStatus::Empty)),
            (&[0x08, 9], None),
            (&[], None),
            (&[0x08], None),
            (&[0x08, 0xff, 0xff], None),
        ];
        for (body, expected) in table {
            assert_eq!(response(body), expected, "{body:?}");
        }
    }

    #[test]
    fn senders_are_read() {
        let expected = "10.0.0.7:5050".parse().ok();
        assert_eq!(sender("libprocess/log-replica(1)@10.0.0.7:5050"), expected);
        assert_eq!(sender("log-replica(1)@10.0.0.7:5050"), expected);
        for garbage in ["", "curl/8", "x@", "x@host:1"] {
            assert_eq!(sender(garbage), None);
        }
    }
}
