//! The directory of a campaign: `results/campaigns/NAME/STAMP/`.
//!
//! | file | content |
//! |---|---|
//! | `campaign.toml` | a copy of the campaign's file |
//! | `plan.json` | [`PlanRecord`]: the cells, and the version of the system |
//! | `journal.jsonl` | the runs that were begun, and the rows of those that are done |
//! | `summary.json` | [`Summary`]: the results |
//! | `index.html` | the results as a web page |
//! | `*.csv`, `figures/` | the rows as tables, and the page's plots |

use std::path::{Path, PathBuf};

use crate::format::{PLAN, SUMMARY};
use crate::{CampaignError, PlanRecord, Summary};
use ordalia_store::record::{
    ConfinedPath, RecordError, StaleReason, create_directory, directories, link_latest, read_versioned,
    write_json,
};

/// The directory of one campaign.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CampaignDirectory {
    root: PathBuf,
}

/// The result of looking for a stored campaign to resume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoredCampaign {
    /// There is no unfinished campaign.
    Nothing,
    /// An unfinished campaign of this plan and this version of the system.
    Unfinished(CampaignDirectory),
    /// An unfinished campaign of this plan, whose results cannot be used.
    Outdated(CampaignDirectory, StaleReason),
}

impl CampaignDirectory {
    /// Creates a campaign directory containing the campaign file and plan, and updates the `latest` link.
    ///
    /// # Errors
    /// Fails if the directory or its files cannot be created.
    pub fn create(
        results: &Path,
        stamp: &str,
        record: &PlanRecord,
        text: &str,
    ) -> Result<Self, CampaignError> {
        let parent = ConfinedPath::new(results).join("campaigns").join(&record.name);
        let name = create_directory(&parent, stamp)?;
        let directory = Self { root: parent.path().join(&name) };
        let file = directory.file("campaign.toml");
        file.write(text).map_err(RecordError::at(&file))?;
        write_json(&directory.plan(), record)?;
        link_latest(parent.path(), Path::new(&name))?;
        Ok(directory)
    }

    /// Finds the most recent unfinished campaign for a plan, ignoring directories that do not contain a
    /// campaign.
    ///
    /// # Errors
    /// Fails if the campaigns directory cannot be read.
    pub fn find(results: &Path, record: &PlanRecord) -> Result<StoredCampaign, CampaignError> {
        let parent = ConfinedPath::new(results).join("campaigns").join(&record.name);
        let mut other = StoredCampaign::Nothing;
        for name in directories(&parent)?.into_iter().rev() {
            let directory = Self { root: parent.path().join(name) };
            let Ok(stored) = directory.record() else { continue };
            if stored.checksum != record.checksum {
                continue;
            }
            // The campaigns before a finished one were given up, for example with `--fresh` after the system had changed.
            if directory.read_summary().is_ok_and(|summary| summary.finished) {
                break;
            }
            match record.system.check(&stored.system) {
                Ok(()) => return Ok(StoredCampaign::Unfinished(directory)),
                // The user can vouch only that the system is the same as in the latest campaign.
                Err(stale) if !record.system.is_complete() => {
                    return Ok(StoredCampaign::Outdated(directory, stale));
                }
                Err(stale) if other == StoredCampaign::Nothing => {
                    other = StoredCampaign::Outdated(directory, stale)
                }
                Err(_) => {}
            }
        }
        Ok(other)
    }

    /// Returns a handle to the stored campaign at `root`.
    pub fn at(root: &Path) -> Self {
        Self { root: root.to_owned() }
    }

    /// Returns the directory's path.
    pub fn root(&self) -> &Path {
        &self.root
    }

    fn file(&self, name: &str) -> ConfinedPath {
        ConfinedPath::new(&self.root).join(name)
    }

    /// Returns the path to `plan.json`.
    pub fn plan(&self) -> ConfinedPath {
        self.file("plan.json")
    }

    /// Returns the path to `journal.jsonl`.
    pub fn journal(&self) -> ConfinedPath {
        self.file("journal.jsonl")
    }

    /// Returns the path to `summary.json`.
    pub fn summary(&self) -> ConfinedPath {
        self.file("summary.json")
    }

    /// Returns the path to `index.html`.
    pub fn page(&self) -> ConfinedPath {
        self.file("index.html")
    }

    /// Reads the recorded plan.
    ///
    /// # Errors
    /// Fails if `plan.json` cannot be read or is malformed.
    pub fn record(&self) -> Result<PlanRecord, CampaignError> {
        Ok(read_versioned(&PLAN, &self.plan(), "a campaign plan")?)
    }

    /// Reads the summary of the results.
    ///
    /// # Errors
    /// Fails if `summary.json` cannot be read or is malformed.
    pub fn read_summary(&self) -> Result<Summary, CampaignError> {
        Ok(read_versioned(&SUMMARY, &self.summary(), "a campaign summary")?)
    }

    /// Writes the summary of the results.
    ///
    /// # Errors
    /// Fails if `summary.json` cannot be written.
    pub fn write_summary(&self, summary: &Summary) -> Result<(), CampaignError> {
        Ok(write_json(&self.summary(), summary)?)
    }
}
