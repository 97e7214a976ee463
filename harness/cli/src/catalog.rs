//! The catalog for the `ordalia` binary. This is the only file that refers to specific targets and workloads.

use ordalia::Catalog;
use ordalia::catalog::{BackingStoreEntry, ExternalEnsembleEntry, SystemEntry, TargetFileSupport};
use ordalia_algorithms::block_store::BlockStore;
use ordalia_algorithms::byzantine_register::ByzantineRegister;
use ordalia_algorithms::chain::Chain;
use ordalia_algorithms::dht::Dht;
use ordalia_algorithms::dissemination::{CausalBroadcast, Gossip};
use ordalia_algorithms::elections::{Bully, Ring};
use ordalia_algorithms::failure_detector::FailureDetector;
use ordalia_algorithms::gateway::Gateway;
use ordalia_algorithms::maelstrom::{Broadcast, Echo};
use ordalia_algorithms::map_reduce::MapReduce;
use ordalia_algorithms::mutexes::{CentralMutex, RicartAgrawala};
use ordalia_algorithms::paxos::Paxos;
use ordalia_algorithms::pbft::Pbft;
use ordalia_algorithms::primary_backup::PrimaryBackup;
use ordalia_coordination::Coordination;
use ordalia_external::BuiltInFile;
use ordalia_raft_kv::RaftKv;
use ordalia_sensor_barrier::SensorBarrier;
use ordalia_zookeeper::ZookeeperBackedTarget;

/// The target file of that name in `targets/systems`, with the files there that its commands need.
macro_rules! built_in {
    ($name:literal $(, $beside:literal)*) => {
        BuiltInFile {
            name: $name,
            text: include_str!(concat!("../systems/", $name, ".toml")),
            beside: &[$(($beside, include_str!(concat!("../systems/", $beside)))),*],
        }
    };
}

/// The target files that are built in.
pub const SYSTEMS: &[BuiltInFile] = &[
    built_in!("etcd"),
    built_in!("zookeeper"),
    built_in!("redis"),
    built_in!("redis-sentinel"),
    built_in!("redis-cluster"),
    built_in!("nats"),
    built_in!("rabbitmq", "programs/rabbitmq_client.py"),
    built_in!("postgres"),
    built_in!("patroni", "programs/patroni_client.py"),
    built_in!("mariadb"),
    built_in!("galera"),
    built_in!("mongodb", "programs/mongodb_client.py"),
    built_in!("pysyncobj", "programs/pysyncobj_server.py"),
    built_in!("maelstrom"),
];

/// The external systems that are built in.
pub fn systems() -> Vec<SystemEntry> {
    let system =
        |file: &BuiltInFile| ordalia_external::from_built_in(file).expect("the built-in files are tested");
    SYSTEMS.iter().map(system).collect()
}

/// All workloads and report sections, and all targets but the [`systems`].
pub fn catalog() -> Catalog {
    let targets = Catalog::default()
        .target::<RaftKv>()
        .target::<Coordination>()
        .target_with_store::<SensorBarrier>(BackingStoreEntry {
            option: ("sink", "redis"),
            backing: ordalia_external::behind_redis,
        })
        .target::<Echo>()
        .target::<Broadcast>()
        .target::<Bully>()
        .target::<Ring>()
        .target::<RicartAgrawala>()
        .target::<CentralMutex>()
        .target::<FailureDetector>()
        .target::<CausalBroadcast>()
        .target::<Gossip>()
        .target::<Dht>()
        .target::<Paxos>()
        .target::<PrimaryBackup>()
        .target::<Pbft>()
        .target::<ByzantineRegister>();
    #[cfg(feature = "libraries")]
    let targets = targets.target::<ordalia_libraries::RaftRs>().target::<ordalia_libraries::OmniPaxos>();
    #[cfg(not(feature = "libraries"))]
    let targets = targets.not_built("raft-rs", "libraries").not_built("omnipaxos", "libraries");
    #[cfg(feature = "grpc")]
    let targets =
        targets.target_with_transport::<Gateway>(ordalia_gateway_grpc::run, ordalia_gateway_grpc::TRANSPORT);
    #[cfg(not(feature = "grpc"))]
    let targets = targets.target::<Gateway>();
    let targets = targets
        .target::<BlockStore>()
        .target::<Chain>()
        .target::<MapReduce>()
        .with_files(TargetFileSupport {
            load: ordalia_external::load,
            template: ordalia_external::TEMPLATE,
            schema: ordalia_external::SCHEMA,
            add_section: ordalia_external::add_section,
        })
        .mixed(SENSORS_ON_ZOOKEEPER);
    targets.with_built_in_workloads()
}

const SENSORS_ON_ZOOKEEPER: ExternalEnsembleEntry = ExternalEnsembleEntry {
    target: "sensor-barrier",
    system: "zookeeper",
    servers: ZookeeperBackedTarget::SERVERS,
    installed: |own, settings| Ok(Box::new(ZookeeperBackedTarget::installed(own, settings)?)),
    absent_bugs: ordalia_sensor_barrier::bugs::SERVICE,
    absent_options: ordalia_coordination::options::INFO,
    kept: &[("reads", &["read-index", "local"])],
    note: "the first 3 nodes are ZooKeeper servers. They can be killed and paused, and faults can affect \
         their links to the sensors but not the links between servers",
};
