# common.sh: what the scripts of this directory share. Sourced, never run.
#
#   GOSSAMER_RUN        where peers live (run/ of the checkout)
#   GOSSAMER_PORT_BASE  peer i: HTTP at base + i (17000, or what run/ was started with), mesh at
#                       base + 1000 + i, Redis clients 2000, Consul's API 3000, DNS 4000, the proxy
#                       5000, etcd's API 6000 (up to peer 9) and S3 7000 above. With another base
#                       than 17000 the ports from 3000 on are others where these are taken; the log
#                       names them
#   BUILD               where gossamerd and gossamer are (build/)
# shellcheck shell=bash
set -euo pipefail

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
RUN=${GOSSAMER_RUN:-$ROOT/run}
[[ $RUN = /* ]] || RUN=$PWD/$RUN
PORT_BASE=${GOSSAMER_PORT_BASE:-$(cat "$RUN/port_base" 2>/dev/null || printf 17000)}
BUILD=${BUILD:-build}
[[ $BUILD = /* ]] || BUILD=$ROOT/$BUILD
DAEMON=$BUILD/gossamerd
CLI=$BUILD/gossamer
# shellcheck disable=SC2034 # add and up read it
PEERS_MAX=999 # ports of the mesh begin 1000 above those of HTTP
READY_S=${GOSSAMER_READY_S:-60}

say() { printf '%s\n' "$*" >&2; }
# fail WHAT [HOW TO MEND IT]
fail() {
    printf 'error: %s\n' "$1" >&2
    [[ $# -lt 2 ]] || printf 'hint: %s\n' "$2" >&2
    exit 1
}
usage_error() {
    printf 'error: %s\nhint: see %s --help\n' "$1" "${0##*/}" >&2
    exit 2
}
# help_if_asked "$@": the text is on standard input.
help_if_asked() {
    local text word
    text=$(cat)
    for word in "$@"; do
        [[ $word != -- ]] || break
        if [[ $word = -h || $word = --help ]]; then
            printf '%s\n' "$text"
            exit 0
        fi
    done
}
need_programs() {
    [[ -x $DAEMON && -x $CLI ]] || fail "gossamerd or gossamer is missing from $BUILD" "build them with make all"
}

is_number() { [[ $1 =~ ^[1-9][0-9]{0,2}$ ]]; }
peer_dir() { printf '%s/peer-%s' "$RUN" "$1"; }
http_port() { printf '%s' $((PORT_BASE + $1)); }
mesh_port() { printf '%s' $((PORT_BASE + 1000 + $1)); }
resp_port() { printf '%s' $((PORT_BASE + 2000 + $1)); }
# is_taken PORT: whether a socket has this local port. The closed connections of a peer do not count.
is_taken() {
    grep -qE "^ *[0-9]+: [0-9A-F]+:$(printf '%04X' "$1") [0-9A-F]+:[0-9A-F]+ 0[^456]" \
        /proc/net/tcp /proc/net/tcp6 /proc/net/udp /proc/net/udp6 2>/dev/null
}
# service_port PORT: 0, any free one, where the port is that of another cluster, or of the usual one.
service_port() {
    if [[ $PORT_BASE != 17000 ]] &&
        { [[ $1 -gt 65535 || $1 -ge 17000 && $1 -lt 25000 ]] || is_taken "$1"; }; then
        printf 0
    else
        printf '%s' "$1"
    fi
}
consul_port() { service_port $((PORT_BASE + 3000 + $1)); }
dns_port() { service_port $((PORT_BASE + 4000 + $1)); }
proxy_port() { service_port $((PORT_BASE + 5000 + $1)); }
s3_port() { service_port $((PORT_BASE + 7000 + $1)); }
# From 6010 above the base on ports are those of routes.
etcd_port() { [[ $1 -lt 10 ]] && service_port $((PORT_BASE + 6000 + $1)) || printf 0; }
# Ports that routes of TCP may open: others at each peer, for a machine has each port once.
tcp_ports() { [[ $PORT_BASE != 17000 ]] || printf '%s-%s' $((23000 + 10 * $1)) $((23009 + 10 * $1)); }
# listener I SETTING: where a peer listens, as its log says.
listener() {
    grep -a "($2" "$(peer_dir "$1")/log" | tail -n 1 | grep -o '127\.0\.0\.1:[0-9]*' || printf 'nowhere'
}
url() { printf 'http://127.0.0.1:%s' "$(http_port "$1")"; }

