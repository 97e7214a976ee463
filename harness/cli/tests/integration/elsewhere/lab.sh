#!/usr/bin/env bash
# Usage: lab.sh hosts|containers|docker. Runs the commands on its standard input in /run/lab/work, as root.
#
# All is in private namespaces and in memory: no packet leaves, nothing of the machine is changed, and no process outlives it.
#   hosts       a, b and c are network namespaces with an sshd, which cannot see /run/lab/work. Each has a TMPDIR in /run/lab.
#   containers  Podman with runc. `image NAME PROGRAM_OR_DIRECTORY…` makes an image of installed files, because none can be pulled.
#   docker      the same with a Docker Engine of its own.
# `leftovers` prints what a run has left behind.
set -eu
export PATH=$PATH:/usr/sbin:/sbin

if [ "$(id -u)" -ne 0 ]; then
  exec sudo -n env "PATH=$PATH" bash "$0" "$@"
elif [ $$ -ne 1 ] && [ "$1" = hosts ]; then
  exec unshare --net --mount --pid --fork --mount-proc --kill-child bash "$0" "$@"
elif [ $$ -ne 1 ]; then
  cgroup=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)/ordalia-lab-$$
  mkdir "$cgroup"
  trap 'find "$cgroup" -depth -type d -delete' EXIT
  (echo "$BASHPID" >"$cgroup/cgroup.procs" && exec unshare --net --mount --pid --cgroup --fork --mount-proc --kill-child bash "$0" "$@")
  exit
fi

mount -t tmpfs tmpfs /run
mkdir -p /run/lab/{bin,work} /run/sshd
cd /run/lab
ip link set lo up
export PATH=/run/lab/bin:$PATH HOME=/run/lab TMPDIR=/run/lab/work XDG_STATE_HOME=/run/lab

hosts() {
  ssh-keygen -q -t ed25519 -N '' -f key
  ip link add switch type bridge
  ip address add 10.88.0.1/24 dev switch
  ip link set switch up
  local number=10 host
  for host in a b c; do
    number=$((number + 1))
    mkdir "$host"
    ip netns add "$host"
    ip link add "to-$host" type veth peer name eth0 netns "$host"
    ip link set "to-$host" master switch up
    printf 'link set lo up\naddress add 10.88.0.%s/24 dev eth0\nlink set eth0 up\n' $number | ip -n "$host" -batch -
    ip netns exec "$host" sh -c 'mount -t tmpfs tmpfs /run/lab/work && exec "$@"' sh "$(command -v sshd)" -f /dev/null -h /run/lab/key \
      -o AuthorizedKeysFile=/run/lab/key.pub -o StrictModes=no -o PidFile=none -o "SetEnv=TMPDIR=/run/lab/$host HOME=/run/lab"
    printf 'Host %s\n  HostName 10.88.0.%s\n' "$host" $number >>ssh_config
    echo "10.88.0.$number $(cat key.pub)" >>known_hosts
  done
  printf 'Host *\n  IdentityFile /run/lab/key\n  UserKnownHostsFile /run/lab/known_hosts\n  Ciphers aes128-gcm@openssh.com\n' >>ssh_config
  printf '#!/bin/sh\nexec %s -F /run/lab/ssh_config "$@"\n' "$(command -v ssh)" >ssh
  install ssh bin/
  hash -r
  leftovers() {
    for host in a b c; do
      ip netns pids "$host" | xargs -r ps -o stat=,comm= -p | grep -v -e '^Z' -e ' sshd' || true
      ip netns exec "$host" nft list tables
      ls "/run/lab/$host"
    done
  }
}

# Writes a tar archive with a shell, these programs or directories, and their libraries.
archive() {
  local files libraries
  files=$(find -L /bin/sh /bin/mkdir "$@" -type f 2>/dev/null)
  libraries=$(grep -e /bin/ -e '\.so$' <<<"$files" | xargs ldd 2>/dev/null | grep -o '[[:space:]]/[^ ]*' | tr -d ' \t')
  sort -u <<<"$files"$'\n'"$libraries" | grep -v '/\.\./' | tar --create --dereference --hard-dereference --files-from - 2>/dev/null
}

private_engine_files() {
  mount -t tmpfs tmpfs /var/lib
  mount -t tmpfs tmpfs /dev/shm
  # A plain tree of cgroups version 2 needs no controller to freeze a container.
  umount --lazy /sys/fs/cgroup
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
}

containers() {
  private_engine_files
  export ENGINE=podman CONTAINERS_CONF=/run/lab/containers.conf
  cat >"$CONTAINERS_CONF" <<END
containers = { pids_limit = 0, default_ulimits = [], log_driver = "k8s-file" }
engine = { runtime = "runc", cgroup_manager = "cgroupfs", events_logger = "file" }
network = { network_backend = "netavark", network_config_dir = "/run/lab/networks" }
END
  image() {
    archive "${@:2}" | podman import --quiet --change 'ENV PATH=/usr/bin:/bin:/usr/lib/jvm/default-java/bin' - "$1" >/dev/null
  }
  leftovers() {
    podman ps --all --external --quiet
    podman volume ls --quiet
    podman network ls --quiet | grep -vx podman || true
    ps -e -o stat=,comm= | grep -v -e '^Z' -e ' bash$' -e ' ps$' -e ' grep$' || true
    find /run/lab/work -name '.ordalia-*'
  }
}

docker_engine() {
  private_engine_files
  export ENGINE=docker
  echo '{"deprecated-key-path": "/run/lab/key.json"}' >daemon.json
  dockerd --config-file daemon.json --storage-driver vfs --iptables=false >dockerd.log 2>&1 </dev/null &
  until docker ps >/dev/null 2>&1; do
    kill -0 $! || { cat dockerd.log; exit 1; }
    sleep 0.2
  done
  image() {
    archive "${@:2}" | docker import --change 'ENV PATH=/usr/bin:/bin' - "$1" >/dev/null
  }
  leftovers() {
    docker ps --all --quiet
    docker volume ls --quiet
    docker network ls --quiet --filter type=custom
    find /run/lab/work -name '.ordalia-*'
  }
}

"${1/docker/docker_engine}"
cd work
set +eu
while IFS= read -r line; do eval "$line" </dev/null; done 2>&1
