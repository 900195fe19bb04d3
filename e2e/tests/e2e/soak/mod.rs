//! Tests that take minutes, because they wait for timeouts or repeat what a shorter test shows.

mod apps;
mod backups;
mod chaos;
mod emergencies;
mod gitops;
mod guard;
mod install;
mod masters;
mod mesos_dns;
mod nodes;
mod obstacles;
mod pod_engine;
mod proxy_users;
mod readme;
mod rollout;
mod scaling;
mod slaves;
mod takeover;
mod two_clouds;
mod versions;
mod volumes;
