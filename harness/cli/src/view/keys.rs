//! What the keys of the live view do.

use ordalia_nemesis::Fault;
use ordalia_runner::InteractiveCommand;
use ratatui::crossterm::event::KeyCode;

use super::board::Board;

const DELAY_MS: u64 = 200;

impl Board {
    /// The keys with their meanings.
    pub(super) fn keys(&self) -> &'static [(&'static str, &'static str)] {
        match self.remote {
            Some(_) => &[
                ("↑↓", "node"),
                ("l", "leader"),
                ("k", "kill"),
                ("p", "pause"),
                ("c", "cut"),
                ("d", "delay"),
                ("h", "heal"),
                ("space", "freeze"),
                ("q", "end"),
            ],
            None => &[("space", "freeze"), ("q", "quit and keep the results")],
        }
    }

    /// Moves the selection, or returns an order for the selected node.
    pub(super) fn press(&mut self, key: KeyCode) -> Option<InteractiveCommand> {
        if key == KeyCode::Char('q') {
            return Some(InteractiveCommand::End);
        }
        let progress = self.progress.as_ref()?;
        let node = progress.nodes.get(self.selected)?.node;
        let nodes = progress.nodes.len();
        self.selected = match key {
            KeyCode::Char('k') => return Some(InteractiveCommand::Inject(Fault::kill(node))),
            KeyCode::Char('p') => return Some(InteractiveCommand::Inject(Fault::pause(node))),
            KeyCode::Char('c') => return Some(InteractiveCommand::Inject(Fault::cut(&[node], nodes as u16))),
            KeyCode::Char('d') => {
                return Some(InteractiveCommand::Inject(Fault::delay(node, nodes as u16, DELAY_MS)));
            }
            KeyCode::Char('h') => return Some(InteractiveCommand::Heal(None)),
            KeyCode::Char('l') => usize::from(progress.leader?.0.number()) - 1,
            KeyCode::Char(digit) => (digit.to_digit(10)? as usize).checked_sub(1).filter(|at| *at < nodes)?,
            KeyCode::Down => (self.selected + 1) % nodes,
            KeyCode::Up => (self.selected + nodes - 1) % nodes,
            _ => return None,
        };
        None
    }
}
