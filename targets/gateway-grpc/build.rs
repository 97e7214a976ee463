//! Generates the types of `gateway.proto`. `protox` parses it, so `protoc` need not be installed.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed=proto/gateway.proto");
    Ok(tonic_prost_build::compile_fds(protox::compile(["gateway.proto"], ["proto"])?)?)
}
