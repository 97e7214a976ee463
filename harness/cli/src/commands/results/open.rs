//! `ordalia results open`: shows a report in the browser.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use ordalia::{Catalog, results};
use ordalia_store::record::{ConfinedPath, RunDirectory};

use crate::args::OpenArgs;
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// Prints the path of the page, and starts `$BROWSER` or the desktop's browser with it.
pub fn open(catalog: &Catalog, results: &Path, args: &OpenArgs) -> Outcome {
    let directory = results::resolve(results, &args.run)?;
    let page = match ["report/index.html", "index.html"]
        .into_iter()
        .map(|name| ConfinedPath::new(&directory).join(name))
        .find(ConfinedPath::is_file)
    {
        Some(page) => page.path().to_owned(),
        None => catalog.render(&RunDirectory::open(&directory)?.locked()?)?,
    };
    writeln!(stdout(), "{}", page.display())?;
    if ["BROWSER", "DISPLAY", "WAYLAND_DISPLAY"].iter().all(|name| std::env::var_os(name).is_none()) {
        note!("no display is available; copy this file, set BROWSER, or use `results serve`");
        return Ok(None);
    }
    let browser = std::env::var_os("BROWSER").unwrap_or_else(|| "xdg-open".into());
    if let Err(error) = Command::new(&browser)
        .arg(&page)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
    {
        note!(
            "ordalia: cannot start {} ({error}); open the file manually, set BROWSER, or use `results \
             serve`",
            browser.display()
        );
    }
    Ok(None)
}
