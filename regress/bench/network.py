"""A network namespace whose loopback traffic has an adjustable delay.

A routing rule sends every packet for 127.0.0.0/8 to a tun device, and delay.c
returns it to the kernel later. All processes in the namespace get the same
delay, and need no other addresses or options."""
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "cluster"))
from hosts import Failed, own_network, sh  # noqa: E402

DEVICE = "delay"
RULE = "priority 1 iif lo lookup 1"
# Round trips are counted between a low and a high delay. The higher that is, the less
# noise matters, so it is chosen to make one operation take about PROBE_TAKES_MS. Its
# limit is far below the servers' timeouts.
PROBE_LOW_MS = 2
PROBE_HIGH_MS = (10, 50)
PROBE_TAKES_MS = 600


def ip(command: str) -> None:
    sh("ip", *command.split())


def socket_pair() -> tuple[socket.socket, socket.socket]:
    """Returns both ends of a TCP connection on loopback."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        pair = socket.create_connection(listener.getsockname()), listener.accept()[0]
    for end in pair:
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        end.settimeout(60)
    return pair


def round_trip_ms(count: int = 51) -> float:
    """Returns the median time of a TCP round trip on loopback."""
    times = []
    near, far = socket_pair()
    with near, far:
        for _ in range(count):
            begin = time.monotonic()
            for sender, receiver in (near, far), (far, near):
                sender.sendall(b"x")
                receiver.recv(1)
            times.append(time.monotonic() - begin)
    return statistics.median(times) * 1000


class Network:
    """Creating it restarts the program in a new namespace, so create it first.
    The delay starts at 0. The namespace and delay.c end with the program."""

    def __init__(self) -> None:
        own_network()
        self.delay_ms = 0.0
        with tempfile.TemporaryDirectory(prefix="skaidb-delay.") as folder:
            sh("gcc", "-std=c11", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Werror",
               "-O2", "-o", folder + "/delay", str(HERE / "delay.c"))
            # In its own session it survives Ctrl-C, while the servers stop.
            self.process = subprocess.Popen(
                [folder + "/delay", DEVICE], stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, bufsize=0, start_new_session=True)
            self.send_delay(0)
        settings = Path("/proc/sys/net")
        (settings / f"ipv4/conf/{DEVICE}/route_localnet").write_text("1")
        (settings / f"ipv4/conf/{DEVICE}/accept_local").write_text("1")
        for device in "all", DEVICE:
            (settings / f"ipv4/conf/{device}/rp_filter").write_text("0")
        if (settings / "ipv6").exists():  # ::1 would bypass the delay
            (settings / "ipv6/conf/all/disable_ipv6").write_text("1")
        ip("link set lo up")
        ip(f"link set {DEVICE} mtu 65535 txqueuelen 10000 up")
        ip(f"route add 127.0.0.0/8 dev {DEVICE} src 127.0.0.1 table 1")
        # RULE must come before the lookup of local addresses.
        ip("rule add priority 2 lookup local")
        ip("rule delete priority 0")

    def send_delay(self, one_way_us: int) -> None:
        assert self.process.stdin and self.process.stdout
        self.process.stdin.write(b"%d\n" % one_way_us)
        if not self.process.stdout.readline():
            raise Failed("the delay program has exited")

    def set_delay(self, ms: float) -> None:
        """Adds this time to each round trip, also of open connections. With 0,
        packets take the plain loopback path."""
        self.send_delay(round(ms * 1000 / 2))
        if bool(ms) != bool(self.delay_ms):
            ip(f"rule {'add' if ms else 'delete'} {RULE}")
        self.delay_ms = ms

    def enable(self, ms: float) -> None:
        """Sets the delay, and prints its measured effect."""
        self.set_delay(0)
        plain = round_trip_ms()
        self.set_delay(ms)
        print(f"A TCP round trip takes {round_trip_ms():.2f} ms with a delay of "
              f"{ms:g} ms, and {plain:.2f} ms on plain loopback.", flush=True)

    def round_trips(self, latency_ms: Callable[[], float]) -> float:
        """Returns the number of sequential round trips of an operation: the growth
        of its latency for each millisecond of delay."""
        before, (least, most) = self.delay_ms, PROBE_HIGH_MS
        self.set_delay(PROBE_LOW_MS)
        fast = latency_ms()
        high_ms = min(max(PROBE_LOW_MS * PROBE_TAKES_MS / max(fast, 1), least), most)
        self.set_delay(high_ms)
        slow = latency_ms()
        self.set_delay(before)
        return (slow - fast) / (high_ms - PROBE_LOW_MS)

    @staticmethod
    def entry_command() -> str:
        """Returns the prefix that runs a command in the namespace."""
        return f"nsenter --net=/proc/{os.getpid()}/ns/net"
