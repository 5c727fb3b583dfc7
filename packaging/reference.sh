#!/bin/sh
# reference.sh PROGRAM: `make docs`. Writes the reference, manual pages, schemas and completions; a test fails when they are out of date.
set -eu
program=$1
rm -rf docs/man docs/reference
"$program" docs markdown --out docs/reference
"$program" docs schemas --out docs/reference/schemas
"$program" docs openapi --out docs/reference
mkdir -p docs/reference/runbooks
for runbook in runbooks/*.yaml; do
    name=$(basename "$runbook" .yaml)
    "$program" runbook docs "$name" --dir runbooks >"docs/reference/runbooks/$name.md"
done
"$program" docs man --out docs/man
"$program" docs configuration --out packaging
"$program" completions bash >completions/pgbastion.bash
"$program" completions zsh >completions/_pgbastion
"$program" completions fish >completions/pgbastion.fish
