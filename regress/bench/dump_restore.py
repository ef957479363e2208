"""pg_restore of an application's database: five tables with serial and random keys,
unique constraints, foreign keys, and btree and gin indexes."""
import time
from pathlib import Path

import workloads as w
from compare import Result
from servers import BIN, Server

DATABASE = "helpdesk"
# For each 20 messages, the tables have 5 cases, 5 surveys, 2 people and 1 article.
DEFINITION = """
create table person (id uuid primary key, mail text not null unique, name text,
                     town text, since timestamptz);
create table article (id serial primary key, slug text not null unique, title text,
                      votes int check (votes >= 0), topics text[], facts jsonb);
create table "case" (id bigserial primary key, person uuid not null references person,
                     status text, opened timestamptz, subject text);
create table message (id bigserial primary key,
                      "case" bigint not null references "case" on delete cascade,
                      article int not null references article, minutes int, size int,
                      unique ("case", article));
create table survey (id uuid primary key, "case" bigint not null references "case",
                     score int, answers jsonb);
insert into person
select md5(i::text)::uuid, left(md5(i || 'm'), 12) || '@example.com', 'person ' || i,
       'town ' || i % 400, to_timestamp(1600000000 + 60 * i)
from generate_series(0, {people} - 1) i;
insert into article (slug, title, votes, topics, facts)
select left(md5(i || 'a'), 12), format('printer%s cable%s guide %s', i % 12, i % 17, i),
       i % 700, array['area ' || i % 10, 'team ' || i % 41, 'tag ' || i % 190],
       jsonb_build_object('pages', i % 450, 'level', i % 4, 'author', 'a' || i % 80)
from generate_series(1, {articles}) i;
insert into "case" (person, status, opened, subject)
select md5((i * 4099::bigint % {people})::text)::uuid,
       case i % 40 when 0 then 'waiting' else 'closed' end,
       to_timestamp(1700000000 + 30 * i), 'a question about topic ' || i % 900
from generate_series(1, {cases}) i;
insert into message ("case", article, minutes, size)
select i, 1 + (i * 8191::bigint + n) % {articles}, n, i % 5000
from generate_series(1, {cases}) i, generate_series(1, 4) n order by i, n;
insert into survey
select md5(i || 's')::uuid, i, i % 10,
       jsonb_build_object('channel', 'mail', 'token', md5(i || 't'))
from generate_series(1, {cases}) i;
create index on "case" (person, opened);
create index on "case" (opened) where status = 'waiting';
create index on message (article);
create index on survey ("case");
create index on article using gin (topics);
create index on article using gin (facts);
create index on article using gin (to_tsvector('english', title));
"""
TABLES = "person", "article", '"case"', "message", "survey"
DEFINED = """
select indexdef from pg_indexes where schemaname = 'public' union all
select pg_get_constraintdef(oid) from pg_constraint
where connamespace = 'public'::regnamespace and convalidated and contype <> 'n'"""


class Dump:
    """PostgreSQL writes the dump that both systems restore."""

    def __init__(self, postgres: Server, folder: Path, messages: int) -> None:
        self.path = str(folder / "dump")
        postgres.query("create database " + DATABASE)
        self.query(postgres, DEFINITION.format(
            people=messages // 10, articles=messages // 20, cases=messages // 4))
        self.run(postgres, "pg_dump", "-Fc", "-Z0", "-f", self.path)
        postgres.query("drop database " + DATABASE + " with (force)")

    @staticmethod
    def run(server: Server, program: str, *options: str) -> None:
        w.output_of(BIN + program, "-h", "127.0.0.1", "-p", str(server.port),
                    "-U", "postgres", "-d", DATABASE, *options)

    @staticmethod
    def query(server: Server, sql: str) -> list[tuple[object, ...]]:
        server.database = DATABASE
        try:
            return sorted(server.query(sql) or [])
        finally:
            del server.database

    def restore(self, server: Server) -> Result:
        """The rate is in rows. The answer has the definitions and the rows' hashes."""
        server.query("create database " + DATABASE)
        begin = time.monotonic()
        self.run(server, "pg_restore", "--exit-on-error", self.path)
        seconds = time.monotonic() - begin
        sums = [self.query(server, "select count(*), sum(hashtext(t::text)) "
                           f"from {table} t")[0] for table in TABLES]
        answer = sums, self.query(server, DEFINED)
        server.query("drop database " + DATABASE + " with (force)")
        server.query("checkpoint")
        return Result(sum(count for count, _ in sums) / seconds, answer=answer)
