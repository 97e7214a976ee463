//! Slurm and MinIO, started by `scenarios.py` in namespaces of their own. `.ci/nightly` runs the same scenarios with 2,000 seeds,
//! and on Kubernetes.

use std::process::Command;

use ordalia_tiers::needs;

use crate::support::{ROOT, stderr_of};

fn scenario(name: &str) {
    let script = format!("{ROOT}/harness/cli/tests/integration/shards/scenarios.py");
    let output =
        Command::new("python3").args(["-B", &script, env!("CARGO_BIN_EXE_ordalia"), name]).output().unwrap();
    assert!(output.status.success(), "{}{}", String::from_utf8_lossy(&output.stdout), stderr_of(&output));
}

#[needs("namespaces python3 ip slurmctld slurmd sbatch")]
#[test]
fn a_campaign_on_slurm_survives_a_killed_worker_a_requeued_job_and_a_killed_submitter() {
    scenario("slurm");
}

#[needs("namespaces python3 ip curl openssl minio")]
#[test]
fn shards_go_to_a_bucket_and_are_kept_if_it_refuses_them() {
    scenario("s3");
}
