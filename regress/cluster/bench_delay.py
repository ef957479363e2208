#!/usr/bin/python3
"""The network delay of the benchmarks (bench/network.py and bench/delay.c)."""
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from lib import TOP, main
from claims import check, claim

sys.path.insert(0, os.path.join(TOP, "regress", "bench"))
from network import Network, socket_pair  # noqa: E402

ONE_WAY_MS = 20
SIZES = [1, 100, 1500, 70_000, 1, 1_000_000]


def packets_out_of_order() -> int:
    """TCP would hide a packet that the delay program lost or moved."""
    with open("/proc/net/netstat") as f:
        counters = dict(zip(f.readline().split(), f.readline().split()))
    return int(counters["TCPOFOQueue"])


@claim
def delayed_bytes_arrive_complete_in_order_and_never_early() -> None:
    near, far = socket_pair()
    network.set_delay(2 * ONE_WAY_MS)
    with near, far, ThreadPoolExecutor(1) as pool:
        for sender, receiver in (near, far), (far, near):
            for size in SIZES:
                data = random.randbytes(size)
                begin = time.monotonic()
                sending = pool.submit(sender.sendall, data)
                got = receiver.recv(size)
                waited_ms = (time.monotonic() - begin) * 1000
                check(waited_ms >= ONE_WAY_MS, "bytes came after", waited_ms, "ms")
                while len(got) < size:
                    got += receiver.recv(size - len(got))
                sending.result()
                check(got == data, "a message of", size, "bytes has changed")
    check(packets_out_of_order() == 0, "packets came out of order")


network = Network()
main()
