//! The thread that draws the board and reads the keys.

use std::io::{self, BufWriter};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use nix::sys::signal::{Signal, raise};
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use ratatui::crossterm::event::{self, KeyCode, KeyModifiers};
use tokio::sync::oneshot::error::TryRecvError;

use super::board::Board;
use super::{draw, terminal};
use crate::streams::{held_notes, lock};

/// The time between two frames.
const FRAME: Duration = Duration::from_millis(100);

pub(super) struct Screen {
    is_over: Arc<AtomicBool>,
    thread: Option<JoinHandle<io::Result<()>>>,
}

impl Screen {
    /// Starts the thread that draws the board. Returns `None` if no terminal is available.
    pub fn open(board: Arc<Mutex<Board>>) -> Option<Self> {
        let taken = terminal::take()?;
        let is_over = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&is_over);
        let thread = thread::Builder::new().spawn(move || {
            let _taken = taken;
            show(&board, &flag)
        });
        Some(Self { is_over, thread: Some(thread.ok()?) })
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        let has_panicked = self.thread.take().is_some_and(|thread| thread.join().is_err());
        if has_panicked || thread::panicking() {
            terminal::repeat_panic();
        }
    }
}

fn show(board: &Mutex<Board>, is_over: &AtomicBool) -> io::Result<()> {
    let mut terminal = Terminal::new(CrosstermBackend::new(BufWriter::new(io::stderr())))?;
    let mut shown = Board::default();
    let mut is_frozen = false;
    let mut notes = 0;
    let mut pending = Vec::new();
    while !is_over.load(Ordering::Relaxed) {
        let key = if event::poll(FRAME)? { event::read()?.as_key_press_event() } else { None };
        let mut board = lock(board);
        match (key.map(|key| (key.code, key.modifiers == KeyModifiers::CONTROL)), board.remote.clone()) {
            // In raw mode the terminal sends no signal.
            (Some((KeyCode::Char('c'), true)), _) | (Some((KeyCode::Char('q'), _)), None) => {
                raise(Signal::SIGINT)?
            }
            (Some((KeyCode::Char(' '), _)), _) => is_frozen = !is_frozen,
            (Some((key, false)), Some(remote)) => {
                is_frozen = false;
                pending.extend(board.press(key).map(|command| remote.post(command)));
            }
            _ => {}
        }
        pending.retain_mut(|result| {
            result.try_recv().map(|done| done.map_err(|why| board.event(&why.to_string()))).err()
                == Some(TryRecvError::Empty)
        });
        for note in held_notes(notes) {
            notes += 1;
            board.event(note.trim_end());
        }
        if is_frozen {
            "frozen; the test continues".clone_into(&mut shown.phase)
        } else {
            shown.clone_from(&board)
        }
        // A slow terminal must not make the test wait.
        drop(board);
        terminal::while_taken(|| terminal.draw(|frame| draw::all(frame, &shown)).map(drop))?;
    }
    Ok(())
}
