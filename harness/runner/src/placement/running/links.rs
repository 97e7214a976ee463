//! The partitions of a running system.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use futures_util::future::join_all;
use ordalia_nemesis::{FaultKind, Link, LinkChange, Outcome};
use serde_json::json;
use tokio::sync::Mutex;

use super::{LinkCommands, Shell, quoted};
use crate::lock;
use crate::network::Network;
use crate::target::BoxedFuture;

/// The [`Network`] whose links are cut and healed by the commands of the user.
pub(super) struct CommandedLinks {
    shell: Arc<Shell>,
    /// The lock also keeps the commands in order.
    cuts: Mutex<Cuts>,
}

#[derive(Default)]
struct Cuts {
    /// The links of each current fault.
    current: BTreeMap<u64, Vec<Link>>,
    /// The links of all faults so far.
    ever: BTreeSet<Link>,
}

impl CommandedLinks {
    pub(super) fn new(shell: Arc<Shell>) -> Self {
        Self { shell, cuts: Mutex::default() }
    }

    fn commands(&self, link: Link) -> io::Result<&LinkCommands> {
        self.shell.plan.links.get(&link).ok_or_else(|| io::Error::other("no `cut` command is defined"))
    }

    async fn reaches(&self, link: Link) -> io::Result<bool> {
        self.shell.succeeds(link.to, &self.commands(link)?.reaches).await
    }

    /// Returns the links for which the command `reaches` succeeds.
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
        // One after the other, because tools such as iptables refuse to run twice at once.
        for &link in links {
            if !lock(&self.shell.undone).cut.contains(&link) {
                self.shell.note(|undone| undone.cut.insert(link))?;
                self.shell.demand(link.to, &self.commands(link)?.cut).await?;
            }
        }
        if let Some(link) = self.passing(links).await?.first() {
            let test = quoted(&self.commands(*link)?.reaches);
            return Err(io::Error::other(format!("`{test}` still succeeds after cutting {link}")));
        }
        // The test of a node that another fault has stopped meanwhile fails without any cut.
        let is_shown = |link: &&Link| !self.shell.is_stopped(link.from) && !self.shell.is_stopped(link.to);
        let shown = Vec::from_iter(open.iter().filter(is_shown).map(Link::to_string));
        let effective = (!shown.is_empty()).then_some(true);
        Ok(Outcome { effective, evidence: json!({ "no_longer_reached": shown }), error: None })
    }

    /// Heals the links that no current fault cuts. It tries all of them before it returns the first error.
    async fn heal_unused(&self, cuts: &Cuts) -> io::Result<()> {
        let mut links = lock(&self.shell.undone).cut.clone();
        let mut healed = Ok(());
        links.retain(|link| !cuts.current.values().any(|links| links.contains(link)));
        for link in links {
            let done = self.shell.demand(link.to, &self.commands(link)?.heal).await;
            healed = healed.and(done.and_then(|()| self.shell.note(|undone| undone.cut.remove(&link))));
        }
        healed
    }
}

impl Network for CommandedLinks {
    fn prepare<'a>(&'a self, kinds: &'a [FaultKind]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async move {
            if !kinds.iter().any(|kind| kind.is_of_links()) {
                return Ok(());
            }
            let links = self.shell.plan.links.iter();
            let tests =
                join_all(links.map(|(link, commands)| self.shell.demand(link.to, &commands.reaches))).await;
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
            // The links that stay cut are found by their tests.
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
