//! A single turmoil host, for tests of its files.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::future::pending;
use std::io::{Result, Write};
use std::path::Path;
use std::pin::Pin;
use std::rc::Rc;

use ordalia_turmoil::turmoil::fs::shim::std::fs;
use ordalia_turmoil::turmoil::{Builder, Sim};

type Program = Pin<Box<dyn Future<Output = ()>>>;

pub struct Machine {
    sim: Sim<'static>,
    program: Rc<Cell<Option<Program>>>,
}

impl Machine {
    pub fn new() -> Self {
        let mut sim = Builder::new().build();
        let program = Rc::new(Cell::new(None::<Program>));
        let next = Rc::clone(&program);
        sim.host("host", move || {
            let next = Rc::clone(&next);
            async move {
                next.take().unwrap().await;
                pending().await
            }
        });
        Self { sim, program }
    }

    /// Restarts the host with a program, which must succeed.
    pub fn run<T: 'static>(&mut self, program: impl Future<Output = Result<T>> + 'static) -> T {
        let (sender, receiver) = std::sync::mpsc::channel();
        self.program.set(Some(Box::pin(async move { sender.send(program.await).unwrap() })));
        self.sim.bounce("host");
        loop {
            self.sim.step().unwrap();
            if let Ok(result) = receiver.try_recv() {
                return result.unwrap();
            }
        }
    }

    pub fn lose_power(&mut self) {
        self.sim.crash("host");
    }

    /// The text of each file under `/data`, by its relative path.
    pub fn files(&mut self) -> BTreeMap<String, String> {
        self.run(async { files_under(Path::new("/data")) })
    }

    #[track_caller]
    pub fn assert_files(&mut self, expected: &[(&str, &str)]) {
        let expected = expected.iter().map(|(path, text)| ((*path).to_owned(), (*text).to_owned()));
        assert_eq!(self.files(), BTreeMap::from_iter(expected));
    }
}

/// A machine that has run a program in a durable, empty `/data`.
pub fn after(program: impl Future<Output = Result<()>> + 'static) -> Machine {
    let mut machine = Machine::new();
    machine.run(async {
        fs::create_dir("/data")?;
        fs::sync_dir("/")?;
        program.await
    });
    machine
}

/// Creates a file, and syncs it but not its directory.
pub fn write_synced(path: &str, text: &str) -> Result<fs::File> {
    let mut file = fs::File::create(path)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    Ok(file)
}

fn files_under(directory: &Path) -> Result<BTreeMap<String, String>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if fs::metadata(&path)?.is_dir() {
            files.extend(files_under(&path)?);
        } else {
            let name = path.strip_prefix("/data").unwrap().display().to_string();
            files.insert(name, fs::read_to_string(&path)?);
        }
    }
    Ok(files)
}
