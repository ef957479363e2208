"""Gives this machine's time to the guests by SNTP, as the deployment page demands."""
import socket
import struct
import threading
import time

SECONDS_BEFORE_1970 = 2208988800
VERSION_4_SERVER = 0x24


def answer(server):
    while True:
        request, client = server.recvfrom(48)
        now = int((time.time() + SECONDS_BEFORE_1970) * 2**32) % 2**64
        # Stratum 1, the client's poll interval, and a precision of a microsecond.
        server.sendto(struct.pack(">BBBb8x4sQ8sQQ", VERSION_4_SERVER, 1, request[2],
                                  -20, b"LOCL", now, request[40:], now, now), client)


def serve_time(address):
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind((address, 123))
    threading.Thread(target=answer, args=(server,), daemon=True).start()
