//! The flags that say how a history is read.

use clap::{Args, ValueEnum};
use ordalia_history::edn::KeyEncoding;
use ordalia_history::{FIELDS, ImportOptions};
use ordalia_store::plan::unknown;

/// How a history is read.
#[derive(Debug, Args)]
#[command(next_help_heading = "Input")]
pub struct ImportArgs {
    /// Input file format
    #[arg(long, value_enum, default_value_t = Format::Auto)]
    format: Format,
    /// Map a history field to the name used in the input file, such as time=t_ns (may be repeated). Use
    /// key=F.argument if the argument of operation F names its object
    #[arg(long = "map", value_name = "FIELD=NAME", value_delimiter = ',', value_parser = field)]
    fields: Vec<(String, String)>,
    /// Ignore a field even if it looks like an outcome, key, session or argument (may be repeated). Use
    /// F.result or F.argument to ignore the result or argument of operation F
    #[arg(long = "ignore", value_name = "NAME", value_delimiter = ',')]
    ignored: Vec<String>,
    /// Rename an operation, transaction step or outcome, such as put=write or busy=fail (may be repeated)
    #[arg(long = "rename", value_name = "OLD=NEW", value_delimiter = ',', value_parser = pair)]
    renames: Vec<(String, String)>,
    /// Parse each value as [key value], or [key from to] for a cas, which is how Jepsen prints independent
    /// keys
    #[arg(long)]
    plain_keys: bool,
    /// Treat different spellings as the same value, such as "812", 812.0 and 812, or 1.50 and 1.5
    #[arg(long)]
    coerce: bool,
    /// Value to treat as nil, such as NotFound or -1
    #[arg(long, value_name = "VALUE", allow_negative_numbers = true)]
    nil: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Format {
    Auto,
    #[value(alias = "json")]
    Jsonl,
    Edn,
    Porcupine,
    Jepsen,
    Csv,
    #[value(alias = "awdit")]
    Plume,
    Dbcop,
    Cobra,
}

impl Format {
    /// Returns `None` if the format is to be detected.
    fn explicit(self) -> Option<ordalia_history::Format> {
        match self {
            Self::Auto => None,
            Self::Jsonl => Some(ordalia_history::Format::Jsonl),
            Self::Edn => Some(ordalia_history::Format::Edn),
            Self::Porcupine => Some(ordalia_history::Format::Porcupine),
            Self::Jepsen => Some(ordalia_history::Format::Jepsen),
            Self::Csv => Some(ordalia_history::Format::Csv),
            Self::Plume => Some(ordalia_history::Format::Plume),
            Self::Dbcop => Some(ordalia_history::Format::Dbcop),
            Self::Cobra => Some(ordalia_history::Format::Cobra),
        }
    }
}

fn pair(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(left, right)| !left.is_empty() && !right.is_empty());
    pair.map(|(left, right)| (left.to_owned(), right.to_owned()))
        .ok_or_else(|| "expected two names separated by =".to_owned())
}

fn field(text: &str) -> Result<(String, String), String> {
    let pair = pair(text)?;
    let names = FIELDS.map(|(name, _)| name);
    if names.contains(&pair.0.as_str()) { Ok(pair) } else { Err(unknown("field", &pair.0, names)) }
}

impl ImportArgs {
    /// The settings of the reader.
    pub fn import(&self) -> ImportOptions {
        ImportOptions {
            format: self.format.explicit(),
            keys: if self.plain_keys { KeyEncoding::Plain } else { KeyEncoding::Tagged },
            fields: self.fields.clone(),
            ignored: self.ignored.clone(),
            renames: self.renames.clone(),
            fold_case: true,
            coerce: self.coerce,
            nil: self.nil.clone(),
            max_bytes: None,
        }
    }
}
