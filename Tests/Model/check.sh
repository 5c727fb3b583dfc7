#!/usr/bin/env bash
# Checks failover.pml with spin: its properties hold, its situations are reached, and each planted bug is found. See README.md.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
work=$(cd "$here/../.." && pwd)/.build/model
timeout_seconds=300
memory_megabytes=1500
depth=10000

declare -A scopes=(
	[whole]="-DTOKENS=3 -DMESSAGES=1 -DTIMED=1 -DWITH_WAL=1"
	[lease]="-DTOKENS=3 -DMESSAGES=2 -DTIMED=1 -DWITH_WAL=0"
	[data]="-DTOKENS=3 -DMESSAGES=1 -DTIMED=0 -DWITH_WAL=1"
)

limited() { nice -n 10 timeout "$timeout_seconds" "$@"; }

fail() {
	echo "FAILED: $1; see $PWD" >&2
	exit 1
}

# search SCOPE BUG CHECK CFLAGS...: enters a directory of its own, and leaves pan.log there, and trace.txt if an assertion failed.
search() {
	local name="$1-$2-$3" defines
	read -ra defines <<<"${scopes[$1]} -DBUG=$2 -DCHECK=$3"
	shift 3
	mkdir "$work/$name"
	cd "$work/$name"
	cp "$here/failover.pml" .
	limited spin "${defines[@]}" -a failover.pml || fail "spin could not translate the model"
	limited gcc -w -DSAFETY -DNOREDUCE -DMEMLIM="$memory_megabytes" "$@" -o pan pan.c || fail "the verifier does not compile"
	limited ./pan -n -w22 -m"$depth" >pan.log || fail "the search ended with status $? (124: timeout)"
	if grep -q 'invalid array index' pan.log; then fail "the model indexes an array out of bounds"; fi
	if grep -q 'assertion violated' pan.log; then
		# spin warns that the model is newer than its trail if both were written within the same second.
		limited spin "${defines[@]}" -t -T -B failover.pml | sed -e '/^spin: warning/d' -e '/^spin: /,$d' >trace.txt
	fi
}

# holds SCOPE CHECK
holds() {
	search "$1" NONE "$2" -O1
	if [ -f trace.txt ]; then
		cat trace.txt
		fail "the model has a counterexample"
	fi
	# pan exits with 0, and reports no errors, when it runs out of depth or memory.
	if ! grep -q 'errors: 0$' pan.log || grep -Eq 'Search not completed|search depth too small|out of memory|MEMLIM' pan.log; then
		fail "the search is incomplete"
	fi
	printf '%-5s  %-52s %s states\n' "$1" "holds: $2" "$(awk '/states, stored/ { print $1 }' pan.log)"
}

# finds SCOPE BUG CHECK DESCRIPTION CFLAGS...
finds() {
	search "$1" "$2" "$3" -O0 "${@:5}"
	[ -s trace.txt ] || fail "expected, but not found: $4"
	printf '%-5s  %-52s %s\n' "$1" "$4" "${PWD##*/}/trace.txt"
}

# Breadth first gives a shortest trace.
reaches() { finds "$1" NONE "$2" "reaches $2" -DBFS; }
breaks() { finds "$1" "$2" "$3" "$2 breaks $3" -DBFS; }

for tool in spin gcc; do
	command -v "$tool" >/dev/null || { echo "$tool is not installed; run: make setup" >&2 && exit 1; }
done
rm -rf "$work"
mkdir -p "$work"

holds whole ALL
holds lease ALL
holds data PR2

reaches whole RESUME
reaches whole RESUME_AFTER_END
reaches whole LATE_GRANT
reaches whole FAILOVER_WHILE_SUSPENDED
# Depth first, because breadth first would visit almost every state before this one.
finds whole NONE SECOND_FAILOVER "reaches SECOND_FAILOVER"

breaks whole RESUME_WITHOUT_GRANT PR1
breaks whole RELEASE_WHILE_SUSPENDED PR1
breaks whole SIGCONT_BEFORE_KILL LE15
breaks whole GRANT_TIMED_FROM_ARRIVAL PR1
breaks whole TOO_FEW_PLEDGES PR2
breaks whole PLEDGE_WHILE_SUSPENDED PR2
breaks lease RESUME_ON_HIGHER_TOKEN LE15
breaks lease GRANT_WITHOUT_ROUND PR1
breaks lease NEW_LEADER_DOES_NOT_WAIT PR1
breaks data PLEDGE_NOT_PERSISTED PR2

echo "The model passed. The traces are in $work."
