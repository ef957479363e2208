#!/usr/bin/python3
"""What a gateway decides by its cached catalog without the catalog leader: much
while most voters are stopped, and little while they may work without it."""
import base64
import contextlib
import http.client
from typing import Iterator, Optional

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for

import pgwire as w

UNREACHED = "57P03"
DEFINITIONS = """
    create role app login password 'secret';
    create role feed login replication;
    alter role postgres password 'secret';
    create type mood as enum ('glad');
    create function one() returns int return 1;
    create table diary (k int primary key, m mood) with (nodes = ['skai1']);
    insert into diary values (1, 'glad'), (2, 'glad');
    alter table diary enable row level security;
    create policy odd on diary using (k % 2 = one());
    create function stamp() returns trigger language plpgsql
        as $$ begin new.m = 'glad'; return new; end $$;
    create trigger stamp before insert on diary for each row execute function stamp();
    create view moods with (security_invoker) as select k, m from diary;
    grant all on diary, moods to app;
    alter system set isolated_cache_timeout = '3s'"""


class Outage(Cluster):
    def __init__(self) -> None:
        self.http = free_ports()
        super().__init__(3, 1, options=("--http-port", str(self.http)))
        self.wait_voters(3)
        for sql in DEFINITIONS.split(";\n"):
            self.query(sql)

    def link(self, user: str, **more: str) -> w.Conn:
        return w.Conn("127.0.0.1", self.port, user=user, database="postgres", **more)

    def login_state(self, user: str) -> Optional[str]:
        with contextlib.closing(w.connect("127.0.0.1", self.port, 30)) as s:
            s.sendall(w.startup_packet(user, "postgres"))
            reply = s.recv(4096)
        return UNREACHED if b"C57P03" in reply else None

    def api_status(self, user: str) -> int:
        login = base64.b64encode(user.encode() + b":secret").decode()
        c = http.client.HTTPConnection("127.0.0.1", self.http, timeout=30)
        c.request("POST", "/query", '{"sql": "select 1"}', {
            "Authorization": "Basic " + login, "Content-Type": "application/json"})
        return c.getresponse().status

    @contextlib.contextmanager
    def silent_majority(self) -> Iterator[None]:
        for node in self.nodes[1:]:
            node.pause()
        try:
            yield
        finally:
            for node in self.nodes[1:]:
                node.resume()


def state(c: w.Conn, sql: str) -> Optional[str]:
    code: Optional[str] = w.error(c.query(sql)).get("C")
    return code


def becomes(c: w.Conn, sql: str, code: Optional[str]) -> None:
    wait_for(lambda: state(c, sql) == code, 30, f"{sql} gives {code}")


@claim
def an_isolated_gateway_admits_only_the_local_superuser() -> None:
    with Outage() as c:
        app, admin = c.link("app"), c.link("postgres")
        feed = c.link("feed", replication="database")
        with c.silent_majority():
            becomes(app, "select 1", UNREACHED)
            becomes(feed, "IDENTIFY_SYSTEM", UNREACHED)
            equal(c.login_state("app"), UNREACHED)
            equal(c.api_status("postgres"), 503)
            equal(state(c.link("postgres"), "select 1"), None)
            equal(state(admin, "set statement_timeout = 500; table moods"), "57014")
        becomes(app, "table moods", None)
        equal((c.login_state("app"), c.api_status("app")), (None, 200))


@claim
def stopping_the_voters_does_not_end_an_isolation() -> None:
    with Outage() as c:
        app = c.link("app")
        for node in c.nodes[1:]:
            node.pause()
        becomes(app, "select 1", UNREACHED)
        for node in c.nodes[1:]:
            node.kill()
        equal([state(app, "select 1") for _ in range(2)], [UNREACHED] * 2)


@claim
def cached_roles_and_definitions_serve_while_most_voters_are_stopped() -> None:
    with Outage() as c:
        c.query("alter system set privilege_cache_timeout = '12s'")
        app, admin = c.link("app"), c.link("postgres")
        for node in c.nodes[1:]:
            node.kill()
        equal(state(app, "select pg_sleep(4)"), None)
        equal(state(app, "insert into diary values (3)"), None)
        got = app.query("select sum(k) from moods where m = 'glad'")
        equal((w.error(got), [int(r[0]) for r in w.rows(got)]), ({}, [4]))
        equal(state(c.link("app"), "table moods"), None)
        becomes(app, "select 1", UNREACHED)
        check("privilege_cache_timeout" in w.error(app.query("select 1"))["D"], "why")
        equal(c.login_state("app"), UNREACHED)
        equal((state(admin, "table moods"), c.api_status("postgres")), (None, 200))


main()
