#!/usr/bin/env bash
# tests/sim/mutants.sh search [NAME...]   finds a seed that detects each planted bug
# tests/sim/mutants.sh apply [NAME...]    checks that each patch still applies, and compiles nothing
#
# A planted bug is a patch, mutants/NAME.patch (docs/internals/simulator.md). It is applied to scratch
# copies of the files. Their objects are linked before libcore.a, and so replace those in the archive.
#
# The Makefile sets BUILD, CC, FLAGS and LIBS as for the release build, and JOBS.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 2

mode=$1
shift
release=${BUILD:-build}/release
scratch=${BUILD:-build}/mutants
limit=${MUTANT_SECONDS:-600}

header() { # name field
    sed -n "s/^$2: //p" "tests/sim/mutants/$1.patch"
}

apply() { # name
    patch -s -f -p1 --dry-run <"tests/sim/mutants/$1.patch" ||
        { echo "FAIL $1: the patch no longer applies"; return 1; }
}

# shellcheck disable=SC2086 # the environment gives lists of words
compile() { # name
    local dir=$scratch/$1 patch=tests/sim/mutants/$1.patch files file
    files=$(sed -n 's|^+++ b/\([^[:space:]]*\).*|\1|p' "$patch")
    rm -rf "$dir" && mkdir -p "$dir" && cp --parents $files "$dir" && patch -s -f -p1 -d "$dir" <"$patch" || return
    for file in $files; do
        $CC $FLAGS -iquote "$(dirname "$file")" -w -c "$dir/$file" -o "$dir/$(basename "$file" .c).o" || return
    done
    $CC "$dir"/*.o "$release"/obj/tests/sim/*.o "$release/libtest.a" "$release/libcore.a" -o "$dir/simtest" $LIBS
}

# A run that uses a minute of CPU time or 4 GB of memory fails.
simulate() { # program options...
    (ulimit -c 0 -t 60 -v 4000000 && exec "$@")
}

# The CPU time of this shell's finished children, in seconds.
children_seconds() { # pid
    awk -v hertz="$(getconf CLK_TCK)" '{print int(($16 + $17) / hertz)}' "/proc/$1/stat"
}

# Prints the seeds to try. The one that detected the bug in an earlier run comes first.
candidates() { # name
    local first step
    read -r first _ step <<<"$(header "$1" Seeds)"
    cat "$scratch/$1.seed" 2>/dev/null
    seq "${first:-1}" "${step:-1}" 100000
}

search() { # name
    local dir=$scratch/$1 self=$BASHPID profile seed options cause
    compile "$1" || { echo "FAIL $1: the patch does not apply or compile"; return 1; }
    profile=$(header "$1" Profile)
    for seed in $(candidates "$1"); do
        [ "$(children_seconds "$self")" -lt "$limit" ] || break
        options=(--seed "$seed" ${profile:+--profile "$profile"})
        simulate "$dir/simtest" "${options[@]}" >"$dir/run.log" 2>&1 && continue
        if ! simulate "$release/simtest" "${options[@]}" >/dev/null 2>&1; then
            echo "FAIL $1: simtest ${options[*]} also fails without the planted bug"
            return 1
        fi
        cause=$(grep -m1 -oE '[A-Z][A-Z0-9]*: .*|broken invariant.*' "$dir/run.log" | cut -c1-70)
        printf 'ok   %-32s seed %4d after %3d s: %s\n' "$1" "$seed" "$(children_seconds "$self")" "${cause:-crash}"
        echo "$seed" >"$scratch/$1.seed"
        rm "$dir/simtest"
        return
    done
    echo "FAIL $1: no seed below $seed detects it"
    return 1
}

names=("$@")
[ $# -gt 0 ] || mapfile -t names < <(basename -s .patch tests/sim/mutants/*.patch)
mkdir -p "$scratch"
rm -f "$scratch"/*.passed
for name in "${names[@]}"; do
    while [ "$(jobs -rp | wc -l)" -ge "${JOBS:-2}" ]; do
        wait -n
    done
    { "$mode" "$name" </dev/null && touch "$scratch/$name.passed"; } &
done
wait
passed=$(find "$scratch" -maxdepth 1 -name '*.passed' | wc -l)
echo "$passed passed, $((${#names[@]} - passed)) failed"
[ "$passed" -eq "${#names[@]}" ]
