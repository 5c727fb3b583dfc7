#!/bin/sh
# reference.sh PROGRAM: `make docs`. Writes the reference, schemas and completions; a test fails when they are out of date.
set -eu
program=$1
rm -rf docs/reference
"$program" docs markdown --out docs/reference
"$program" docs schemas --out docs/reference/schemas
mkdir -p docs/reference/runbooks
for runbook in runbooks/*.yaml; do
    name=$(basename "$runbook" .yaml)
    "$program" runbook docs "$name" --dir runbooks >"docs/reference/runbooks/$name.md"
done
"$program" docs configuration --out packaging
"$program" completions bash >completions/pgbastion.bash
"$program" completions zsh >completions/_pgbastion
"$program" completions fish >completions/pgbastion.fish
