//! The test steps that preload data and read it back.

use std::time::Duration;

use ordalia_node::NodeId;
use ordalia_store::plan::PreloadSize;
use ordalia_store::record::{Finding, PreloadCheck};
use tokio::time::Instant;

use super::Test;
use super::refusals::FIRST_WRITE_NOTICE;
use crate::load::preload::read_back::{MissingKeyPolicy, ReadBack, Reader, StoredKey};
use crate::load::preload::{PreloadError, Preloader};
use crate::world::World;
use crate::{RunError, lock};

/// The minimum timeout of a preload request. Preloaded values are larger than the workload's.
const PRELOAD_TIMEOUT: Duration = Duration::from_secs(3);
/// Before the load starts, stop waiting for replication once no new key has arrived for this long.
const REPLICATION_TIMEOUT: Duration = Duration::from_secs(2);
/// The number of keys read to check whether the replicas have caught up.
const SAMPLED_KEYS: usize = 8;
/// The most clients that read from one node at a time.
const READERS: usize = 8;

impl Test<'_> {
    /// Writes the preload that the plan requests, unless a kept cluster has it already.
    pub(super) async fn preload(&mut self, world: &World<'_>) -> Result<(), RunError> {
        if self.settings.plan.has_preload() && world.earlier_tests == 0 {
            self.legacy.stored = self.load_data(world).await?;
        }
        if self.info.preload_error.is_none() && world.for_clients.len() > 1 && !self.legacy.stored.is_empty()
        {
            let once = self.single_read();
            tokio::select! {
                biased;
                Ok(_) = self.interrupt.wait_for(|is_interrupted| *is_interrupted) => {}
                () = wait_for_replicas(world, &self.legacy.stored, once) => {}
            }
        }
        Ok(())
    }

    /// Reads this test's sampled keys, and leaves the intact ones for the later tests to read back.
    pub(super) async fn confirm_sample(&mut self, world: &World<'_>) {
        if self.sample.is_empty() || !self.may_keep(world) {
            return;
        }
        let keys = self.sample.drain(..).map(|key| StoredKey::Old(Box::new(key))).collect();
        let once = self.single_read();
        let mut readers = optional_readers(world);
        tokio::select! {
            biased;
            Ok(_) = self.interrupt.wait_for(|is_interrupted| *is_interrupted) => {}
            confirmed = once.confirm(keys, &mut readers) => self.legacy.stored.extend(confirmed),
        }
    }

    fn single_read(&self) -> ReadBack {
        ReadBack {
            timeout: self.preload_timeout(),
            progress_timeout: Duration::ZERO,
            missing_keys: MissingKeyPolicy::Final,
        }
    }

    /// Returns the keys whose writes were acknowledged.
    async fn load_data(&mut self, world: &World<'_>) -> Result<Vec<StoredKey>, RunError> {
        self.observer.phase("loading data");
        let preloader = Preloader::new(world, self.preload_timeout());
        let mut interrupt = self.interrupt.clone();
        let written = tokio::select! {
            biased;
            written = self.write_preload(&preloader) => written,
            Ok(_) = interrupt.wait_for(|is_interrupted| *is_interrupted) => Ok(()),
        };
        world.check_target()?;

        // Continue after a failure, because the load may reveal the cause. The recorded error prevents a `valid`
        // verdict.
        if let Err(error) = written {
            if matches!(error, PreloadError::Stuck(_)) {
                self.info.findings.push(Finding::violation(
                    PreloadCheck::PROPERTY,
                    "stuck",
                    error.to_string(),
                ));
            }
            self.info.preload_error = Some(error.to_string());
        }
        Ok(preloader.into_acknowledged())
    }

    async fn write_preload(&mut self, preloader: &Preloader<'_>) -> Result<(), PreloadError> {
        let plan = &self.settings.plan;
        let mut first = preloader.first_writer();
        let begun = Instant::now();
        let mut accepted = first.write_number(FIRST_WRITE_NOTICE.min(plan.liveness())).await;
        let mut has_noted = false;
        while let Err(PreloadError::Failed { cause, .. }) = &accepted {
            let limit = self.first_write_limit(first.is_read_served().await).unwrap_or(plan.liveness());
            let remaining = limit.saturating_sub(begun.elapsed());
            if remaining.is_zero() || preloader.has_target_error() {
                self.refused_preload = begun.elapsed();
                break;
            }
            if !std::mem::replace(&mut has_noted, true) {
                self.note_missing_write(cause, limit);
            }
            accepted = first.write_number(FIRST_WRITE_NOTICE.min(remaining)).await;
        }
        accepted?;

        // The cluster may hold an election partway through.
        let limit = plan.liveness().max(self.first_write_limit(false).unwrap_or_default());
        preloader.check_short_values(&mut first).await?;
        if let Some(PreloadSize(bytes @ 1..)) = plan.preload {
            self.info.preload_rate = Some(preloader.write_large(&mut first, bytes, limit).await?);
        }
        if let Some(keys) = plan.preload_keys {
            self.info.preload_key_rate = Some(preloader.write_small(&first, keys, limit).await?);
        }
        Ok(())
    }

    /// Reads back the preloaded keys, unless the run ended early or the cluster did not recover.
    pub(super) async fn read_preload(&mut self, world: &World<'_>) -> Result<(), RunError> {
        let has_recovered = self.info.heal.as_ref().is_some_and(|heal| heal.problems.is_empty());
        let is_silent = self.info.final_reads.as_ref().is_some_and(|reads| {
            reads.nodes.iter().all(|node| node.served == 0 && node.behind == 0)
                && reads.nodes.iter().any(|node| node.unread + node.refused > 0)
        });
        if self.legacy.stored.is_empty() || !has_recovered || is_silent || self.info.ended_early.is_some() {
            return Ok(());
        }
        self.observer.phase("reading the preloaded data");

        let mut readers = self.preload_readers(world);
        let allows_loss = world.info.programs.model.is_some();
        let settings = ReadBack {
            timeout: self.preload_timeout(),
            progress_timeout: self.info.plan.liveness(),
            missing_keys: match self.missing_keys(world) {
                MissingKeyPolicy::Retried if self.has_waited_for_data() => MissingKeyPolicy::Final,
                missing_keys => missing_keys,
            },
        };
        tokio::select! {
            biased;
            Ok(_) = self.interrupt.wait_for(|is_interrupted| *is_interrupted) => {}
            check = settings.run(&self.legacy.stored, &mut readers) => {
                self.info.preload_check = Some(PreloadCheck { allows_loss, ..check });
            }
        }
        world.check_target()
    }

    /// Returns whether the final reads already timed out waiting for missing data. If so, the preloaded data, which is
    /// older, has also had enough time to replicate.
    fn has_waited_for_data(&self) -> bool {
        let Some(reads) = &self.info.final_reads else { return false };
        !reads.was_cut_off && reads.nodes.iter().any(|node| node.behind > 0)
    }

    /// Chooses the nodes to read from. Nodes with corrupted data are allowed to refuse reads, but are usually still
    /// read: any values that they return must be correct, and they may be the only nodes serving.
    fn preload_readers(&self, world: &World<'_>) -> Vec<Reader> {
        let must_serve = |node| !world.damages.has(node) && self.must_serve_preload(world, node);
        // Skip corrupted nodes if replicas may lag and an intact node must serve the data. They need not catch up.
        let skips_damaged = self.missing_keys(world) == MissingKeyPolicy::Retried
            && world.for_clients.iter().any(|node| must_serve(*node));
        let mut readers = Vec::new();
        for &node in &world.for_clients {
            if !(skips_damaged && world.damages.has(node)) {
                readers.push(reader(world, node, must_serve(node)));
            }
        }
        readers
    }

    fn preload_timeout(&self) -> Duration {
        self.settings.plan.real_client_timeout().max(PRELOAD_TIMEOUT)
    }

    /// Returns false if the node may reject reads or has already failed the probe.
    fn must_serve_preload(&self, world: &World<'_>, node: NodeId) -> bool {
        let may_refuse = !world.follower_service().reads
            && world.groups.iter().any(|group| group.followers_refuse && group.nodes.contains(&node));
        let name = node.to_string();
        let has_failed_probe = self.info.probe.as_ref().is_some_and(|probe| {
            probe.nodes.iter().any(|probed| probed.name == name && !probe.is_confirmed(probed))
        });
        !may_refuse && !has_failed_probe
    }

    /// Returns how to treat a missing key. Only linearizability forbids a replica to lag, and a custom model may allow
    /// stale reads even then.
    fn missing_keys(&self, world: &World<'_>) -> MissingKeyPolicy {
        let criteria = self.workload.criteria(self.settings.plan.claim.as_deref(), &self.info.target.options);
        let is_linearizable = criteria.checkers.iter().any(|checker| checker.name() == "linearizable");
        if is_linearizable && world.info.programs.model.is_none() {
            MissingKeyPolicy::Final
        } else {
            MissingKeyPolicy::Retried
        }
    }
}

