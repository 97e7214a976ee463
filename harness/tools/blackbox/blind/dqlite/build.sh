#!/bin/sh
# Unpacks each release with its libraries from a Debian suite, and links the server against them.
set -eu
cd "$(dirname "$0")/.."

# Usage: install FLAW SUITE PACKAGE...
install() {
    directory=$PWD/build/dqlite/$1
    suite=$2
    shift 2
    description=$(echo "$directory $*" && cksum < dqlite/server.c)
    if [ -f "$directory/.installed" ] && [ "$(cat "$directory/.installed")" = "$description" ]; then
        return
    fi

    rm -rf "$directory"
    root=$directory/root
    ./unpack-debian "$suite" "$root" "$@" libc6 libgcc-s1 liblz4-1 libsqlite3-0 libxxhash0
    mkdir "$directory/lib"
    find "$root" -path '*-linux-gnu/*.so*' ! -path '*/gconv/*' -exec cp -P {} "$directory/lib" \;

    # A suite's libraries need that suite's C library, and so its dynamic linker.
    cc -o "$directory/server" dqlite/server.c -I "$root/usr/include" "$directory/lib/libdqlite.so.0" \
        -Wl,--allow-shlib-undefined,--unresolved-symbols=ignore-in-shared-libs \
        -Wl,--disable-new-dtags,-rpath,"$directory/lib",--dynamic-linker,"$(echo "$directory"/lib/ld-linux*)"
    rm -rf "$root"
    echo "$description" > "$directory/.installed"
}

install none trixie libdqlite0=1.18.1-1 libdqlite-dev libuv1t64
install published bookworm libdqlite0=1.11.1-1 libdqlite-dev libraft2=0.15.0-1 libuv1
