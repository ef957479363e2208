#!/usr/bin/python3
"""The output format of wal2json, beside the original plugin if that is installed."""
import contextlib
import functools
import json
import random
import re

import psycopg2.extras
from lib import Cluster, check, equal, main, wait_for
from claims import CannotRun, claim
from replication_lib import Postgres, has_wal2json, of_cluster
from stream_formats import shortened
from stream_workload import LARGE

servers = contextlib.ExitStack()
SCHEMA = """
create type mood as enum ('sad', 'ok');
create type "My type" as (a int, b text);
create domain short as varchar(5);
create domain counter as int;
create domain bytes as bytea;
create schema "Odd one";
create table t (gone int, id int primary key, "a ""b" varchar(5) default 'x',
  c char(3) not null default '', m mood default 'ok', big text,
  twice int generated always as (id * 2) stored);
alter table t drop gone;
create table kinds (a "My type", b short, c counter, d bytes, e mood[], f bit(2),
  g varbit, h "char", i timestamptz(2), j numeric, k oid, l bool, m bpchar,
  n varchar(2)[], o "bit", p text, q real, r float8, s bytea, t interval day,
  u jsonb, v int8, w short[], x "My type"[]);
create table "Odd one"."T.*" (a int, b text, big text, primary key (a));
alter table "Odd one"."T.*" replica identity full;
create table indexed (a int, b int not null unique, c int, primary key (c, a));
alter table indexed replica identity using index indexed_b_key;
create table bare (a int);
create table empty ();
"""
ODD = '"Odd one"."T.*"'
TRANSACTIONS = (
    f"insert into t (id, big) values (1, {LARGE % 0})",
    "update t set m = null",
    "update t set big = 'small'; update t set id = 2;"
    "select pg_logical_emit_message(true, 'p', 'é \"\\'); delete from t",
    "select pg_logical_emit_message(false, 'q', 'now')",
    r"""insert into kinds values ((1, 'a b'), 'x', 1, '\x01', '{ok}', '10', '1', 'c',
      '2000-01-01', '-infinity', 5, true, 'x', '{a}', '1', e'/\b\f\n\r\t\x01\\', 'NaN',
      -1e100, '\x00ff', '1 day', '{"a": 1}', 9007199254740993, '{x}', '{}');
      insert into kinds (j, l) values (1.50, false)""",
    f"insert into {ODD} values (1, null, {LARGE % 1}), (2, null, null);"
    f"update {ODD} set a = 3 where a = 2; delete from {ODD} where a = 1",
    "insert into indexed values (1, 2, 3); update indexed set a = 4;"
    "update indexed set b = 5; delete from indexed",
    "insert into bare values (1); update bare set a = 2; delete from bare;"
    "insert into empty default values; truncate bare",
    "alter table t add later numeric(4, 1) default 2; insert into t (id) values (3)",
)
FLAGS = (
    "include-xids", "include-timestamp", "include-origin", "include-lsn",
    "include-transaction", "include-schemas", "include-types", "include-typmod",
    "include-type-oids", "include-domain-data-type", "include-column-positions",
    "include-not-null", "include-default", "include-pk", "pretty-print",
    "write-in-chunks",
)
LISTS = {
    "actions": ("", "insert", " delete , update", "truncate"),
    "add-tables": ("", "*.t", "public.*", r"Odd\ one.T\.\*, public.bare", r"*.\*"),
    "filter-tables": ("", "*.kinds", "public.*", "*.t,*.indexed", "PUBLIC.T"),
    "add-msg-prefixes": ("", "p", "x, q", "*"),
    "filter-msg-prefixes": ("", "p", "q"),
    "filter-origins": ("1,2",),
}


def filled(server):
    db = server.fresh("json")
    db(SCHEMA, "set timezone = 'UTC'",
       "select pg_create_logical_replication_slot('json', 'wal2json')", *TRANSACTIONS)
    return db


@functools.cache
def here():
    return filled(of_cluster(Cluster(nodes=1, gateways=1, groups=1)))


def query(options):
    return "select data from pg_logical_slot_peek_changes('json', null, null%s)" % (
        "".join(", '%s', '%s'" % option for option in options.items()))


def documents(options):
    return [json.loads(text) for text, in here()(query(options))]


def comparable(db, options):
    """Without positions, ids, times, and what the original gets wrong."""
    db.link.notices.clear()
    rows = db(query(options))
    yield from db.link.notices
    for text, in rows:
        text = re.sub(r'("(xid|lsn|nextlsn|timestamp)": ?)("[^"]*"|\d+)', r"\1?", text)
        text = re.sub(r'(typeoid":)\d{5,}', r"\1?", text)
        text = re.sub(r'typeoids":.*?]', lambda m: re.sub(r"\d{5,}", "?", m[0]), text)
        text = re.sub(r'("change": ?\[\s*),', r"\1", text)
        if options.get("include-types") == "off":
            text = re.sub(r'(columnoptionals":).*?]', r"\1", text)
        yield shortened(text)


