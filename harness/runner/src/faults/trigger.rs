//! Waits until a fault can begin, and resolves its roles. Roles and triggers are observed in the status of the nodes.

use std::time::Duration;

use ordalia_nemesis::{Injection, Roles, TimedFault, is_new_leader};
use tokio::time::{Instant, sleep};

use super::Nemesis;
use crate::monitor::{SharedView, ask_all};
use crate::world::POLL_INTERVAL;

/// The timeout of a status request for a role or a trigger.
const ROLE_TIMEOUT: Duration = Duration::from_millis(100);

impl Nemesis<'_> {
    /// Waits until a fault can begin, and resolves its roles. `None` if its trigger did not fire, or no node had its
    /// role, before the end of the fault.
    pub(super) async fn wait_until_due(&self, fault: &TimedFault, end: Instant) -> Option<Injection> {
        let injection = match (fault.target_trigger(), &fault.trigger) {
            (Some(name), _) => {
                let triggers = self.world.target.fault_model().triggers;
                let trigger = triggers.iter().find(|trigger| trigger.name == name)?;
                self.poll_until(end, |view| {
                    let roles = Roles { trigger: Some(view.at(trigger)?), ..view.roles() };
                    fault.fault.resolve(&roles, &self.world.nodes)
                })
                .await?
            }
            (None, Some(_)) => {
                let before = self.poll().await.leader();
                self.poll_until(end, |view| {
                    let elected = view.leader().is_some_and(|leader| is_new_leader(before, leader));
                    if elected { self.resolve(fault, view) } else { None }
                })
                .await?
            }
            (None, None) => match fault.fault.resolve(&Roles::default(), &self.world.nodes) {
                Some(injection) => injection,
                None => self.poll_until(end, |view| self.resolve(fault, view)).await?,
            },
        };
        let delay = Duration::from_millis(fault.trigger_delay_ms);
        let begin = Instant::now() + delay;
        let over = !delay.is_zero() && (begin >= end || self.stopped_before(begin).await);
        (!over).then_some(injection)
    }

    fn resolve(&self, fault: &TimedFault, view: &SharedView) -> Option<Injection> {
        fault.fault.resolve(&view.roles(), &self.world.nodes)
    }

    /// Polls the nodes until `find` returns a result, the time is over or the nemesis is stopped.
    async fn poll_until<T>(&self, end: Instant, find: impl Fn(&SharedView) -> Option<T>) -> Option<T> {
        while Instant::now() < end && !*self.stop.borrow() {
            if let Some(found) = find(&self.poll().await) {
                return Some(found);
            }
            sleep(POLL_INTERVAL).await;
        }
        None
    }

    async fn poll(&self) -> SharedView {
        let view = SharedView::default();
        for (node, report) in ask_all(self.world.target, &self.world.electing, ROLE_TIMEOUT).await {
            view.update(node, report.map(|report| report.status));
        }
        view
    }
}
