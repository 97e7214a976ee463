build/shardkv: $(wildcard src/*.rs)
	mkdir -p build
	rustc --edition 2024 -O src/main.rs -o $@
