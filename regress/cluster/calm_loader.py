"""The bulk work of the calm test. One client loads tables, and then adds their
keys and indexes, as pg_restore does. It never retries. Its statements may take
longer than those of the other clients, which it must not delay."""
import io
import random
import threading
from typing import Any

import psycopg2

from calm_clients import Clients
from claims import Failed, equal

ROWS, PARENTS = 20000, 2000
PAUSE_SECONDS = 2
INDEXED = "set local enable_seqscan = off; "


class Loader(threading.Thread):
    def __init__(self, clients: Clients, patience: int) -> None:
        super().__init__(daemon=True)
        self.clients, self.patience = clients, patience
        self.rounds = 0
        self.sql = ""

    def query(self, sql: str) -> Any:
        self.sql = sql
        self.cursor.execute(sql)
        return self.cursor.fetchall() if self.cursor.description else None

    def refuses(self, sql: str, sqlstate: str) -> None:
        try:
            self.query(sql)
        except psycopg2.IntegrityError as e:
            equal(e.pgcode, sqlstate)
        else:
            raise Failed("it has succeeded")

    def load(self, ids: list[int]) -> None:
        """The rounds alternate between buffered and direct loads."""
        size = "0" if self.rounds % 2 else "64kB"
        self.query(
            f"set skaidb.direct_load_size = '{size}';"
            " drop table if exists sale, duplicate, buyer;"
            " create table sale (id int not null, buyer int, code int)"
        )
        self.sql = "copy sale from stdin"
        lines = "".join(f"{i}\t{i % PARENTS}\t{-i}\n" for i in ids)
        self.cursor.copy_expert(self.sql, io.StringIO(lines))
        self.query("create table duplicate as select * from sale")
        self.query("create table buyer as select distinct buyer as id from sale")

    def restore(self) -> None:
        ids = list(range(ROWS))
        if self.rounds % 3 == 2:
            random.shuffle(ids)
        self.load(ids)
        self.query("alter table sale add primary key (id)")
        self.query("alter table buyer add primary key (id)")
        self.query("create unique index on sale (code)")
        self.query("create index on duplicate (code)")
        self.refuses("create unique index on duplicate (buyer)", "23505")
        self.query("alter table sale add foreign key (buyer) references buyer")
        self.refuses(
            "alter table duplicate add foreign key (id) references buyer", "23503"
        )

    def verify(self) -> None:
        total = [(ROWS, sum(range(ROWS)))]
        for table in ("sale", "duplicate"):
            sums = f"select count(*), sum(id) from {table} where "
            equal(self.query(sums + f"code = -id and buyer = id % {PARENTS}"), total)
            equal(self.query(INDEXED + sums + "code <= 0"), total)
        equal(
            self.query(INDEXED + "select count(*), sum(id) from sale where buyer >= 0"),
            total,
        )
        k = random.randrange(ROWS)
        self.refuses(f"insert into sale values ({k}, 0, 1)", "23505")
        self.refuses(f"insert into sale values (-1, 0, {-k})", "23505")
        self.refuses(f"insert into sale values (-1, {PARENTS}, 1)", "23503")
        self.refuses(f"delete from buyer where id = {k % PARENTS}", "23503")

    def run(self) -> None:
        options = f"-c statement_timeout={self.patience}s -c search_path=bulk"
        self.clients.cluster.query("create schema bulk")
        while not self.clients.over.wait(PAUSE_SECONDS):
            try:
                self.cursor = self.clients.cluster.connect(options=options).cursor()
                self.restore()
                self.verify()
                self.cursor.connection.close()
                self.rounds += 1
            except (psycopg2.Error, Failed) as e:
                error = f"during {self.clients.chore}: {self.sql}: {e!r}"
                print("  ", error)
                self.clients.errors.append(error)
