//! Marathon's nodes in ZooKeeper. All paths are relative to the path in its flag `--zk`.
//!
//! | | [MesosCloud's](own), below `mesoscloud` | the [`original`] from 1.4 on, below `state` | earlier ones, below `state` |
//! |---|---|---|---|
//! | framework | `framework` | `framework-id/b/id` | `framework:id` |
//! | groups | `groups/_shop` | `group/2/root` | `group:root` |
//! | app | `apps/_shop_web`, continued in `apps/_shop_web~1` | `apps/3/shop_web`, `pods/3/shop_web` | `app:shop_web` |
//! | tasks | `tasks/_shop_web` | `instance/7/ID` | `task:ID` |
//! | deployment | `deployments/VERSION` | `deployment/7/ID` | `deployment:ID` |
//!
//! After a takeover, a path has the states of both. The node [`takeover`](crate::takeover::MARK_NODE) says which one counts.

pub mod instance;
pub mod inventory;
pub mod original;
pub mod own;
pub mod protobuf;
pub mod record;
