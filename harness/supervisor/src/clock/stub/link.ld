/* The stub starts with its entry points, at `layout::STUB`. It has no writable data. */
SECTIONS {
    . = 0x70000000;
    .text : { KEEP(*(.entries)) *(.text .text.*) *(.rodata .rodata.*) *(.data.rel.ro .data.rel.ro.*) *(.got .got.*) }
    /DISCARD/ : { *(.eh_frame .eh_frame_hdr .gcc_except_table* .note .note.* .comment .debug*) }
}
