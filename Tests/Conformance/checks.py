"""A check beside schemathesis's own, and the rules of every query string that the schemas do not state."""

from urllib.parse import parse_qsl, urlsplit

import schemathesis
from schemathesis.core.failures import AcceptedNegativeData
from schemathesis.openapi.checks import RejectedPositiveData

# A schema cannot count bytes: it allows the 250 characters that always fit.
MAXIMUM_REASON_BYTES = 1000
LONG_REASON = "Invalid component: parameter `reason` in query - violates `maxLength` at /properties/reason"


@schemathesis.check
def status_500_is_an_outcome(ctx, response, case):
    """An operation may fail because an earlier request took a server away. Any other 500 is a defect."""
    if response.status_code == 500:
        code = response.json()["error"]["code"]
        assert code in ("failed", "incomplete"), f"500 with the error code {code}"


@schemathesis.hook
def filter_failure(ctx, failure, case, response):
    """A NUL byte is refused, a flag without a value is true, and a reason is limited in bytes."""
    query = parse_qsl(urlsplit(response.request.url).query, keep_blank_values=True)
    if isinstance(failure, RejectedPositiveData):
        return not (response.status_code == 400 and any("\0" in value for _, value in query))
    if isinstance(failure, AcceptedNegativeData) and "was boolean" in failure.message:
        return not any(value == "" and f"`{name}` in query" in failure.message for name, value in query)
    if isinstance(failure, AcceptedNegativeData) and failure.message.endswith(LONG_REASON):
        return any(name == "reason" and len(value.encode()) > MAXIMUM_REASON_BYTES for name, value in query)
    return True
