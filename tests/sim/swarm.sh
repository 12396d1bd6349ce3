#!/usr/bin/env bash
# tests/sim/swarm.sh check BUILD SEEDS ASAN_SEEDS   fixed seeds in both builds, seeds.txt, rare paths
# tests/sim/swarm.sh meta BUILD                     canary; equal seeds give equal traces
# tests/sim/swarm.sh deletes BUILD                 seeds of profile deletes up to DELETES rows
# tests/sim/swarm.sh year BUILD                    seeds of profile all up to 365 days
# tests/sim/swarm.sh soak BUILD                     fresh seeds for SOAK_HOURS, from FROM on
#
# Runs two processes at a time.
set -uo pipefail
cd "$(dirname "$0")" || exit 2
here=$PWD
cd ../.. || exit 2

mode=$1
build=$2
release=$build/release/simtest
asan=$build/asan/simtest
log=$build/log/sim
export ASAN_OPTIONS=${ASAN_OPTIONS:-detect_leaks=1} UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}
mkdir -p "$log"
passed=0 failed=0
profiles="cells watch ttl spaces session move rows retry types gc churn forget rot mix hints replicas stop replay late keys sick slow relay hot sloppy quota evict day replace guests services strong early born upkeep full resize regain torn regions bulk clocks addresses clones" # that seeds do not draw by themselves
profiles+=" frontend tracking scripts locks query files sites rollback audit history versions certs dialogs discovery together apps retention functions fields conditions"
sanitized=$([ -n "${BRIEF:-}" ] || echo "$profiles")

