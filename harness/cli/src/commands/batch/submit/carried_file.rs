//! Files that travel with a job.

/// A file that the command line names, and that workers without a shared directory get from the submitter.
pub struct BundledFile {
    /// The path on the command line.
    pub path: String,
    /// The name of the worker's copy.
    pub name: String,
    pub text: String,
}
