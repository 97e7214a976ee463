//! Plots as PNG, for places that take no SVG.

use std::io;

use ordalia_report::{Plot, ReportError};
use ordalia_store::record::ConfinedPath;
use resvg::tiny_skia::{Pixmap, Transform};
use resvg::usvg::fontdb::Database;
use resvg::usvg::{FontdbResolver, Options, Resolvers, Tree};

/// Common fonts, the best first.
const FONTS: [&str; 4] = ["DejaVu Sans", "Liberation Sans", "Noto Sans", "Arial"];

/// Writes each plot beside its SVG file.
pub(crate) fn write(plots: &[Plot], directory: &ConfinedPath) -> Result<(), ReportError> {
    let mut fonts = Database::new();
    fonts.load_system_fonts();
    let families = fonts.faces().flat_map(|face| &face.families).map(|(name, _)| name.clone());
    let best = families.min_by_key(|name| FONTS.iter().position(|font| font == name).unwrap_or(usize::MAX));
    let message = "no font is installed; on Debian: apt-get install fonts-dejavu-core".to_owned();
    fonts.set_sans_serif_family(best.ok_or(ReportError::Plot { plot: "as PNG", message })?);
    let font = FontdbResolver::new(|| fonts);
    let resolvers = Resolvers { font: &font, ..Resolvers::default() };
    for plot in plots {
        let path = directory.join(std::path::Path::new(plot.file).with_extension("png"));
        render(&plot.svg, &resolvers)
            .and_then(|png| path.write(png))
            .map_err(|source| ReportError::Write { path: path.path().to_owned(), source })?;
    }
    Ok(())
}

fn render(svg: &str, resolvers: &Resolvers<'_>) -> io::Result<Vec<u8>> {
    let tree = Tree::from_str(svg, &Options::default(), resolvers).map_err(io::Error::other)?;
    let size = tree.size().to_int_size();
    let mut pixels =
        Pixmap::new(size.width(), size.height()).ok_or_else(|| io::Error::other("the plot is too large"))?;
    resvg::render(&tree, Transform::identity(), &mut pixels.as_mut());
    pixels.encode_png().map_err(io::Error::other)
}
