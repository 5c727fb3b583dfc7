import ClusterModel
import Glibc
import Host

/// A shell script around `restore_command`. PostgreSQL takes every exit status up to 125 for the end of the archive; the script exits
/// with 1 only if the file is not there, and with 255 on an error, which aborts recovery.
///
/// It runs in the data directory with the arguments `%f %p %r`, and keeps its files in its own directory.
struct FetchScript: Sendable {
    var restoreCommand: String
    var segmentBytes: UInt64
    var major: Int
    var binDirectory: String
    /// false: replay must not create a tablespace, because it would lie outside a scratch directory.
    var allowsNewTablespaces: Bool

    /// Links to segments that recovery takes if the archive lacks them, and the log of those that it took.
    static let localDirectory: String = "local"
    static let localLog: String = "local-requests"

    var text: String {
        #"""
        work=${0%/*}
        fail() { printf '%s\n' "$2" >"$work/$1"; exit 255; }
        said() { grep -Eqi "$1" "$work/output"; }
        # After a miss PostgreSQL asks for the segment of the parent timeline, whose local copy may continue past the fork.
        take_local() {
            [ -n "$3" ] && [ -e "$work/\#(FetchScript.localDirectory)/$1" ] || return
            ! grep -s "^.\{8\}${1#????????} missing" "$work/requests" | grep -qv "^$1" || return
            cp "$work/\#(FetchScript.localDirectory)/$1" "$2" 2>"$work/output" || fail archive-error "$1: $(cat "$work/output")"
            echo "$1" >>"$work/\#(FetchScript.localLog)"
        }
        # A recovery server must not outlive the process that waits for it.
        [ -d /proc/\#(getpid()) ] || exit 255
        for attempt in 1 2 3; do
            (eval \#(expandedCommand)) >"$work/output" 2>&1 </dev/null
            status=$?
            # A pipeline succeeds even if its first command fails.
            [ $status != 0 ] || [ -s "$2" ] || status=1
            [ $status != 0 ] || break
            rm -f "$2"
            if \#(missingCondition); then
                take_local "$@" && break
                echo "$1 missing" >>"$work/requests"
                exit 1
            fi
            kind=error
            ! said '\#(FetchScript.damageMessages)' || kind=damage
            [ $attempt != 3 ] || fail archive-$kind "$1: exit status $status: $(grep -v INFO: "$work/output" | tail -n 4)"
            sleep 1
        done
        # PostgreSQL would follow a placeholder as the latest timeline. Those below a real history file are in pg_wal.
        case $1 in *.history) [ -z "$3" ] || grep -q '^[[:space:]]*[^#[:space:]]' "$2" || { rm -f "$2"; exit 1; } ;; esac
        [ ${#1} = 24 ] && [ -n "$3" ] || exit 0
        size=$(wc -c <"$2")
        [ "$size" = \#(segmentBytes) ] || fail archive-damage "$1 has $size bytes instead of \#(segmentBytes)"
        # Replay of CREATE TABLESPACE writes to the original location, whatever is there.
        ln -sf "$PWD/$2" "$work/$1"
        \#(ShellWord.quoted(binDirectory + "/pg_waldump")) -r Tablespace "$work/$1" 2>/dev/null |
            sed -n 's/.*desc: CREATE \([0-9]*\) "\(\/.*\)"$/\1 \2/p' >"$work/created"
        rm "$work/$1"
        while read -r oid location; do
            [ "$(readlink "pg_tblspc/$oid")" != "$location" ] || continue
            \#(allowsNewTablespaces) && ! ls -d "$location"/PG_\#(major)_* >/dev/null 2>&1 || fail tablespace-error "$location"
            mkdir -p "$location"
        done <"$work/created"
        echo "$1 restored" >>"$work/requests"

        """#
    }

    /// What tools say of a file that they could read, but that is damaged.
    private static let damageMessages: String =
        "crc error|is corrupt|invalid compressed|not in gzip format|ChecksumError|(lz4|zlib|zst|bz2).* error|unexpected eof in compressed"

    /// One shell word: the command with the script's arguments in place of PostgreSQL's escapes.
    private var expandedCommand: String {
        // Without --partial Barman withholds the segment it was streaming, which has the last commits.
        let command = restoreCommand.replacing(/^\S*barman-wal-restore\s/) { "\($0.output)--partial " }
        let arguments: [Substring: String] = ["%f": "'\"$1\"'", "%p": "'\"$2\"'", "%r": "'\"$3\"'"]
        return ShellWord.quoted(command).replacing(/%[fpr%]/) { arguments[$0.output] ?? "%" }
    }

    /// A shell condition that holds if the failed command means "no such file in the archive".
    private var missingCondition: String {
        if !restoreCommand.contains(where: { ";|&".contains($0) }) {
            func has(_ words: String...) -> Bool { words.allSatisfy { restoreCommand.contains($0) } }
            // With several repositories pgBackRest only warns about one that it cannot read.
            if has("pgbackrest", " archive-get") { return #"[ $status = 1 ] && ! said 'Error\]'"# }
            if has("wal-g", " wal-fetch") { return "[ $status = 74 ]" }
            if has("barman-cloud-wal-restore") { return "[ $status = 1 ]" }
            if has("barman-wal-restore") || has("barman", " get-wal") { return "said 'not found in server|file is not available'" }
        }
        let errors = [
            "permission denied", "access ?denied", "forbidden", "not permitted", "input/output error", "stale file handle", "no space left",
            "connection (refused|reset|closed)", "not connect", "timed out", "unreachable", "no route to", "could not resolve",
            "unable to locate credentials", "crc error", "is corrupt", "invalid compressed", "not in gzip format", "traceback",
            "eval: .*: not found",
        ]
        let absent = "no such file|not found|does not exist|NoSuchKey"
        return "[ $status -le 125 ] && ! said '\(errors.joined(separator: "|"))' && "
            + "{ said '\(absent)' || [ $status = 74 ] || { [ $status = 1 ] && ! said 'unexpected end|premature end'; }; }"
    }
}
