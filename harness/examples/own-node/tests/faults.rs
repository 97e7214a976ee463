use ordalia::workloads::register;
use own_node::store::Store;

#[test]
fn survives_faults() {
    ordalia::sim::<Store>().workload(register()).seeds(0..200).assert_valid();
}
