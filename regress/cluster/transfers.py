#!/usr/bin/python3
"""No way of writing fails because its shards pass between Raft groups."""
import itertools
import os
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Callable
from unittest import mock

from lib import Cluster, main
from claims import claim, equal, wait_for

BATCH = 3000


@claim
def locks_loads_and_batches_survive_transfers() -> None:
    with mock.patch.dict(
        os.environ,
        SKAIDB_SHARDING="range",
        SKAIDB_STORAGE_SHUFFLE_SHARDS="on",
        SKAIDB_STORAGE_SHARD_SIZE="16kB",
    ):
        cluster = Cluster(nodes=3, gateways=2, groups=1)
    with cluster as c, ThreadPoolExecutor(8) as pool:
        c.wait_works()
        c.query(
            "create table hot (id int primary key, n int); insert into hot select"
            " generate_series(1, 8), 0;create table child (id uuid primary key, hot"
            " int references hot);create table loose (id int primary key, n int);"
            " insert into loose select generate_series(1, 200), 0;create table bulk"
            " (id int primary key, n int); insert into bulk select generate_series(1,"
            f" {BATCH}), 0"
        )
        stop = threading.Event()

        def repeat(statements: Callable[[int], list[str]], pause: float = 0.005) -> int:
            cursor = c.connect().cursor()
            for done in itertools.count():
                if stop.wait(pause):
                    break
                for sql in statements(random.randint(1, 4)):
                    cursor.execute(sql)
            cursor.connection.close()
            return done

        def block(k: int) -> list[str]:
            return [
                "begin",
                f"select n from hot where id = {k} for no key update",
                f"update hot set n = n + 1 where id in ({k}, {k + 4})",
                f"insert into child values (gen_random_uuid(), {k})",
                "commit",
            ]

        jobs = [
            pool.submit(
                repeat, lambda k: [f"update hot set n = n + 1 where id = {2 * k}"]
            ),
            pool.submit(
                repeat,
                lambda k: [
                    "set skaidb.statement_atomicity = off",
                    "update loose set n = n + 1",
                ],
            ),
            pool.submit(repeat, lambda k: ["update bulk set n = n + 1"], 0.1),
            *(pool.submit(repeat, block) for _ in range(3)),
        ]
        layouts = set()

        def has_moved_often() -> bool:
            layouts.add(
                tuple(
                    c.query(
                        "select name, start_key, slot from skaidb.shards order by 1, 2"
                    )
                )
            )
            return len(layouts) > 20 or any(job.done() for job in jobs)

        try:
            wait_for(has_moved_often, 120, "the shards have changed often")
        finally:
            stop.set()
        single, loose, bulk, *blocks = (job.result() for job in jobs)
        equal(
            c.query("select sum(n), (select count(*) from child) from hot"),
            [(single + 2 * sum(blocks), sum(blocks))],
        )
        equal(c.query("select n, count(*) from loose group by n"), [(loose, 200)])
        equal(c.query("select n, count(*) from bulk group by n"), [(bulk, BATCH)])


if __name__ == "__main__":
    main()
