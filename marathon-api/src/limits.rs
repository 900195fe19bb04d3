//! The limits of definitions and selectors. The original has few of them; they bound the time and memory that one request can take.

/// The violations in one error. Further ones are left out.
pub const MAX_VIOLATIONS: usize = 100;
/// How much of a value an error repeats.
pub const MAX_QUOTED_BYTES: usize = 200;

/// The entries of any list in a request.
pub const MAX_LIST_ENTRIES: usize = 20_000;
/// The id of a new app or group. Mesos names directories after tasks, and such a name can have 255 bytes. The id of a task is up to 65
/// bytes longer than that of its app.
pub const MAX_ID_BYTES: usize = 190;
/// A URI to fetch, its destination, or the path of a readiness check (`stringTypes.raml`).
pub const MAX_PATH_CHARS: usize = 1024;
/// The ports of an app.
pub const MAX_PORTS: usize = 1000;
/// The health checks of an app.
pub const MAX_HEALTH_CHECKS: usize = 32;
/// The constraints of an app.
pub const MAX_CONSTRAINTS: usize = 64;
/// The persistent volumes of an app.
pub const MAX_PERSISTENT_VOLUMES: usize = 32;
/// The secrets that an app declares.
pub const MAX_SECRETS: usize = 256;
/// The source of a secret. It is the longest key of a Secret in Kubernetes.
pub const MAX_SECRET_SOURCE_BYTES: usize = 253;
/// The smallest amount of a resource other than 0. Mesos rounds to three decimal places, and rejects an amount that becomes 0.
pub const MIN_AMOUNT: f64 = 0.001;
/// A label selector.
pub const MAX_SELECTOR_BYTES: usize = 4096;

/// The text of a regular expression.
pub const MAX_PATTERN_BYTES: usize = 4096;
/// The size of a regular expression, which is roughly its length with all repetitions written out, and at least 100.
pub const MAX_PATTERN_SIZE: usize = 10_000;
/// The total size of the distinct regular expressions in one request.
pub const MAX_REQUEST_PATTERN_SIZE: usize = 200_000;
/// The total size of the regular expressions that are kept in compiled form.
pub const MAX_CACHED_PATTERN_SIZE: usize = 500_000;
/// How often one match can backtrack. Only look-around, back-references and the like need that.
pub const MAX_BACKTRACKS: usize = 5000;