# The start time of a process: with its number it names one process for ever.
start_time() {
    local line
    local -a words
    line=$(cat "/proc/$1/stat" 2>/dev/null) || return 1
    read -ra words <<<"${line##*) }"
    [[ ${words[0]} != Z ]] || return 1 # a zombie runs no more
    printf '%s' "${words[19]}"
}
# has_exited PID: whether all threads have exited. Until then, a zombie still holds its file locks.
has_exited() {
    local threads=("/proc/$1/task"/*)
    ((${#threads[@]} <= 1)) && ! start_time "$1" >/dev/null
}
# is_of PID DIR: whether the process keeps its data in DIR. A copy of a checkout has the pid files of
# the original; a checkout that was moved has processes whose directory is gone by that name.
is_of() {
    local -a words
    local i
    mapfile -d '' -t words 2>/dev/null <"/proc/$1/cmdline" || return 1
    for ((i = 0; i + 1 < ${#words[@]}; i++)); do
        [[ ${words[i]} != --data ]] || break
    done
    [[ ${words[i + 1]:-} -ef $2 || ! -e ${words[i + 1]:-/} ]]
}
# note_process FILE PID: its number in FILE, its start time in FILE.start.
note_process() {
    start_time "$2" >"$1.start" || printf 0 >"$1.start"
    printf '%s\n' "$2" >"$1"
}
# noted_process FILE: prints the process that was noted there, if it still runs.
noted_process() {
    local pid start
    [[ -r $1 ]] || return 1
    read -r pid start <"$1" || return 1
    [[ -n $start ]] || start=$(cat "$1.start" 2>/dev/null) # older scripts had both in one file
    [[ -n $pid && -n $start && $(start_time "$pid") = "$start" ]] && printf '%s' "$pid"
}
forget_process() { rm -f "$1" "$1.start"; }
# peer_pid I: prints the process of a peer that we started and that still runs.
peer_pid() {
    local pid
    pid=$(noted_process "$(peer_dir "$1")/pid") || return 1
    is_of "$pid" "$(peer_dir "$1")/data" && printf '%s' "$pid"
}
is_up() { peer_pid "$1" >/dev/null; }
# all_peers, running_peers: numbers, ascending.
all_peers() {
    local dir
    for dir in "$RUN"/peer-*; do
        [[ -d $dir ]] || continue
        is_number "${dir##*/peer-}" && printf '%s\n' "${dir##*/peer-}"
    done | sort -n
}
running_peers() {
    local i
    for i in $(all_peers); do
        is_up "$i" && printf '%s\n' "$i"
    done
    return 0
}
need_peer() {
    is_number "$1" || usage_error "invalid peer number \"$1\""
    [[ -d $(peer_dir "$1") ]] || fail "there is no peer $1 in $RUN" "\`cluster-scripts/status\` lists the peers"
}

ask() { # ask I PATH: prints the response to a GET, which carries GOSSAMER_TOKEN if that is set
    curl -s --noproxy '*' --max-time 2 -H @- "$(url "$1")$2" <<<"Authorization:${GOSSAMER_TOKEN:+ Bearer $GOSSAMER_TOKEN}"
}
is_ready() { [[ $(curl -s -o /dev/null -w '%{http_code}' --noproxy '*' --max-time 2 "$(url "$1")/readyz${2:-}") = 200 ]]; }
alive_seen() { # how many members peer I sees alive; 0 when it does not answer
    local body
    body=$(ask "$1" /v1/members) || body=
    [[ $body =~ \"alive\":\ *([0-9]+) ]] && printf '%s' "${BASH_REMATCH[1]}" || printf 0
}
is_known() { # whether a running peer lists a member with the name of peer I, or several
    local i
    for i in $(running_peers); do
        [[ $i = "$1" || ! $(ask "$i" "/v1/members/peer-$1") =~ \"id\":|several\ members ]] || return 0
    done
    return 1
}
job_seen() { # progress of the move to or from peer I; partitions are completed only near its end
    local body
    body=$(ask "$1" /v1/jobs) || body=
    if [[ $body =~ \"of\":\ *\"peer-$1\",\ *\"done\":\ *([0-9]+)[^{]*\"partitions\":\ *\{\"done\":\ *([0-9]+),\ *\"total\":\ *([0-9]+) ]]; then
        printf ', %s KiB copied, %s of %s partitions complete' $((BASH_REMATCH[1] >> 10)) "${BASH_REMATCH[@]:2}"
    fi
}
placed_seen() { # how many peers hold data, as peer I sees it
    local body
    body=$(ask "$1" /v1/cluster) || body=
    [[ $body =~ \"active\":\ *([0-9]+) ]] && printf '%s' "${BASH_REMATCH[1]}" || printf 0
}

make_key() {
    mkdir -p "$RUN"
    if [[ ! -s $RUN/cluster.key ]]; then
        (umask 077 && "$DAEMON" keygen >"$RUN/cluster.key.new") ||
            fail "gossamerd keygen failed" "run $DAEMON keygen to see the error"
        : >"$RUN/redis" # clusters of before keep data of Redis clients where it was
        mv "$RUN/cluster.key.new" "$RUN/cluster.key"
    fi
}

# Another running peer to join by: any but I.
seed_for() {
    local i
    for i in $(running_peers); do
        if [[ $i != "$1" ]]; then
            printf '127.0.0.1:%s' "$(mesh_port "$i")"
            return
        fi
    done
}

# start_peer I [daemon flags]: starts it and notes its process. The flags of its first start are
# kept, so that a restart is the same peer again.
start_peer() {
    local i=$1 dir seed pid tries
    local -a flags
    shift
    dir=$(peer_dir "$i")
    mkdir -p "$dir/data"
    printf '%s\n' "$PORT_BASE" >"$RUN/port_base"
    if [[ $# -gt 0 || ! -e $dir/flags ]]; then
        : >"$dir/flags"
        [[ $# -eq 0 ]] || printf '%s\0' "$@" >"$dir/flags"
    fi
    mapfile -d '' -t flags <"$dir/flags"
    [[ ! -e $RUN/redis ]] ||
        flags=(--set resp.namespace=redis --set resp.conflict=strong ${flags[@]+"${flags[@]}"})
    seed=$(seed_for "$i")
    [[ -n $seed || $i = 1 ]] || seed=127.0.0.1:$(mesh_port 1)
    [[ -z $seed ]] || flags+=(--join "$seed")
    # An empty file of its own keeps the peer from reading the settings of an installed one in /etc.
    [[ -e $dir/gossamer.yaml ]] || echo '{}' >"$dir/gossamer.yaml"
    [[ ${flags[*]-} = *--config* ]] || flags+=(--config "$dir/gossamer.yaml")
    setsid "$DAEMON" --name "peer-$i" --data "$dir/data" --http "127.0.0.1:$(http_port "$i")" \
        --mesh "127.0.0.1:$(mesh_port "$i")" --set "resp.listen=127.0.0.1:$(resp_port "$i")" \
        --set "consul.listen=127.0.0.1:$(consul_port "$i")" \
        --set "etcd.listen=127.0.0.1:$(etcd_port "$i")" \
        --set "s3.listen=127.0.0.1:$(s3_port "$i")" \
        --set "dns.listen=127.0.0.1:$(dns_port "$i")" \
        --set "proxy.listen=127.0.0.1:$(proxy_port "$i")" --set "proxy.tcp_ports=$(tcp_ports "$i")" \
        --set mesh.profile=local \
        --set "node.host=peer-$i" --set "mesh.secret_file=$RUN/cluster.key" \
        ${flags[@]+"${flags[@]}"} </dev/null >>"$dir/log" 2>&1 &
    pid=$!
    # Waits until setsid has become the daemon or has exited. On a busy machine that can take seconds.
    for ((tries = 0; tries < 1000; tries++)); do
        [[ -e /proc/$pid/exe && ! /proc/$pid/exe -ef $DAEMON ]] || break
        if ((tries >= 20)) && is_of "$pid" "$dir/data"; then # the daemon is a wrapper script
            break
        fi
        sleep 0.02
    done
    note_process "$dir/pid" "$pid"
    disown "$pid" 2>/dev/null || true
}

show_log() { # the end of a log, so that the reason is on the screen
    say "--- last lines of $(peer_dir "$1")/log"
    tail -n 8 "$(peer_dir "$1")/log" >&2 || true
}

# wait_until WHAT TEST [ARGS]: asks every 0.1 s; false when PROGRESS, which the test may set, has
# not changed for READY_S seconds.
wait_until() {
    local what=$1 begun=$SECONDS since=$SECONDS shown='' last=${PROGRESS:-}
    shift
    while ! "$@"; do
        if [[ ${PROGRESS:-} != "$last" ]]; then
            last=${PROGRESS:-}
            since=$SECONDS
        fi
        if ((SECONDS - since >= READY_S)); then
            [[ ! -t 2 ]] || printf '\n' >&2
            return 1
        fi
        if [[ -t 2 ]]; then
            printf '\r%s (%ss) %s\033[K ' "$what" $((SECONDS - begun)) "${PROGRESS:-}" >&2
            shown=yes
        elif [[ -z $shown ]] || ((SECONDS - begun >= shown + 10)); then
            say "$what ...${PROGRESS:+ $PROGRESS}"
            shown=$((SECONDS - begun))
        fi
        sleep 0.1
    done
    [[ -z $shown || ! -t 2 ]] || printf '\n' >&2
}
is_gone() { ! is_up "$1"; }
is_ready_or_gone() { is_gone "$1" || is_ready "$@"; }

# stop_peer I: asks the process to stop, then insists. Nothing else is touched.
stop_peer() {
    local pid tries
    pid=$(peer_pid "$1") || {
        forget_process "$(peer_dir "$1")/pid"
        return 0
    }
    kill -TERM "$pid" 2>/dev/null || true
    kill -CONT "$pid" 2>/dev/null || true
    for ((tries = 0; tries < 100; tries++)); do
        is_up "$1" || break
        sleep 0.1
    done
    if is_up "$1"; then
        kill -KILL "$pid" 2>/dev/null || true
        until has_exited "$pid"; do sleep 0.05; done
    fi
    forget_process "$(peer_dir "$1")/pid"
}
