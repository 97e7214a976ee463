//! Network partitions for a system that is already running.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use futures_util::future::join_all;
use ordalia_nemesis::{EvidenceItem, FaultKind, Link, LinkChange, Outcome};
use tokio::sync::Mutex;

use super::{LinkCommands, Shell, quoted};
use crate::lock;
use crate::network::Network;
use crate::target::BoxedFuture;

/// A [`Network`] that cuts and heals links by running user-supplied commands.
pub(super) struct CommandNetwork {
    shell: Arc<Shell>,
    /// The links that faults have cut. Holding the lock also serializes the `cut` and `heal` commands.
    cuts: Mutex<Cuts>,
}

#[derive(Default)]
struct Cuts {
    /// The links cut by each active fault.
    current: BTreeMap<u64, Vec<Link>>,
    /// Every link that has been cut during the run.
    ever: BTreeSet<Link>,
}

impl CommandNetwork {
    pub(super) fn new(shell: Arc<Shell>) -> Self {
        Self { shell, cuts: Mutex::default() }
    }

    fn commands(&self, link: Link) -> io::Result<&LinkCommands> {
        self.shell.plan.links.get(&link).ok_or_else(|| io::Error::other("no `cut` command is defined"))
    }

    async fn reaches(&self, link: Link) -> io::Result<bool> {
        self.shell.succeeds(link.to, &self.commands(link)?.reaches).await
    }

    /// Returns the links whose `reaches` command succeeds.
    async fn passing(&self, links: &[Link]) -> io::Result<Vec<Link>> {
        let tested = join_all(links.iter().map(|link| self.reaches(*link))).await;
        let mut passing = Vec::new();
        for (link, passes) in links.iter().zip(tested) {
            if passes? {
                passing.push(*link);
            }
        }
        Ok(passing)
    }

    async fn cut(&self, fault: u64, links: &[Link]) -> io::Result<Outcome> {
        let mut cuts = self.cuts.lock().await;
        let open = self.passing(links).await?;
        cuts.current.insert(fault, links.to_vec());
        cuts.ever.extend(links);
        // Run the commands sequentially, because tools such as iptables do not allow concurrent invocations.
        for &link in links {
            if !lock(&self.shell.active).cut.contains(&link) {
                self.shell.note(|active| active.cut.insert(link))?;
                self.shell.run_checked(link.to, &self.commands(link)?.cut).await?;
            }
        }
        if let Some(link) = self.passing(links).await?.first() {
            let test = quoted(&self.commands(*link)?.reaches);
            return Err(io::Error::other(format!("`{test}` still succeeds after cutting {link}")));
        }
        // Count a link as evidence only if both of its nodes are up. If another fault has stopped one in the meantime,
        // `reaches` fails whether or not the cut worked.
        let is_shown = |link: &&Link| !self.shell.is_stopped(link.from) && !self.shell.is_stopped(link.to);
        let shown = Vec::from_iter(open.iter().filter(is_shown).map(Link::to_string));
        Ok(Outcome::observed(!shown.is_empty(), EvidenceItem::CutLinks { no_longer_reached: shown }))
    }

    /// Heals the links that no active fault is cutting. Tries all of them before returning the first error.
    async fn heal_unused(&self, cuts: &Cuts) -> io::Result<()> {
        let mut links = lock(&self.shell.active).cut.clone();
        let mut healed = Ok(());
        links.retain(|link| !cuts.current.values().any(|links| links.contains(link)));
        for link in links {
            let done = self.shell.run_checked(link.to, &self.commands(link)?.heal).await;
            healed = healed.and(done.and_then(|()| self.shell.note(|active| active.cut.remove(&link))));
        }
        healed
    }
}

impl Network for CommandNetwork {
    fn prepare<'a>(&'a self, kinds: &'a [FaultKind]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async move {
            if !kinds.iter().any(|kind| kind.is_of_links()) {
                return Ok(());
            }
            let links = self.shell.plan.links.iter();
            let tests =
                join_all(links.map(|(link, commands)| self.shell.run_checked(link.to, &commands.reaches)))
                    .await;
            let before =
                |error| io::Error::other(format!("`reaches` must succeed before any cut, but {error}"));
            tests.into_iter().collect::<io::Result<()>>().map_err(before)
        })
    }

    fn change_links<'a>(
        &'a self,
        fault: u64,
        links: &'a [Link],
        change: LinkChange,
    ) -> BoxedFuture<'a, Outcome> {
        Box::pin(async move {
            match change {
                LinkChange::Cut(_) => {
                    self.cut(fault, links).await.unwrap_or_else(|error| Outcome::failed(&error))
                }
                _ => Outcome::failed("cuts are the only link fault supported on an already running system"),
            }
        })
    }

    fn end(&self, fault: u64) -> BoxedFuture<'_, Outcome> {
        Box::pin(async move {
            let mut cuts = self.cuts.lock().await;
            cuts.current.remove(&fault);
            self.heal_unused(&cuts)
                .await
                .map_or_else(|error| Outcome::failed(&error), |()| Outcome::default())
        })
    }

    fn heal(&self) -> BoxedFuture<'_, ()> {
        Box::pin(async {
            let mut cuts = self.cuts.lock().await;
            cuts.current.clear();
            // If this fails, `broken_links` detects the links that are still cut.
            drop(self.heal_unused(&cuts).await);
        })
    }

    fn broken_links(&self) -> BoxedFuture<'_, Vec<Link>> {
        Box::pin(async {
            let mut links = Vec::from_iter(self.cuts.lock().await.ever.iter().copied());
            let passing = self.passing(&links).await.unwrap_or_default();
            links.retain(|link| !passing.contains(link));
            links
        })
    }
}
