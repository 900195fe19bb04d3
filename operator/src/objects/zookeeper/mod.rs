//! What the cluster has for the ZooKeeper ensemble.

mod pod;
pub mod zoo_cfg;

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_common::cloud::names::{ZOOKEEPER_ELECTION_PORT, ZOOKEEPER_PEER_PORT, ZOOKEEPER_PORT};
use serde_json::json;

use self::pod::PORTS;
use self::zoo_cfg::{longest_session, zoo_cfg};
use crate::objects::inputs::{Inputs, Resources, metadata};
use crate::objects::literal::object;
use crate::objects::network::{self, admit, port};
use crate::objects::stateful_set::add_members;
use crate::state::size::Size;

const COMPONENT: Component = Component::ZooKeeper;
/// Logs to the console, for ZooKeeper 3.4 to 3.7, without the three lines for each request of a probe or a proxy. Errors that end one of
/// its threads for good also go to a file for the guard, and to the container's termination message.
const LOG4J: &str = "log4j.rootLogger=INFO, CONSOLE
log4j.logger.org.apache.zookeeper.server.NIOServerCnxn=WARN
log4j.logger.org.apache.zookeeper.server.NIOServerCnxnFactory=WARN
log4j.logger.org.apache.zookeeper.server.ZooKeeperCriticalThread=INFO, ERRORS, LAST_WORDS
log4j.appender.CONSOLE=org.apache.log4j.ConsoleAppender
log4j.appender.CONSOLE.layout=org.apache.log4j.PatternLayout
log4j.appender.CONSOLE.layout.ConversionPattern=%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n
log4j.appender.ERRORS=org.apache.log4j.FileAppender
log4j.appender.ERRORS.Threshold=ERROR
log4j.appender.ERRORS.File=/run/zookeeper/errors
log4j.appender.ERRORS.layout=org.apache.log4j.PatternLayout
log4j.appender.ERRORS.layout.ConversionPattern=%m%n
log4j.appender.LAST_WORDS=org.apache.log4j.FileAppender
log4j.appender.LAST_WORDS.Threshold=ERROR
log4j.appender.LAST_WORDS.File=/dev/termination-log
log4j.appender.LAST_WORDS.layout=org.apache.log4j.PatternLayout
log4j.appender.LAST_WORDS.layout.ConversionPattern=%m%n
";
/// The same for 3.8 and later.
const LOGBACK: &str = r#"<configuration>
  <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n</pattern></encoder>
  </appender>
  <appender name="ERRORS" class="ch.qos.logback.core.FileAppender">
    <file>/run/zookeeper/errors</file>
    <filter class="ch.qos.logback.classic.filter.ThresholdFilter"><level>ERROR</level></filter>
    <encoder><pattern>%m%n</pattern></encoder>
  </appender>
  <appender name="LAST_WORDS" class="ch.qos.logback.core.FileAppender">
    <file>/dev/termination-log</file>
    <filter class="ch.qos.logback.classic.filter.ThresholdFilter"><level>ERROR</level></filter>
    <encoder><pattern>%m%n</pattern></encoder>
  </appender>
  <logger name="org.apache.zookeeper.server.NIOServerCnxn" level="WARN"/>
  <logger name="org.apache.zookeeper.server.NIOServerCnxnFactory" level="WARN"/>
  <logger name="org.apache.zookeeper.server.ZooKeeperCriticalThread">
    <appender-ref ref="ERRORS"/>
    <appender-ref ref="LAST_WORDS"/>
  </logger>
  <root level="INFO"><appender-ref ref="CONSOLE"/></root>
</configuration>
"#;

/// Adds the ensemble's objects.
pub fn build(inputs: &Inputs<'_>, resources: &mut Resources) {
    let cloud = inputs.cloud;
    let spec = &cloud.spec.zookeeper;
    let Size { members, sized_for } = cloud.size(COMPONENT);
    let longest_session = longest_session(cloud);
    let file = |members: i32, n: i32| {
        (
            format!("zoo-{n}.cfg"),
            zoo_cfg(&cloud.id, spec, longest_session, members),
        )
    };
    let mut files: BTreeMap<_, _> = (0..sized_for).map(|n| file(sized_for, n)).collect();
    files.insert("log4j.properties".to_owned(), LOG4J.to_owned());
    files.insert("logback.xml".to_owned(), LOGBACK.to_owned());
    let hash = content_hash(&files);
    // A member that is no longer on the others' list keeps its own until it is removed, because it may be restarted.
    files.extend((sized_for..members).map(|n| file(n + 1, n)));
    let template = inputs.template(COMPONENT, pod::template(inputs, &hash));
    if template.is_held_back || cloud.refuses(COMPONENT) {
        resources.held_back_config_maps.insert(cloud.id.object(COMPONENT));
    }
    add_members(inputs, resources, COMPONENT, &PORTS, template);
    resources.add(&network_policy(inputs));
    resources.add::<ConfigMap>(&object(json!({
        "metadata": metadata(cloud, COMPONENT, cloud.id.object(COMPONENT)),
        "data": files,
    })));
}

/// Admits all that take part in elections, or follow a leader.
fn network_policy(inputs: &Inputs<'_>) -> NetworkPolicy {
    let of_cloud = [
        Component::Master,
        Component::Marathon,
        Component::MesosProxy,
        Component::MarathonProxy,
        Component::ZkProxy,
        Component::AppsProxy,
    ];
    let client = [port(ZOOKEEPER_PORT)];
    let peer = [port(ZOOKEEPER_PEER_PORT), port(ZOOKEEPER_ELECTION_PORT)];
    let admitted = [
        admit(network::components(inputs, &[COMPONENT]), &peer),
        admit(network::components(inputs, &of_cloud), &client),
        admit(inputs.slaves.clone(), &client),
        admit(network::frameworks(inputs), &client),
        admit(network::operator(inputs), &client),
    ];
    network::policy(inputs, COMPONENT, &admitted)
}
