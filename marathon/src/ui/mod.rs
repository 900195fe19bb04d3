//! The web page. It is static, and uses the REST API.

mod page;

pub use page::page;