fn reader(world: &World<'_>, node: NodeId, must_serve: bool) -> Reader {
    Reader::new(node, (0..READERS).map(|_| world.helper_client(node)).collect(), must_serve)
}

fn optional_readers(world: &World<'_>) -> Vec<Reader> {
    world.for_clients.iter().map(|node| reader(world, *node, false)).collect()
}

/// Waits for asynchronous replicas to apply the preload. Otherwise the workload's writes would queue behind it, and the
/// final reads would see no progress. The results do not affect the verdict.
async fn wait_for_replicas(world: &World<'_>, keys: &[StoredKey], once: ReadBack) {
    let latest =
        once.run(&keys[keys.len().saturating_sub(SAMPLED_KEYS)..], &mut optional_readers(world)).await;

    // If every node served these reads, record that now, because some workloads send no reads during the load.
    if latest.nodes.iter().all(|reads| reads.last_error.is_none()) {
        for &node in &world.for_clients {
            lock(&world.followers).note(node, true, true);
        }
    }
    if latest.nodes.iter().any(|reads| reads.lost.is_some()) {
        let until_replicated = ReadBack {
            progress_timeout: REPLICATION_TIMEOUT,
            missing_keys: MissingKeyPolicy::Retried,
            ..once
        };
        until_replicated.run(keys, &mut optional_readers(world)).await;
    }
}
