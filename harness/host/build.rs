//! Fails non-Linux builds with a single clear message, before the compiler reports hundreds of missing system
//! calls.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let system = std::env::var("CARGO_CFG_TARGET_OS").unwrap_or_default();
    if system != "linux" {
        println!(
            "cargo::error=Ordalia runs only on Linux. On {system}, use a Linux machine, WSL 2, or the \
             dev container in the Ordalia repository."
        );
    }
}
