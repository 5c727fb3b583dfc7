#!/bin/sh
# manual.sh DIRECTORY: installs the README and docs/ there. They keep their relative places, so the links between them work; links to
# other files of the source become plain text.
set -eu
umask 022
mkdir -p "$1"
target=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."
find README.md docs -type f -exec cp --parents --no-preserve=mode -t "$target" {} +
find "$target" -name '*.md' -exec sed -i -E 's,\[([^]]*)\]\((\.\./)*(LICENSE|(Benchmarks|Sources|Tests|packaging)/[^)]*)\),\1,g' {} +
