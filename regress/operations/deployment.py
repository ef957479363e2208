"""The machines of doc/manual/deployment.md, and the commands that the page gives."""
import json
import os
import re

from lib import TOP, Cluster
from claims import Failed, check, wait_for

import psycopg2

ADDRESSES = {
    "node1": 1,
    "node2": 2,
    "node3": 3,
    "node4": 4,
    "gateway1": 11,
    "gateway2": 12,
    "balancer": 21,
    "monitor": 22,
    "workstation": 30,
    "single": 40,
}


class Deployment(Cluster):
    """A subclass supplies new_machine(name) and run(machine, script)."""

    def start(self):
        with open(os.path.join(TOP, "doc", "manual", "deployment.md")) as f:
            sections = f.read().split("\n## ")[1:]
        # For each section: (the machines as the page names them, the commands).
        self.steps = [
            re.findall(r"```sh\n# On (.*?):\n(.*?)```", s, re.S) for s in sections
        ]
        del self.steps[9]  # The archive's step needs shared storage.
        check(all(self.steps), "a section of the page has no commands")
        self.machines = {}
        for name in ADDRESSES:
            if name not in ("node4", "single"):
                self.machines[name] = self.new_machine(name)

    def follow(self, block, only=None):
        where, script = block
        words = re.findall(r"\w+", where)
        for name, m in self.machines.items():
            if only in (None, name) and (name in words or name.rstrip("1234") in words):
                self.run(m, script)

    def secret(self, name):
        with open(self.machines["workstation"].path("/root/secrets/" + name)) as f:
            return f.read().strip()

    def connect(self, gateway=0, user="app", **more):
        how = dict(
            host="10.0.0.21",
            port=5433,
            user=user,
            dbname="app",
            connect_timeout=10,
            password=self.secret(user.replace("postgres", "bootstrap") + ".password"),
            sslmode="verify-full",
            channel_binding="require",
            sslrootcert=self.machines["workstation"].path("/root/secrets/ca.crt"),
        )
        c = psycopg2.connect(**dict(how, **more))
        c.autocommit = True
        return c

    def refuses(self, **how):
        try:
            self.connect(**how).close()
            return False
        except psycopg2.OperationalError:
            return True

    def wait_members(self, *names):
        want = [(name, "up", 0) for name in names]
        wait_for(
            lambda: want
            == sorted(
                (r[1], r[5], r[13]) for r in self.query("show cluster", user="postgres")
            ),
            300,
            "the members are %s" % (names,),
        )

    def prometheus(self, path):
        try:
            return json.loads(
                self.machines["monitor"].shell(
                    "curl -sfg 'http://127.0.0.1:9090/api/v1/%s'" % path
                )
            )["data"]
        except Failed:
            return {"result": [], "alerts": []}

    def wait_scraped(self, *names, seconds=120):
        want = {
            self.machines[name].address for name in names + ("gateway1", "gateway2")
        }
        wait_for(
            lambda: want
            == {
                r["metric"]["instance"].split(":")[0]
                for r in self.prometheus("query?query=up==1")["result"]
            },
            seconds,
            "Prometheus scrapes %s" % sorted(want),
        )

    def stop(self):
        pass
