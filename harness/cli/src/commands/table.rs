//! Tables as plain text.

use comfy_table::{CellAlignment, ContentArrangement, Table, presets};
use ordalia_history::verdict::text::one_line;

/// A table without lines, with two spaces between columns. The columns in `numbers` are aligned to the right.
pub fn table<R>(rows: impl IntoIterator<Item = R>, numbers: &[usize]) -> String
where
    R: IntoIterator<Item = String>,
{
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_content_arrangement(ContentArrangement::Disabled);
    for row in rows {
        table.add_row(row.into_iter().map(|cell| one_line(&cell)));
    }
    for (at, column) in table.column_iter_mut().enumerate() {
        column.set_padding((0, 2));
        if numbers.contains(&at) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    table.trim_fmt() + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_aligned() {
        let rows = [["bug", "seeds"], ["any-vote", "7"]].map(|row| row.map(ToOwned::to_owned));
        assert_eq!(table(rows, &[1]), "bug       seeds\nany-vote      7\n");
    }
}
