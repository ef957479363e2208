"""The clients of disaster_load.py, with the waits and checks of this tier."""
import disaster_load
from disaster_load import REFUSED, UNKNOWN, Client
from claims import Failed, check, equal, wait_for


class Lost(Failed):
    """The ledger lacks an acknowledged transaction."""


class Bank:
    """Runs the clients during each `with` block, and then checks all their data."""

    def __init__(self, cluster):
        self.cluster, self.all = cluster, []
        cluster.query(disaster_load.SCHEMA)

    def __enter__(self):
        self.clients = [Client(self.cluster, len(self.all) + i, 0) for i in range(3)]
        self.all += self.clients
        self.expected = REFUSED | UNKNOWN
        for client in self.clients:
            client.start()
        return self

    def __exit__(self, kind, *rest):
        for client in self.clients:
            client.over = True
        if kind:
            return
        for client in self.clients:
            client.join(300)
            check(not client.is_alive(), "a statement hangs")
        disaster_load.verify(self.cluster.query, self.all, float("inf"))
        equal([row[1:] for row in self.cluster.query("repair cluster", user="postgres")
               if any(row[1:])], [], "replicas that differ")
        errors = self.errors()
        print("   %d commits, %d unknown outcomes, errors %s" % (
            sum(len(c.acked) for c in self.clients),
            sum(len(c.unknown) for c in self.clients),
            {code: len(messages) for code, messages in errors.items()}))
        equal({code: messages[0] for code, messages in errors.items()
               if code not in self.expected}, {}, "unexpected errors")

    def errors(self):
        found = {}
        for client in self.clients:
            for code, messages in list(client.errors.items()):
                found.setdefault(code, []).extend(messages)
        return found

    def pace(self, seconds):
        """Sets the longest think time. Busy guests would slow another one's boot."""
        for client in self.clients:
            client.think_time = seconds

    def wait_more(self, commits=5):
        """Waits until each client has so many more commits."""
        self.pace(Client.think_time)
        wanted = [len(c.acked) + commits for c in self.clients]
        wait_for(lambda: all(len(c.acked) >= n for c, n in zip(self.clients, wanted)),
                 600, "every client goes on")

    def acknowledged(self):
        return {(c.number, seq) for c in self.all for seq in list(c.acked)}

    def check_nothing_lost(self):
        before = self.acknowledged()
        rows = wait_for(lambda: (found := self.cluster.ask(
            "select client, seq from ledger")) is not None and [found],
            600, "the ledger can be read", 1)[0]
        if lost := sorted(before - set(rows)):
            raise Lost(f"{len(lost)} acknowledged commits are lost, such as {lost[0]}")
