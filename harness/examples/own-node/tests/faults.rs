use ordalia::Verdict;
use ordalia::workloads::register;
use own_node::store::Store;

#[test]
fn survives_faults() {
    ordalia::sim::<Store>().workload(register()).seeds(0..200).assert_valid();
}

#[test]
fn finds_the_planted_bug() -> Result<(), ordalia::Error> {
    let report = ordalia::sim::<Store>().workload(register()).bug("forgets-writes").run()?;
    assert_eq!(report.verdict, Verdict::Invalid);
    assert_eq!(report.findings()[0].property, "linearizable");
    Ok(())
}
