#!/bin/bash
# Runs SEEDS seeds of the swarm on all processors. Prints progress, failures, and how many seeds reached each situation.
# usage: simulate.sh PROGRAM SEEDS [FIRST STEP]
set -euo pipefail
program=$1
seeds=$2
first=${3:-1}
step=${4:-1}

# In batches, so that a crash costs few seeds and no processor idles at the end.
for ((start = 0; start < seeds; start += 25)); do
    end=$((start + 25 < seeds ? start + 25 : seeds))
    echo "$((first + start * step))" "$((first + (end - 1) * step))" "$step"
done | { xargs -L 1 -P "$(nproc)" "$program" || true; } | awk -v seeds="$seeds" '
    $1 == "seed" {
        if (++count % 500 == 0) print count " of " seeds " seeds"
        if ($NF != "ok" || / FAILED /) { failed++; print $0 "\n  replay with: make simulate SEED=" $2 }
        split($0, parts, /[][]/)
        for (i = split(parts[2], marks, ","); i > 0; i--) reached[marks[i]]++
        fflush()
    }
    END {
        for (mark in reached) printf "%6d  %s\n", reached[mark], mark | "sort -k2"
        close("sort -k2")
        printf "%d of %d seeds ran, %d failed\n", count, seeds, failed
        exit count != seeds || failed > 0
    }'
