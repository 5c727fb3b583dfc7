import FoundationEssentials
import LocalNode

/// A shell script for a node's machine. Its text is fixed; arguments and files travel as data on standard input.
struct MachineScript: Sendable {
    /// The word after `endMarker`, unless that is the exit status.
    enum End: String {
        /// The machine is not the node in question. Nothing was run.
        case stranger
        /// For `check`: the attempt never began, is still at work, was killed, or the machine has booted since.
        case absent, running, killed, rebooted
    }

    enum Mode: String {
        /// It neither waits for other scripts nor leaves a record.
        case read
        /// One at a time, and with a record of its outcome.
        case change
        /// Repeats the outcome of the record.
        case check
    }

    /// The last line of output. If it is missing after the start marker, the outcome is unknown.
    static let endMarker: String = "pgbastion-remote-ended "

    var body: String
    /// Values of the script's variables. An empty one means false, or not given.
    var variables: [String: String] = [:]
    /// A file to install, or a request.
    var payload: Data = Data()

    /// - Parameter extra: The variables of the frame.
    func input(mode: Mode, extra: [String: String]) -> Data {
        // A package is too large for memory, and a secret should not reach a disk.
        let own: [String: String] = ["mode": mode.rawValue, "scratch": payload.count > 1 << 20 ? "/var/tmp" : "/run"]
        let assignments: [String] = variables.merging(extra.merging(own) { $1 }) { $1 }.sorted { $0.key < $1.key }.map {
            "\($0.key)=$(echo '\(Data($0.value.utf8).base64EncodedString())' | base64 -d)"
        }
        let script: String = (assignments + ["perform() {", body, "}", Self.start, Self.proof, Self.run]).joined(separator: "\n")
        return Data((Data(script.utf8).base64EncodedString() + "\n").utf8) + payload
    }

    private static let start: String = #"""
        \#(SSHDestinations.announcement)
        PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin
        cd /
        end() { printf '\n%s\n' "\#(endMarker)$1"; exit; }
        fail() { echo "$1" >&2; exit 1; }
        work=$(mktemp -d "$scratch/pgbastion-remote.XXXXXX") || end 1
        trap 'rm -rf "$work"' EXIT
        trap 'exit 1' HUP PIPE TERM
        cat >"$work/payload" || end 1
        configuration=/etc/pgbastion/pgbastion.yaml
        read_settings() { settings=$(pgbastion config show --effective 2>/dev/null) || true; }
        setting() { printf '%s\n' "$settings" | sed -n "s/^$1: //p"; }
        read_settings
        """#

    /// Safety: a copy of a node's configuration proves nothing. The machine must have the node's address too. Behind NAT it has not,
    /// so having been reached at that address counts as well, and so does the node's Raft directory.
    private static let proof: String = #"""
        stranger() { echo "$1" >&2; end \#(End.stranger); }
        has_address() {
            for candidate in "$1" $(getent ahosts "$1" | cut -d' ' -f1); do
                case $candidate in 127.* | ::1) return ;; esac
                { hostname -I; ip -o address; } 2>/dev/null | tr ' /' '\n\n' | grep -qxF -- "$candidate" && return
            done
            return 1
        }
        found=$(setting node.name)
        [ -z "$found" ] || [ "$found" = "$node" ] || stranger "this machine is node $found, not $node"
        [ -z "$found" ] || [ -z "$cluster" ] || [ "$(setting cluster.name)" = "$cluster" ] ||
            stranger "this machine belongs to cluster $(setting cluster.name), not to $cluster"
        address=${host:-$(setting node.address)}
        [ -z "$address" ] || [ -n "$was_reached_at_address" ] || has_address "$address" ||
            { [ "$(setting node.address)" = "$address" ] && [ -d "$(setting raft.data_dir)" ]; } ||
            stranger "this machine is not node $node: it does not have the address $address"
        """#

    /// Output goes to files, so a change finishes even if the connection is lost. The lock makes a check wait for it. A status above 128
    /// is that of a signal, which says nothing of the outcome. Limit: records are deleted after a week.
    private static let run: String = #"""
        records=/var/log/pgbastion-remote boot=$(cat /proc/sys/kernel/random/boot_id) record=$work
        if [ "$mode" != read ]; then
            record=$records/$attempt
            exec 9>/run/pgbastion-remote.lock
            if [ "$mode" = check ]; then flock -w 10 9 || end \#(End.running); else flock -w 900 9 || end 1; fi
        fi
        if [ "$mode" = change ]; then
            mkdir -p -m 700 $records && find $records -mindepth 1 -maxdepth 1 -mtime +7 -exec rm -rf {} + &&
                rm -rf "$record" && mkdir "$record" && echo "$boot" >"$record/boot" && sync "$record/boot" "$record" $records || end 1
        fi
        if [ "$mode" != check ]; then
            (set -e; perform) >"$record/output" 2>"$record/errors" </dev/null
            status=$?
            [ $status -gt 128 ] || { echo $status >"$record/status" && { [ "$mode" = read ] || sync "$record"/* "$record"; }; }
        fi
        [ -s "$record/status" ] || [ "$mode" = read ] || {
            [ -s "$record/boot" ] || end \#(End.absent)
            [ "$(cat "$record/boot")" = "$boot" ] && end \#(End.killed) || end \#(End.rebooted)
        }
        cat "$record/output"
        cat "$record/errors" >&2
        end "$(cat "$record/status" 2>/dev/null || echo 1)"
        """#
}
