"""Writers with asyncpg, one pool for each connection string. load.py describes the arguments and the output."""

import asyncio
import itertools
import sys

import asyncpg

PAUSE_SECONDS = 0.2


def report(line):
    print(*line.split(), flush=True)


async def write(writer, pool, stopping):
    try:
        for number in itertools.count(1):
            async with pool.acquire() as connection, connection.transaction():
                await connection.execute("INSERT INTO ledger (writer, number) VALUES ($1, $2)", writer, number)
            report(f"ack {writer} {number}")
            await asyncio.sleep(PAUSE_SECONDS)
            if stopping.done():
                return
    except Exception as error:
        report(f"error {error!r}")


async def run_pool(first, size, connection_string, stopping):
    opened = itertools.count(1)

    # A pool replaces a closed connection silently, which would hide a lost session. Nothing else may close one.
    async def count_connection(_):
        if next(opened) > size:
            report("error the pool replaced a connection")

    try:
        async with asyncpg.create_pool(
            connection_string, min_size=size, max_size=size, max_inactive_connection_lifetime=0, init=count_connection,
        ) as pool:
            await asyncio.gather(*(write(writer, pool, stopping) for writer in range(first, first + size)))
    except Exception as error:
        report(f"error {error!r}")


async def main(first, size, connection_strings):
    stopping = asyncio.get_running_loop().run_in_executor(None, sys.stdin.read)
    await asyncio.gather(*(run_pool(first + index * size, size, string, stopping) for index, string in enumerate(connection_strings)))


asyncio.run(main(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:]))
