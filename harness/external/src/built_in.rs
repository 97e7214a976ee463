//! Target files embedded in the `ordalia` binary, along with their supporting files.

use std::{fs, io};

use tempfile::TempDir;

/// A target file that is embedded in the binary, so that it works from any directory.
#[derive(Clone, Copy, Debug)]
pub struct BuiltInFile {
    /// The system's name, unless the target file overrides it.
    pub name: &'static str,
    /// The content of the target file.
    pub text: &'static str,
    /// Supporting files such as a client program, as pairs of a path (relative to the target file) and the
    /// file's contents.
    pub beside: &'static [(&'static str, &'static str)],
}

/// Writes the supporting files to a temporary directory, or returns `None` if there are none. That directory is used as
/// the target file's directory, so commands and uploads find the files as usual.
pub(crate) fn unpack(beside: &[(&str, &str)]) -> io::Result<Option<TempDir>> {
    if beside.is_empty() {
        return Ok(None);
    }
    let directory = tempfile::Builder::new().prefix("ordalia-").tempdir()?;
    for (name, text) in beside {
        let path = directory.path().join(name);
        if let Some(parent) = path.parent() {
            fs::create_dir_all(parent)?;
        }
        fs::write(path, text)?;
    }
    Ok(Some(directory))
}

#[cfg(test)]
mod tests {
    use ordalia_runner::placement::Site;
    use ordalia_store::plan::TestPlan;

    use super::*;

    #[test]
    fn supporting_files_are_uploaded_and_removed_with_target() {
        let text = r#"node.command = "python3 {directory}/programs/server.py {listen}"
            client.protocol = "maelstrom""#;
        let file = BuiltInFile { name: "store", text, beside: &[("programs/server.py", "print()")] };
        let plan = TestPlan { hosts: vec!["a".to_owned()], ..TestPlan::default() };
        let target = crate::from_built_in(&file).unwrap().target(&plan).unwrap();

        let Site::Hosts(hosts) = target.info().site else { panic!("expected hosts") };
        let program = &hosts.uploads[0].source;
        assert_eq!(fs::read_to_string(program).unwrap(), "print()");
        drop(target);
        assert!(!program.exists());
    }
}
