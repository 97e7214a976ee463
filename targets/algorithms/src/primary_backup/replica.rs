//! A replica's storage, client handling and backup role.

use std::time::Duration;

use ordalia_node::{Input, NodeConfig, NodeId, RecoveredState, StartError, Status, Time};
use ordalia_vocabulary::kv::{CRITICAL, ConsistencyGuarantee};

use crate::primary_backup::progress::Primary;
use crate::primary_backup::{
    Bug, Bugs, Message, Out, Position, PrimaryBackup, REPLICATION, Record, Tick, View,
};
use crate::state_machine::{Clients, Command, CommandId, Machine, Outcome};

/// The number of commands between two checkpoints on disk.
const CHECKPOINT_EVERY: u64 = 1_000;

#[derive(Debug)]
pub(crate) struct Replica {
    pub id: NodeId,
    service: NodeId,
    /// The interval of reports to the view service, and of asynchronous replication.
    tick: Duration,
    pub view: View,
    pub machine: Machine,
    /// The view whose primary the machine follows. It is an older one until the checkpoint has come.
    pub state_view: u64,
    pub primary: Option<Primary>,
    was_primary: bool,
    clients: Clients,
    /// The prefix of the keys whose commands are replicated synchronously; `None` if no command is.
    pub synchronous: Option<&'static str>,
    pub bugs: Bugs,
}

impl Replica {
    pub fn start(
        config: &NodeConfig,
        service: NodeId,
        tick: Duration,
        disk: RecoveredState<Record>,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        let id = config.id;
        let bugs = Bugs::among(&config.bugs);
        let mut machine = Machine::restore(disk.snapshot.as_deref())?;
        if bugs.has(Bug::CheckpointWithoutPosition) {
            machine.applied = 0;
        }
        let mut view = View::first(config);
        let mut state_view = 1;
        let mut incarnation = 0;
        for record in disk.records {
            match record {
                Record::Started(last) => incarnation = last + 1,
                Record::Entered(entered, number) => (view, state_view) = (entered, number),
                Record::Executed(command) => drop(machine.apply(Some(&command))),
                Record::Decided(..) => {
                    return Err(StartError::Corrupt("it belongs to the view service".to_owned()));
                }
            }
        }
        out.persist(Record::Started(incarnation));
        let synchronous = match REPLICATION.text(&config.options) {
            "async" => None,
            "hybrid" => Some(CRITICAL),
            _ => Some(""),
        };
        let was_primary = view.primary == id;
        let clients = Clients::new(id, incarnation);
        let mut replica = Self {
            id,
            service,
            tick,
            view,
            machine,
            state_view,
            primary: None,
            was_primary,
            clients,
            synchronous,
            bugs,
        };
        if was_primary {
            replica.lead(out);
        }
        Ok(replica)
    }

    pub fn step(&mut self, input: Input<PrimaryBackup>, now: Time, out: &mut Out) {
        match input {
            Input::Request { handle, request } => {
                let command = self.clients.open(handle, request, now);
                self.submit(command, out);
            }
            Input::Message { from, message } => self.on_message(from, message, out),
            Input::Timer(Tick) => {
                out.set_timer(Tick, self.tick);
                let synced = self.primary.as_ref().map(Primary::synced).unwrap_or_default();
                out.send(self.service, Message::Report(self.position(), synced));
                self.supervise_backups(out);
                for command in self.clients.overdue(now, out) {
                    self.submit(command, out);
                }
            }
            Input::HttpReply { .. } => {}
        }
    }

    pub fn status(&self) -> Status {
        let role = if self.primary.is_some() { "leader" } else { "follower" };
        let status =
            Status { term: Some(self.view.number), leader: Some(self.view.primary), ..Status::new(role) };
        status.with("applied_index", self.machine.applied)
    }

    fn position(&self) -> Position {
        (self.state_view, self.machine.applied)
    }

    fn submit(&mut self, command: Command, out: &mut Out) {
        if self.primary.is_some() {
            self.on_command(command, out)
        } else {
            out.send(self.view.primary, Message::Forward(command))
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, out: &mut Out) {
        match message {
            Message::View(view) => self.enter(view, out),
            Message::Checkpoint(view, machine) if view.number >= self.view.number => {
                self.enter(view, out);
                self.install(machine, out);
                out.send(from, Message::Stored(self.position()));
            }
            Message::Append(after, commands) if after == self.position() && after.0 == self.view.number => {
                for command in &commands {
                    drop(self.execute(command, out));
                }
                out.send(from, Message::Stored(self.position()));
            }
            Message::Stored((view, applied)) if view == self.view.number => {
                self.on_stored(from, applied, out)
            }
            Message::Forward(command) if self.primary.is_some() => self.on_command(command, out),
            Message::Result(id, outcome, is_synchronous) => self.respond((id, outcome), is_synchronous, out),
            // From an older view, or after a gap.
            _ => {}
        }
    }

    fn enter(&mut self, view: View, out: &mut Out) {
        if view.number <= self.view.number {
            return;
        }
        let is_primary = view.primary == self.id;
        if is_primary {
            self.state_view = view.number;
            self.was_primary = true;
        }
        out.persist(Record::Entered(view.clone(), self.state_view));
        self.view = view;
        self.primary = None;
        if is_primary {
            self.lead(out);
        }
    }

    /// Replaces the state. A former primary loses the commands that only it had.
    fn install(&mut self, machine: Machine, out: &mut Out) {
        if (self.view.number, machine.applied) <= self.position() {
            return;
        }
        if self.was_primary && self.bugs.has(Bug::OldPrimaryRejoins) {
            self.machine.applied = machine.applied;
        } else {
            self.machine = machine;
        }
        self.state_view = self.view.number;
        self.checkpoint(out);
    }

    pub fn execute(&mut self, command: &Command, out: &mut Out) -> Option<(CommandId, Outcome)> {
        out.persist(Record::Executed(command.clone()));
        let result = self.machine.apply(Some(command));
        if self.machine.applied.is_multiple_of(CHECKPOINT_EVERY) {
            self.checkpoint(out);
        }
        result
    }

    fn checkpoint(&self, out: &mut Out) {
        let records = vec![
            Record::Started(self.clients.incarnation()),
            Record::Entered(self.view.clone(), self.state_view),
        ];
        out.snapshot(self.machine.to_bytes(), records);
    }

    pub fn respond(&mut self, (id, outcome): (CommandId, Outcome), is_synchronous: bool, out: &mut Out) {
        if id.0 != self.id {
            out.send(id.0, Message::Result(id, outcome, is_synchronous));
        } else if let Some(handle) = self.clients.close(id) {
            let guarantee =
                if is_synchronous { ConsistencyGuarantee::Atomic } else { ConsistencyGuarantee::Authentic };
            out.reply(handle, outcome.map(|response| response.with(guarantee)));
        }
    }
}
