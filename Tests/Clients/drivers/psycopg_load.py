"""Writers with psycopg 3 and its default settings, one connection each. load.py describes the arguments and the output."""

import itertools
import os
import sys
import threading

import psycopg

PAUSE_SECONDS = 0.2


def report(line):
    os.write(1, f"{' '.join(line.split())}\n".encode())


def write(writer, connection_string, stopping):
    try:
        with psycopg.connect(connection_string) as connection:
            for number in itertools.count(1):
                connection.execute("INSERT INTO ledger (writer, number) VALUES (%s, %s)", (writer, number))
                connection.commit()
                report(f"ack {writer} {number}")
                if stopping.wait(PAUSE_SECONDS):
                    return
    except Exception as error:
        report(f"error {error!r}")


def main(first, writers_each, *connection_strings):
    stopping = threading.Event()
    for writer, string in enumerate(connection_strings * int(writers_each), start=int(first)):
        threading.Thread(target=write, args=(writer, string, stopping)).start()
    sys.stdin.read()
    stopping.set()


main(*sys.argv[1:])
