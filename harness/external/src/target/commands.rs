//! Runs a target file's commands for membership changes and custom faults.

use std::time::Duration;

use ordalia_node::NodeId;
use ordalia_runner::target::{
    BoxedFuture, CustomFaultEffect, CustomFaults, FaultProbeResult, MembershipAdmin, TargetError,
};

use super::{ExternalTarget, PROBE_TIMEOUT};
use crate::deployment::Member;
use crate::excerpt;
use crate::file::{CustomSpec, MembershipSpec, Probe, Words};
use crate::probe::{ProbeError, ProbeResponse};

/// The timeout for each command, so that one that hangs because of another fault can be retried.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);

/// The timeout for listing members, which is shorter because every member is queried.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);

impl ExternalTarget {
    async fn run(&self, member: &Member, command: &Words, limit: Duration) -> Result<String, TargetError> {
        self.deployment()
            .run(member, command, limit)
            .await
            .map_err(|why| TargetError::Command(why.to_string()))
    }

    fn membership(&self) -> Result<&MembershipSpec, TargetError> {
        self.file
            .membership
            .as_ref()
            .ok_or_else(|| TargetError::Config("the target file has no [membership] table".to_owned()))
    }

    fn custom(&self, name: &str) -> Result<&CustomSpec, TargetError> {
        self.file
            .faults
            .custom
            .get(name)
            .ok_or_else(|| TargetError::Config(format!("the target file has no [faults.{name}] table")))
    }

    /// Runs a probe and returns its response. A probe with `pointer` but no `contains` passes if it finds any value
    /// other than `false`.
    pub(super) async fn run_probe(
        &self,
        node: NodeId,
        probe: &Probe,
    ) -> Result<FaultProbeResult, TargetError> {
        let member = &self.deployment().members[&node];
        let selects_value = probe.pointer.is_some() && probe.contains.is_none();
        let (passes, response) = match self.deployment().probe(member, probe, PROBE_TIMEOUT).await {
            Ok(ProbeResponse { text, has_value, .. }) if selects_value => {
                (has_value && text != "false", text)
            }
            Ok(ProbeResponse { passes, text, .. }) => (passes, text),
            Err(error @ ProbeError::Io(..)) => (false, error.to_string()),
            Err(error) => return Err(error.into()),
        };
        Ok(FaultProbeResult { passes, response: member.access.redact(response.trim().to_owned()) })
    }
}

impl MembershipAdmin for ExternalTarget {
    fn remove(&self, node: NodeId, via: NodeId) -> BoxedFuture<'_, Result<(), TargetError>> {
        Box::pin(async move {
            self.run(&self.deployment().with_peer(node, via), &self.membership()?.remove, COMMAND_TIMEOUT)
                .await
                .map(drop)
        })
    }

    fn add(&self, node: NodeId, via: NodeId) -> BoxedFuture<'_, Result<(), TargetError>> {
        Box::pin(async move {
            let Some(command) = &self.membership()?.add else { return Ok(()) };
            self.run(&self.deployment().with_peer(node, via), command, COMMAND_TIMEOUT).await.map(drop)
        })
    }

    fn is_member(&self, node: NodeId, via: NodeId) -> BoxedFuture<'_, Result<bool, TargetError>> {
        Box::pin(async move {
            let MembershipSpec { list, listed_as, .. } = self.membership()?;
            let listing = self.run(&self.deployment().with_peer(node, via), list, LIST_TIMEOUT).await?;
            let name = |node: NodeId| self.deployment().members[&node].render(listed_as);
            // A shell pipeline can fail yet exit with status 0, so trust the listing only if `via` lists itself.
            match (has_word(&listing, &name(via)), node != via && name(node) == name(via)) {
                (_, true) => Err(TargetError::Config(
                    "`listed_as` is the same for all nodes; expected a per-node value such as {id}"
                        .to_owned(),
                )),
                (true, _) => Ok(has_word(&listing, &name(node))),
                (false, _) => Err(TargetError::Protocol(format!(
                    "expected {:?} in its member list, found {:?}",
                    name(via),
                    excerpt(&listing)
                ))),
            }
        })
    }

    fn starts_first(&self) -> bool {
        self.membership().is_ok_and(|spec| spec.starts_first || spec.add.is_none())
    }
}

impl CustomFaults for ExternalTarget {
    fn start<'a>(&'a self, name: &'a str, node: NodeId) -> BoxedFuture<'a, Result<(), TargetError>> {
        Box::pin(async move {
            self.run(&self.deployment().members[&node], &self.custom(name)?.start, COMMAND_TIMEOUT)
                .await
                .map(drop)
        })
    }

    fn shape(&self, name: &str) -> CustomFaultEffect {
        match self.custom(name) {
            Ok(CustomSpec { exits: true, .. }) => CustomFaultEffect::Exit,
            Ok(CustomSpec { stop: Some(_), .. }) => CustomFaultEffect::State,
            _ => CustomFaultEffect::Event,
        }
    }

    fn stop<'a>(&'a self, name: &'a str, node: NodeId) -> BoxedFuture<'a, Result<(), TargetError>> {
        Box::pin(async move {
            let Some(command) = &self.custom(name)?.stop else { return Ok(()) };
            self.run(&self.deployment().members[&node], command, COMMAND_TIMEOUT).await.map(drop)
        })
    }

    fn prove<'a>(
        &'a self,
        name: &'a str,
        node: NodeId,
    ) -> BoxedFuture<'a, Result<FaultProbeResult, TargetError>> {
        Box::pin(async move {
            self.run_probe(
                node,
                self.custom(name)?
                    .proof
                    .as_ref()
                    .ok_or_else(|| TargetError::Config("the fault has no `proof` probe".to_owned()))?,
            )
            .await
        })
    }
}

/// Returns whether `text` contains `word` as a whole word, so that `n1` does not match `n10`.
fn has_word(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| {
        let is_joined = |left: Option<char>, right: Option<char>| {
            left.zip(right).is_some_and(|(a, b)| a.is_alphanumeric() && b.is_alphanumeric())
        };
        !is_joined(text[..at].chars().next_back(), word.chars().next())
            && !is_joined(word.chars().next_back(), text[at + word.len()..].chars().next())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_names_match_whole_words_only() {
        assert!(has_word("n10,n1", "n1") && has_word("at http://a:70/x", "//a:70"));
        assert!(!has_word("n10 xn1", "n1") && !has_word("http://a:701", "//a:70"));
    }
}
