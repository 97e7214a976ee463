#!/bin/sh
# Unpacks each release with its libraries from a Debian suite.
set -eu
cd "$(dirname "$0")/.."

# Usage: install FLAW SUITE PACKAGE
install() {
    directory=build/zookeeper/$1
    if [ -f "$directory/.installed" ] && [ "$(cat "$directory/.installed")" = "$*" ]; then
        return
    fi

    rm -rf "$directory"
    root=$directory/root
    ./unpack-debian "$2" "$root" "$3" libcommons-io-java libdropwizard-metrics-java libslf4j-java libsnappy-java

    # The manifests refer to /usr/share/java, which may hold another release. In a single directory, every class
    # comes from this one.
    for name in commons-io metrics-core slf4j-api slf4j-simple snappy-java zookeeper-jute zookeeper; do
        python3 -m zipfile --extract "$root/usr/share/java/$name.jar" "$directory/classes"
    done
    rm -rf "$root"
    echo "$*" > "$directory/.installed"
}

# Debian keeps only the latest version of a package in its testing suite, so this one cannot be pinned.
install none forky libzookeeper-java
install published trixie libzookeeper-java=3.9.3-1+deb13u1
