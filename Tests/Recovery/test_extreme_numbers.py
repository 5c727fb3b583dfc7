"""Numbers that a client sends into the cluster's state or its archive stop neither a daemon nor a backup."""

import json
import shlex

import pytest
from Lab import expect
from Lab.marks import short

pytestmark = pytest.mark.recovery
EXTREMES = (-(2**63), -(2**63) + 1, 2**63 - 1)
LATEST_TIME_OF_TAR = 8**11 - 1


def http_status(node, path, body=None):
    data = f"--json {shlex.quote(json.dumps(body))}" if body else ""
    options = "--silent --output /dev/null --write-out '%{http_code}' --unix-socket /run/pgbastion/api.sock"
    return int(node.run(f"curl {options} {data} 'http://localhost{path}'"))


@short
def test_extreme_numbers(lab):
    nodes = node1, *_ = lab.cluster(3)
    node1.run("pgbastion pgconfig set cluster.data_backups=external --yes")
    show_daemon = "systemctl show --property=MainPID pgbastion"
    daemons = [node.run(show_daemon) for node in nodes]
    statuses = [http_status(node1, f"/v1/backup/archive?created_at={time}") for time in (-1, 0, LATEST_TIME_OF_TAR, LATEST_TIME_OF_TAR + 1)]
    expect(statuses == [400, 200, 200, 400], f"at the limits of the creation time: {statuses}")
    for number in EXTREMES:
        record = {"kind": "backup", "id": "a", "series": "s", "node": "node1", "exit_status": 0, "is_verified": True}
        record |= {"sha256": "", "state_sha256": "", "index": 2**64 - 1, "size_bytes": 2**64 - 1}
        record |= dict.fromkeys(("at", "duration_seconds", "good_count", "copies_failed"), number)
        claim = {"series": "s", "window": number, "window_seconds": number, "by": "node1"}
        run = {"id": "r", "runbook": "r", "sha256": "", "status": "running", "user": "u", "params": {}, "message": "", "steps": []}
        statuses = [
            http_status(node1, "/v1/backup/record", record),
            http_status(node1, "/v1/backup/claim", claim),
            http_status(node1, f"/v1/backup/archive?created_at={number}"),
            http_status(node1, "/v1/operations/run.record", {"summary": json.dumps(run | {"started_at": number})}),
            http_status(node1, "/v1/operations/run.record", {"summary": json.dumps(run | {"started_at": 1, "ended_at": number})}),
        ]
        expect(statuses == [200, 200, 400, 400, 400], f"{number}: {statuses}")
        refused = node1.run(f"SOURCE_DATE_EPOCH={number} pgbastion backup", check=False)
        expect(refused.status == 64 and "creation time" in refused, f"SOURCE_DATE_EPOCH={number}: {refused}")
        node1.run("pgbastion backup && pgbastion backup drill && pgbastion status")
    expect([node.run(show_daemon) for node in nodes] == daemons, "a daemon was restarted")
