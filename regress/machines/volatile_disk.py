"""A disk with a volatile write cache, which QEMU reaches by the NBD protocol.

Killing QEMU loses only the guest's page cache. This disk also remembers what each
write since the last flush replaced, so that a power cut can undo those writes. Its
sectors have 4 kB and never tear: ext4 cannot mount with half of a superblock."""
import contextlib
import os
import socket
import struct
import threading

from claims import check
from power_lib import take_back

REQUEST = struct.Struct(">IHHQQI")  # magic, flags, command, handle, position, length
REPLY = struct.Struct(">IIQ")  # magic, error, handle
READ, WRITE, DISCONNECT, FLUSH = range(4)
HAS_FLAGS, CAN_FLUSH = 1, 4


class VolatileDisk:
    def __init__(self, path):
        self.file = open(path, "r+b", buffering=0)
        self.size = os.path.getsize(path)
        self.socket_path = path + ".socket"
        self.listener = socket.create_server(self.socket_path, family=socket.AF_UNIX)
        self.listener.settimeout(120)
        self.unflushed = []
        self.thread = None

    def power_on(self):
        """Serves the next connection. While `stalls` is set, a flush never ends."""
        self.stalls = self.stalled = False
        self.thread = threading.Thread(target=self.serve, daemon=True)
        self.thread.start()

    def serve(self):
        with self.listener.accept()[0] as link, link.makefile("rb") as requests, \
                contextlib.suppress(ConnectionError):
            # The old-style greeting needs no negotiation.
            link.sendall(b"NBDMAGIC" + struct.pack(
                ">QQI124x", 0x420281861253, self.size, HAS_FLAGS | CAN_FLUSH))
            while self.answer(requests, link):
                pass

    def answer(self, requests, link):
        """Handles one request. Returns False if the connection has ended."""
        head = requests.read(REQUEST.size)
        if len(head) < REQUEST.size:
            return False
        _, _, command, handle, at, length = REQUEST.unpack(head)
        fd, data = self.file.fileno(), b""
        if command == READ:
            data = os.pread(fd, length, at)
        elif command == WRITE:
            new = requests.read(length)
            if len(new) < length:
                return False
            self.unflushed.append((at, self.size, os.pread(fd, length, at)))
            check(os.pwrite(fd, new, at) == length, "the host's disk is full")
        elif command == FLUSH and self.stalls:
            self.stalled = True
            return True
        elif command == FLUSH:
            self.unflushed = []
        else:
            check(command == DISCONNECT, "unknown NBD command", command)
            return False
        link.sendall(REPLY.pack(0x67446698, 0, handle) + data)
        return True

    def lose_power(self, chance):
        """Call this once QEMU has ended. Each page of an unflushed write survives with
        the chance. Returns the number of such writes."""
        self.thread.join()
        writes, self.unflushed = self.unflushed, []
        if writes:
            take_back(self.file, writes, chance)
        return len(writes)

    def close(self):
        self.listener.close()
        self.file.close()
