#!/usr/bin/python3
"""npm's pg-logical-replication and pg-transactional-outbox, unchanged. The cases are
in consumers.js. They run on PostgreSQL too, which shows that they expect its behaviour.
"""
import os
import subprocess

from lib import HERE, TOP, Cluster, check, main
from claims import claim
from replication_lib import Postgres, has_wal2json, of_cluster

CASES = ("pgoutput", "test_decoding", "wal2json", "resumes", "outbox", "outbox_retries")


def run_cases(server, cases):
    modules = subprocess.check_output(
        [os.path.join(TOP, "regress", "lib", "npm-consumers")], text=True).strip()
    for case in cases:
        db = server.fresh(case)
        p = subprocess.run(
            ["node", os.path.join(HERE, "consumers.js"), case, *map(str, db.ports)],
            env={**os.environ, "SKAIDB_NODE": modules}, timeout=120, check=False,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        check(p.returncode == 0, case + ":", p.stdout)


@claim
def pgoutput_is_read_from_a_cluster():
    with Cluster() as cluster:
        run_cases(of_cluster(cluster), CASES[:1])


@claim
def the_other_cases_work_with_a_cluster():
    with Cluster() as cluster:
        run_cases(of_cluster(cluster), CASES[1:])


@claim
def they_work_with_postgresql():
    with Postgres() as server:
        run_cases(server, [c for c in CASES if c != "wal2json" or has_wal2json()])


if __name__ == "__main__":
    main()
