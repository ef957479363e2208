"""The cluster's time, which passes SLOWDOWN times more slowly than this machine's.

An emulated processor is too slow for the product's fixed timeouts: the nodes would
abandon their TLS handshakes and begin them again. So a guest's kernel is told that its
processor's counter is faster than it is, other servers load slow_time.c, and an SNTP
server keeps the guests' clocks together, as the deployment page demands."""
import ctypes
import functools
import os
import socket
import struct
import tempfile
import threading
import time

from hosts import sh

SLOWDOWN = int(os.environ.get("SKAIDB_SLOWDOWN", 6))
# The cluster's time is ahead until then, so new certificates are already valid.
ORIGIN = int(time.time()) + 86400
SECONDS_BEFORE_1970 = 2208988800
VERSION_4_SERVER = 0x24


def now():
    return ORIGIN + (time.time() - ORIGIN) / SLOWDOWN


@functools.cache
def library():
    file = tempfile.NamedTemporaryFile(prefix="skaidb-slow-time.", suffix=".so")
    sh("gcc", "-std=c11", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Werror", "-O1",
       "-shared", "-fPIC", f"-DSLOWDOWN={SLOWDOWN}", f"-DORIGIN={ORIGIN}",
       "-o", file.name, os.path.splitext(__file__)[0] + ".c")
    return file


@functools.cache
def counter_khz():
    """The rate of this processor's time-stamp counter, which QEMU passes on."""
    ticks = ctypes.CDLL(library().name).processor_ticks
    ticks.restype = ctypes.c_uint64

    def reading():
        """Of several attempts, the one that was interrupted least."""
        attempts = [(ticks(), time.monotonic(), ticks()) for _ in range(100)]
        return min(attempts, key=lambda a: a[2] - a[0])

    first = reading()
    time.sleep(0.2)
    last = reading()
    return (last[0] - first[0]) / (last[1] - first[1]) / 1000


def kernel_options():
    """Without pmtmr=0 and nohpet, the kernel would find the true rate."""
    return "tsc_early_khz=%d tsc=reliable pmtmr=0 nohpet" % (counter_khz() * SLOWDOWN)


def answer(server):
    while True:
        request, client = server.recvfrom(48)
        stamp = int((now() + SECONDS_BEFORE_1970) * 2**32) % 2**64
        # Stratum 1, the client's poll interval, and a precision of a microsecond.
        server.sendto(struct.pack(">BBBb8x4sQ8sQQ", VERSION_4_SERVER, 1, request[2],
                                  -20, b"LOCL", stamp, request[40:], stamp, stamp),
                      client)


def serve_time(address):
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind((address, 123))
    threading.Thread(target=answer, args=(server,), daemon=True).start()