# Adds the last line of a log to the sum and repeats what failed. No last line: the program died.
count() { # name log
    local p f
    read -r p f < <(awk '/^[0-9]+ passed, [0-9]+ failed$/ {p = $1; f = $3; ok = 1}
        END {if (ok) print p, f; else print 0, 1}' "$2")
    passed=$((passed + p)) failed=$((failed + f))
    if [ "$f" -ne 0 ]; then
        echo "--- $1"
        grep -E '^FAIL|reproduce:|ERROR:|SUMMARY:|ensure|runtime error' "$2" | head -40 || tail -5 "$2"
    fi
}

finish() {
    echo "$passed passed, $failed failed"
    [ "$failed" -eq 0 ]
    exit
}

verdict() { # name status
    if [ "$2" -eq 0 ]; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        echo "FAIL $1"
    fi
}

# Runs SEEDS (A-B) of a program as two processes, and counts both.
halves() { # program name seeds
    local first=${3%-*} last=${3#*-} middle
    middle=$(((first + last) / 2))
    "$1" --reached --seeds "$first-$middle" >"$log/$2-1.log" 2>&1 &
    "$1" --reached --seeds "$((middle + 1))-$last" >"$log/$2-2.log" 2>&1 &
    wait
    count "$2 seeds $first-$middle" "$log/$2-1.log"
    count "$2 seeds $((middle + 1))-$last" "$log/$2-2.log"
}

# Every rare path that sometimes.txt names must have been walked by some seed.
sometimes() { # seeds
    local name count
    while read -r name _; do
        case $name in '' | '#'*) continue ;; esac
        count=$(awk -v n="$name" '$1 == "reached" && $2 == n {sum += $3} END {print sum + 0}' \
            "$log"/release-*.log)
        verdict "no seed of $1 reaches $name" $((count == 0))
    done <"$here/sometimes.txt"
}

# Prints how often the runs of the profile all have exercised each feature.
feature_counts() {
    awk '$1 == "exercised" {sum[$2] += $3} END {for (name in sum) print name, sum[name]}' "$log"/release-all*.log
}

# Fails for each feature that the runs of the profile all have not exercised.
exercised() {
    local name count seen=0
    while read -r name count; do
        verdict "profile all never exercises $name" $((count == 0))
        seen=1
    done < <(feature_counts)
    verdict "profile all reports no features" $((!seen))
}

# Waits until one of the two processes we may have is free.
turn() {
    [ "$(jobs -rp | wc -l)" -lt 2 ] || wait -n
}

# The lines of seeds.txt: a seed and its profile, `any` for what the seed draws.
recorded() {
    grep -vE '^(#|$)' "$here/seeds.txt"
}

# Starts one run as soon as a process is free. check counts all logs at the end.
start() { # log program options...
    turn
    "$2" --reached "${@:3}" >"$log/${1//\//-}.log" 2>&1 &
}

check() {
    local seed profile file options scale=${SIM_SCALE:-10}
    rm -f "$log"/*.log
    start release-any "$release" --seeds "$3"
    # Seed 32 is the first that has all features with only four peers.
    start release-all "$release" --profile all --seeds "32-$((32 + (scale > 1)))"
    start release-trips "$release" --profile trips --seeds 1-2
    start release-upkeep-more "$release" --profile upkeep --seeds "$((scale + 1))-$((13 * scale / 2))"
    start release-frontend-more "$release" --profile frontend --seeds "$((scale + 1))-$((8 * scale + 8))"
    for profile in $profiles; do
        start "release-$profile" "$release" --profile "$profile" --seeds "1-$scale"
    done
    while read -r seed profile _; do
        options=(--seed "$seed")
        [ "$profile" = any ] || options+=(--profile "$profile")
        start "release-seed-$profile-$seed" "$release" "${options[@]}"
    done < <(recorded)
    if [ -n "$sanitized" ]; then
        start release-deletes "$release" --profile deletes --seed 1
        # Detecting uses of returned stack frames is left to the profiles and unit tests.
        ASAN_OPTIONS=$ASAN_OPTIONS:detect_stack_use_after_return=0 start asan-any "$asan" --seeds "$4"
    fi
    for profile in $sanitized; do
        start "asan-$profile" "$asan" --profile "$profile" --seeds "41-$((41 + (scale - 1) / 10))"
    done
    wait
    # Faults can keep one run from a feature. These seeds have the same parts as 32.
    for seed in 48 52; do
        [[ $(feature_counts)$'\n' != *$' 0\n'* ]] || start "release-all-$seed" "$release" --profile all --seed "$seed"
        wait
    done
    for file in "$log"/*.log; do
        count "$file" "$file"
    done
    exercised
    [ -n "${BRIEF:-}" ] || sometimes "$3"
    finish
}

hashes() { # program seeds...
    local program=$1 seed
    shift
    for seed in "$@"; do
        "$program" --seed "$seed" | grep -oE "^seed $seed .*(trace [0-9a-f]{16})"
    done
}

same_traces() { # name-of-the-other-run description seeds...
    local seed once
    for seed in "${@:3}"; do
        once=$(grep "^seed $seed " "$log/trace-once")
        [ -n "$once" ] && [ "$once" = "$(grep "^seed $seed " "$log/trace-$1")" ]
        verdict "seed $seed runs differently $2" $?
    done
}

meta() {
    local seeds=(1 2 4 6 7 9 12 13) once other
    "$release" --canary --seed 1 >"$log/canary" 2>&1
    verdict "the canary is not reported" $((!($? == 1)))
    grep -q '^FAIL .*CANARY' "$log/canary"
    verdict "the canary's report does not name it" $?
    grep -qx '0 passed, 1 failed' "$log/canary"
    verdict "the canary is not counted" $?
    hashes "$release" "${seeds[@]}" >"$log/trace-once" &
    hashes "$release" "${seeds[@]}" >"$log/trace-again"
    wait
    same_traces again "the second time" "${seeds[@]}"
    [ -n "$sanitized" ] || finish
    hashes "$asan" "${seeds[@]}" >"$log/trace-asan"
    same_traces asan "in the sanitizer build" "${seeds[@]}"
    once=$("$release" --profile frontend --seed 101 | grep -oE 'trace [0-9a-f]{16}')
    other=$("$asan" --profile frontend --seed 101 2>/dev/null | grep -oE 'trace [0-9a-f]{16}')
    [ -n "$once" ] && [ "$once" = "$other" ]
    verdict "profile frontend runs differently in the sanitizer build" $?
    finish
}

# Seeds of profile deletes, one at a time, until enough rows were deleted.
deletes() {
    local seed=${FROM:-1} sum=0 wanted=${DELETES:-10000000} status rows
    while [ "$sum" -lt "$wanted" ]; do
        (ulimit -v 4000000 && "$release" --profile deletes --seed "$seed") >"$log/deletes.log" 2>&1
        status=$?
        count "deletes seed $seed" "$log/deletes.log"
        [ "$status" -eq 0 ] || cp "$log/deletes.log" "$log/deletes-$seed.log"
        rows=$(awk '$1 == "deletes" {print $2}' "$log/deletes.log")
        sum=$((sum + ${rows:-0})) seed=$((seed + 1))
        [ $((seed % 10)) -eq 0 ] && echo "$sum deletes in $SECONDS s"
    done
    echo "$sum deletes in $SECONDS s"
    finish
}

# Seeds of profile all, two at a time, until their clocks have advanced by a year.
year() {
    local seed=${FROM:-1} days=0 hours one
    rm -f "$log"/year-*.log
    while [ "$days" -lt 365 ]; do
        for one in "$seed" $((seed + 1)); do
            (ulimit -v 4000000 && "$release" --profile all --seed "$one") >"$log/year-$one.log" 2>&1 &
        done
        wait
        count "seed $seed" "$log/year-$seed.log"
        count "seed $((seed + 1))" "$log/year-$((seed + 1)).log"
        read -r days hours < <(awk '$2 == "days" {d += $1; h += $8} END {print int(d), h + 0}' "$log"/year-*.log)
        seed=$((seed + 2))
        [ "$failed" -eq 0 ] || break
    done
    echo "$days days of cluster time, of which $hours hours were not suspended"
    finish
}

# One in eight batches runs with sanitizers. Stops at the end of the time, not at a failure.
soak() {
    local hours=${SOAK_HOURS:-8} seed=${FROM:-} batch=0 program
    local until=$((SECONDS + hours * 3600))
    [ -n "$seed" ] || seed=$(((RANDOM * 32768 + RANDOM) * 1000))
    echo "seeds from $seed on"
    while [ "$SECONDS" -lt "$until" ]; do
        program=$release
        [ $((batch % 8)) -eq 7 ] && program=$asan
        halves "$program" soak "$seed-$((seed + 99))" | head -20
        # `head` is a subshell: the sum is taken here.
        for half in 1 2; do
            read -r p f < <(awk '/^[0-9]+ passed, [0-9]+ failed$/ {p = $1; f = $3; ok = 1}
                END {if (ok) print p, f; else print 0, 1}' "$log/soak-$half.log")
            passed=$((passed + p)) failed=$((failed + f))
        done
        seed=$((seed + 100)) batch=$((batch + 1))
        [ $((batch % 10)) -eq 0 ] && echo "$passed seeds passed, $failed failed so far"
    done
    finish
}

"$mode" "$@"
