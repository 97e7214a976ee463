//! Finds the file and the function of an instruction.

use std::fs::File;

use elf::ElfStream;
use elf::endian::LittleEndian;
use ordalia_supervisor::Mapping;

use crate::CodeLocation;

/// Returns `None` for generated code.
pub(super) fn locate(tid: i32, address: u64) -> Option<CodeLocation> {
    let mapping =
        Mapping::for_process(tid).ok()?.into_iter().find(|mapping| mapping.addresses.contains(&address))?;
    let offset = mapping.offset + address - mapping.addresses.start;
    (mapping.inode != 0 && !mapping.is_shared).then(|| CodeLocation { file: mapping.path.into(), offset })
}

/// Formats a location as `wait_for_start (/usr/bin/server+0x1a2b)`. A stripped file has no name for it.
pub(super) fn describe(location: &CodeLocation) -> String {
    let place = format!("{}+{:#x}", location.file.display(), location.offset);
    match function_at(location) {
        Some(name) => format!("{name} ({place})"),
        None => place,
    }
}

fn function_at(location: &CodeLocation) -> Option<String> {
    let mut file = ElfStream::<LittleEndian, _>::open_stream(File::open(&location.file).ok()?).ok()?;
    let segment = file
        .segments()
        .iter()
        .find(|segment| location.offset.wrapping_sub(segment.p_offset) < segment.p_filesz)?;
    let address = segment.p_vaddr.checked_add(location.offset.checked_sub(segment.p_offset)?)?;
    let is_stripped = file.symbol_table().ok()?.is_none();
    let (symbols, names) =
        if is_stripped { file.dynamic_symbol_table() } else { file.symbol_table() }.ok()??;
    let symbol = symbols.iter().find(|symbol| address.wrapping_sub(symbol.st_value) < symbol.st_size)?;
    names.get(symbol.st_name as usize).ok().map(str::to_owned)
}
