#!/usr/bin/env bash
# Runs Swift tests: Tests/run.sh COMMAND...
# What failed is repeated at the end, where somebody looks first; lines that only say that a test began are left out.
#
# A missed deadline is a failure: a cluster that never recovers looks the same. Only where the machine itself was measurably starved
# while that test ran (Tests/starved.py), and nothing else went wrong, the test runs once more, alone. The first verdict stays.
set -uo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
log=$(mktemp "${TMPDIR:-/tmp}/pgbastion-tests.XXXXXX")
"$here/starved.py" watch "$log.load" &
watcher=$!
trap 'kill "$watcher" 2>/dev/null; wait "$watcher" 2>/dev/null; rm -f "$log" "$log.load"' EXIT

# The log has the time in front of each line.
run() {
	"$@" 2>&1 </dev/null | sed -u 's/\x1b\[[0-9;]*m//g' |
		perl -e 'my $log; open($log, ">", shift); $log->autoflush(1); $| = 1; while (<STDIN>) { print $log time(), "\t", $_; print unless /^◇/ }' "$log"
	return "${PIPESTATUS[0]}"
}

summary() {
	local text
	text=$(cut -f2- "$log")
	grep -aE '^✘ (Test|Suite)|recorded an issue|Fatal error|^error:|pgbastion: crashed' <<<"$text" | grep -av ' started\.$' | cut -c1-700 | head -40
	# A crash leaves no verdict: what had begun and not ended is near the end.
	grep -aqE '^[✔✘] Test run' <<<"$text" || tail -5 <<<"$text" | cut -c1-300
}

# shellcheck disable=SC2317 # The trap calls it.
unfinished_tests() {
	cut -f2- "$log" | perl -ne '
		$running{$1}++ if /^◇ Test (?!run |case )(.*) started\.$/;
		$running{$1}-- if /^(?:✔|✘) Test (.*?) (?:with \d+ test cases? )?(?:passed|failed) after /;
		END { print "$_\n" for grep { $running{$_} > 0 } sort keys %running }'
}

# The caller's timeout sends SIGTERM to the process group. A test that hangs has printed nothing yet.
trap 'echo "== terminated while these tests ran"; unfinished_tests; exit 143' TERM

run "$@"
status=$?
if [ "$status" != 0 ] && again=$("$here/starved.py" judge "$log" "$log.load"); then
	echo "== the machine was starved"
	summary
	echo "== once more: $again"
	# Several filters are a union: the group's own one goes.
	command=()
	while (($#)); do
		case $1 in --filter) shift ;; *) command+=("$1") ;; esac
		shift
	done
	run "${command[@]}" --filter "$again"
	status=$?
fi
if [ "$status" != 0 ]; then
	echo "== failed ($status)"
	summary
fi
exit "$status"