@claim
def random_options_give_the_text_of_the_original():
    if not has_wal2json():
        raise CannotRun("it needs the wal2json package for PostgreSQL")
    oracle = filled(servers.enter_context(Postgres("autovacuum = off\n")))
    r = random.Random(1)
    for i in range(60):
        options = {"format-version": 1 + i % 2}
        for name in r.sample(FLAGS, r.randrange(len(FLAGS))):
            options[name] = r.choice(("on", "on", "off"))
        for name in r.sample(sorted(LISTS), r.choice((0, 0, 1, 2))):
            options[name] = r.choice(LISTS[name])
        got, want = (list(comparable(db, options)) for db in (here(), oracle))
        for x, y in zip(got, want):
            check(x == y, options, "\ngot ", x[:1500], "\nwant", y[:1500])
        equal(len(got), len(want), options)


@claim
def both_versions_describe_a_key_change():
    short = {"add-tables": "public.indexed", "include-types": "off"}
    equal(
        [c for d in documents(short) for c in d["change"] if c["kind"] == "update"][1],
        {"kind": "update", "schema": "public", "table": "indexed",
         "columnnames": ["a", "b", "c"], "columnvalues": [4, 5, 3],
         "oldkeys": {"keynames": ["b"], "keyvalues": [2]}},
    )
    second = documents({"format-version": 2, "numeric-data-types-as-string": "on",
                        "actions": "update", **short})
    equal(
        [d for d in second if d["action"] == "U"][1],
        {"action": "U", "schema": "public", "table": "indexed",
         "columns": [{"name": n, "value": v} for n, v in zip("abc", "453")],
         "identity": [{"name": "b", "value": "2"}]},
    )


@claim
def an_omitted_change_gives_the_warning_of_the_original():
    def warnings(options):
        here().link.notices.clear()
        documents(options)
        return [text.removeprefix("WARNING:  ").strip() for text in here().link.notices]

    second = ['no tuple identifier for %s in table "public"."bare"' % action
              for action in ("UPDATE", "DELETE")]
    equal(warnings({}),
          2 * ['table "bare" without primary key or replica identity is nothing'])
    equal(warnings({"format-version": 2}), second)
    equal(warnings({"format-version": 2, "actions": "delete"}), second[1:])
    equal(warnings({"filter-tables": "public.bare"}), [])

    def has_all():
        message = stream.read_message()
        return message and '"later"' in message.payload

    link = psycopg2.connect(
        here().conninfo(),
        connection_factory=psycopg2.extras.LogicalReplicationConnection)
    with contextlib.closing(link):
        stream = link.cursor()
        stream.start_replication("json", decode=True, options={"format-version": "2"})
        wait_for(has_all, 60, "the last change", 0.005)
        link.poll()  # psycopg2 lists the notices only now
        equal(link.notices, ["WARNING:  %s\n" % text for text in second])
    wait_for(lambda: not here().state(query({})), 60, "the slot is free")


@claim
def bad_options_are_refused():
    for state, name, values in (
        ("22023", "unknown", ("1",)),
        ("22023", "include-xids", ("maybe",)),
        ("22023", "format-version", ("x",)),
        ("0A000", "format-version", ("0", "3")),
        ("22023", "actions", ("INSERT", "insert,merge")),
        ("22023", "filter-origins", ("x",)),
        ("42602", "add-tables", ("t", "public.t,", "public.t x", ",", "\\")),
    ):
        for value in values:
            equal(here().state(query({name: value})), state, (name, value))


@claim
def odd_names_and_messages_stay_valid_json():
    db = here().fresh("odd")
    db(
        'create schema "A b"', 'create type "A b"."C""d" as enum (\'e\')',
        'create table t (v "A b"."C""d")',
        "select pg_create_logical_replication_slot('odd', 'wal2json')",
        "insert into t values ('e')",
        r"select pg_logical_emit_message(false, 'p', '\x410042ff'::bytea)",
    )
    row, message = (json.loads(text)["change"][0] for text, in db(
        "select data from pg_logical_slot_get_changes('odd', null, null)"))
    equal((row["columntypes"], message["content"]), (['"A b"."C""d"'], "A\0B?"))


if __name__ == "__main__":
    try:
        main()
    finally:
        servers.close()
