//! Compiles the clock's stub, which runs inside other programs, to plain machine code for a fixed address.

use std::path::PathBuf;
use std::process::Command;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=src/clock/stub");
    println!("cargo::rerun-if-changed=src/clock/layout.rs");
    let variable = |name| env::var(name).map_err(io::Error::other);
    let output = PathBuf::from(variable("OUT_DIR")?).join("stub");
    if variable("CARGO_CFG_TARGET_ARCH")? != "x86_64" || variable("CARGO_CFG_TARGET_OS")? != "linux" {
        return fs::write(output, []);
    }

    let mut rustc = Command::new(variable("RUSTC")?);
    rustc
        .args(["src/clock/stub/root.rs", "--edition=2024", "--target", &variable("TARGET")?, "-o"])
        .arg(output);
    rustc.args(["-Copt-level=2", "-Cpanic=abort", "-Clto", "-Crelocation-model=static"]);
    rustc.arg(
        "-Clink-args=-nostartfiles -static -Wl,--build-id=none,--oformat=binary,-T,src/clock/stub/link.ld",
    );
    if let Ok(linker) = variable("RUSTC_LINKER") {
        rustc.arg(format!("-Clinker={linker}"));
    }
    if rustc.status()?.success() { Ok(()) } else { Err(io::Error::other("cannot compile the clock's stub")) }
}
