# shellcheck shell=bash disable=SC2154 # the caller sets deb and newer
# Clean machines with systemd and the Debian release of this one, in containers with a network of their own. Each has
# the packages $deb and $newer in /root, and the options $mounts. This needs root, debootstrap and systemd-nspawn.
roots=$(realpath "${BUILD:-build}")/roots
base=$roots/debian
root=$roots/machine
net=gossamer-$$
pids=()
mounts=()
passed=0

ok() {
    passed=$((passed + 1))
    echo "ok: $*"
}
fail() {
    echo "FAILED: $*" >&2
    for i in 1 2 3; do on $i journalctl -u gossamerd -n 15 --no-pager >&2 2>/dev/null || true; done
    echo "$passed passed, 1 failed"
    exit 1
}
stop_machines() {
    for pid in "${pids[@]}"; do
        kill "$pid" 2>/dev/null || true # nspawn ends with its machine
        wait "$pid" 2>/dev/null || true
    done
    pids=()
    for i in hub 1 2 3 4; do ip netns del "$net-$i" 2>/dev/null || true; done
}
trap stop_machines EXIT
until_true() { # SECONDS WHAT COMMAND...
    local end=$((SECONDS + $1)) what=$2
    shift 2
    until "$@" >/dev/null 2>&1; do
        [[ $SECONDS -lt $end ]] || fail "$what"
        sleep 0.2
    done
}

# The root of a machine with nothing but Debian, from where apt of this one has its packages.
make_base() {
    local mirror release
    release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    # shellcheck disable=SC2016 # apt fills it in
    mirror=$(apt-get indextargets --format '$(CODENAME) $(REPO_URI)' 'Created-By: Packages' |
        sed -n "s/^$release //p" | head -n 1)
    rm -rf "$base"
    mkdir -p "$roots"
    debootstrap --variant=minbase --include=systemd,systemd-sysv "$release" "$base.new" "$mirror" \
        >"$roots/log" 2>&1 || { tail "$roots/log"; false; }
    rm -f "$base.new/etc/hostname"
    mv "$base.new" "$base"
}

# on I COMMAND...: as root on machine I
on() {
    local machine
    machine=$(<"/proc/${pids[$1 - 1]}/task/${pids[$1 - 1]}/children")
    shift
    nsenter --all --target "${machine%% *}" env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/root \
        DEBIAN_FRONTEND=noninteractive "$@" </dev/null
}
start_machine() { # I: its disk is a layer in memory above the base
    ip netns add "$net-$1"
    ip -n "$net-$1" link set lo up
    ip -n "$net-$1" link add eth0 type veth peer name "port$1" netns "$net-hub"
    ip -n "$net-$1" address add "10.0.0.$1/24" dev eth0
    ip -n "$net-$1" link set eth0 up
    ip -n "$net-hub" link set "port$1" master hub up
    systemd-nspawn --quiet --boot --directory="$root" --volatile=overlay --machine="n$1" --hostname="n$1" \
        --network-namespace-path="/run/netns/$net-$1" --register=no --keep-unit \
        --bind-ro="$deb:/root/gossamer.deb" --bind-ro="$newer:/root/gossamer-new.deb" \
        "${mounts[@]}" \
        >"$roots/boot-$1" 2>&1 </dev/null &
    pids+=($!)
    until_true 60 "machine $1 boots" on "$1" systemctl is-system-running --wait
}
start_machines() {
    ip netns add "$net-hub"
    ip -n "$net-hub" link add name hub type bridge
    ip -n "$net-hub" link set hub up
    for i in 1 2 3; do start_machine $i; done # one at a time: units can fail when they boot together
}
# step WHAT COMMAND...: shows the command's output only if it fails.
step() {
    local what=$1
    shift
    "$@" >"$roots/log" 2>&1 || { tail -n 30 "$roots/log" >&2; fail "$what"; }
}

# The machines cannot reach a mirror, so what they will install is put into apt's cache.
prepare_machines() {
    [[ -d $base ]] || make_base
    rm -rf "$root"
    cp -a "$base" "$root"
    cp "$deb" "$root/gossamer.deb"
    step "apt resolves the dependencies" chroot "$root" sh -ec '
        apt-get install -y --download-only /gossamer.deb curl redis-tools git python3-redis python3-boto3
        apt-get install -y --download-only --no-install-recommends prometheus'
    rm "$root/gossamer.deb"
    echo '127.0.0.1 localhost' >"$root/etc/hosts"
    echo 'Acquire::Retries "0";' >"$root/etc/apt/apt.conf.d/no-retries"
}
