"""What both back ends need to know about replication."""

# The replicas of a new cluster reconnect once, when they begin to require TLS, and are not healthy meanwhile. True on a primary.
HAS_RECONNECTED = """SELECT NOT pg_is_in_recovery() OR EXISTS (
    SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming' AND conninfo LIKE '%channel_binding=require%')"""


def parse_lsn(text: str) -> int:
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)
