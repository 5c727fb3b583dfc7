"""A check beside schemathesis's own."""

import schemathesis


@schemathesis.check
def status_500_is_an_outcome(ctx, response, case):
    """An operation may fail because an earlier request took a server away. Any other 500 is a defect."""
    if response.status_code == 500:
        code = response.json()["error"]["code"]
        assert code in ("failed", "incomplete"), f"500 with the error code {code}"
