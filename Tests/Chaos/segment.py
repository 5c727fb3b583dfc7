"""A segment that loses some frames and delays the others, between machines made of namespaces."""

import heapq
import os
import random
import select
import socket
import time

from Lab.commands import run

LOSS, JITTER = 0.2, 0.1
ANY_PROTOCOL, OUTGOING, SOL_PACKET, PACKET_VNET_HDR, HEADER = 3, 4, 263, 15, 10


def join(machines):
    """Takes the place of the bridge between the machines. This process is joined to them without noise. It ends with the namespace."""
    run("ip", "link", "add", "here0", "type", "veth", "peer", "name", "here1")
    run("ip", "link", "set", "here0", "master", "br0", "up")
    run("ip", "link", "set", "here1", "up")
    for machine in machines:
        run("ip", "link", "set", machine.port, "nomaster")
    if os.fork() == 0:
        # A network does not wait for processors.
        os.nice(-20)
        try:
            forward(["here1", *(machine.port for machine in machines)])
        finally:
            os._exit(1)


def forward(ports):
    """Passes frames on, some of them late and some never."""
    sockets = []
    for port in ports:
        one = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ANY_PROTOCOL))
        # What the kernel leaves to the network card, sums and segments, is passed on as it is.
        one.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
        one.bind((port, 0))
        sockets.append(one)
    here, places, late, number = sockets[0], {}, [], 0
    while True:
        now = time.monotonic()
        while late and late[0][0] <= now:
            _, _, receiver, frame = heapq.heappop(late)
            deliver(receiver, frame)
        for sender in select.select(sockets, [], [], max(0, late[0][0] - now) if late else 1)[0]:
            frame, source = sender.recvfrom(70_000)
            if source[2] == OUTGOING:
                continue
            target, origin = frame[HEADER : HEADER + 6], frame[HEADER + 6 : HEADER + 12]
            places[origin] = sender
            for receiver in [places[target]] if target in places else sockets:
                if receiver is sender:
                    continue
                if here in (sender, receiver):
                    deliver(receiver, frame)
                elif random.random() >= LOSS:
                    number += 1
                    heapq.heappush(late, (time.monotonic() + random.uniform(0, JITTER), number, receiver, frame))


def deliver(receiver, frame):
    try:
        receiver.send(frame)
    except OSError:
        # A full queue loses frames as well.
        pass
