"""Applications that cancel their commits and time out, and count as acknowledged whatever their driver reports as a success."""

import itertools
import random
import threading
import time
from contextlib import suppress

import psycopg

TABLE = "CREATE TABLE orders (number int PRIMARY KEY)"
LOGIN = "dbname=shop user=shop password=secret connect_timeout=2 keepalives_idle=2 keepalives_interval=1 tcp_user_timeout=4000"
OPTIONS = ("", "-c client_min_messages=error", "-c statement_timeout=300ms")


class ImpatientClients:
    """A context manager, with two clients for the proxy of each machine."""

    def __init__(self, machines, seed):
        self.numbers = itertools.count(1)
        # When each acknowledged row was sent, and when it was acknowledged.
        self.acknowledged: dict[int, tuple[float, float]] = {}
        self.cancel_count = 0
        self.is_over = False
        self.threads = [
            threading.Thread(target=self.run, args=(machine.address, random.Random(f"{seed} {index}")), daemon=True)
            for index, machine in enumerate(machines * 2)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, kind, error, traceback):
        self.is_over = True
        for thread in self.threads:
            thread.join(30)

    def committed_within(self, start, end):
        return [number for number, (sent, answered) in list(self.acknowledged.items()) if start <= sent and answered <= end]

    def run(self, address, draws):
        while not self.is_over:
            options, autocommit = draws.choice(OPTIONS), draws.random() < 0.5
            with suppress(psycopg.Error), psycopg.connect(f"host={address} {LOGIN}", options=options, autocommit=autocommit) as session:
                while not self.is_over:
                    self.commit(session, draws)
                    time.sleep(0.1)
            time.sleep(0.2)

    def commit(self, session, draws):
        number, sent = next(self.numbers), time.monotonic()
        timer = threading.Timer(draws.choice((0.001, 0.05, 0.4, 1.5)), self.cancel, (session.pgconn.get_cancel(),))
        timer.daemon = True
        timer.start()
        try:
            session.execute("INSERT INTO orders VALUES (%s)", (number,))
            session.commit()
            self.acknowledged[number] = (sent, time.monotonic())
        finally:
            timer.cancel()

    def cancel(self, request):
        self.cancel_count += 1
        with suppress(psycopg.Error):
            request.cancel()
