#!/usr/bin/python3
"""Triggers under concurrent writers on several gateways."""
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, main
from claims import claim, equal

FUNCTIONS = """
create table firing (tab text, old int);
create sequence calls;
create function note() returns trigger language plpgsql as $$
begin
    perform nextval('calls');
    insert into firing values (tg_table_name, old.n);
    return new;
end $$;
create function mirror() returns trigger language plpgsql as $$
begin
    new.copy := new.n;
    return new;
end $$
"""
WRITERS, EACH = 4, 15


def counter(name, function):
    cluster.query(f"create table {name} (id int primary key, n int, copy int)")
    cluster.query(f"insert into {name} values (1, 0, 0)")
    cluster.query(f"create trigger t before update on {name} "
                  f"for each row execute function {function}()")


def race(sql):
    def write(i):
        c = cluster.connect(i % 2)
        for _ in range(EACH):
            c.cursor().execute(sql)
        c.close()

    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(write, range(WRITERS)))


@claim
def a_contended_row_fires_once_for_each_change():
    """The sequence also counts calls that were rolled back."""
    forms = {
        "by_key": "update {0} set n = n + 1 where id = 1",
        "by_scan": "update {0} set n = n + 1",
        "joined": "update {0} set n = n + d from (values (1)) s (d)",
        "upsert": "insert into {0} values (1) "
                  "on conflict (id) do update set n = {0}.n + 1"}
    for name, sql in forms.items():
        counter(name, "note")
        (first,), = cluster.query("select nextval('calls')")
        race(sql.format(name))
        (last,), = cluster.query("select nextval('calls')")
        equal(cluster.query("select old from firing where tab = %s order by 1",
                            (name,)),
              [(i,) for i in range(WRITERS * EACH)], name)
        equal(last - first - 1, WRITERS * EACH, name)


@claim
def a_simple_trigger_sees_the_row_that_is_written():
    counter("simple", "mirror")
    race("update simple set n = n + 1 where id = 1")
    equal(cluster.query("select n, copy from simple"),
          [(WRITERS * EACH, WRITERS * EACH)])


@claim
def a_new_trigger_reaches_the_other_gateway_at_once():
    cluster.query("create table late (id int primary key, n int, copy int)")
    cur = cluster.connect(1).cursor()
    for i in range(10):
        cur.execute("insert into late values (%s, 1) returning copy", (-i - 1,))
        equal(cur.fetchone(), (None,))
        cluster.query("create trigger t before insert on late "
                      "for each row execute function mirror()")
        cur.execute("insert into late values (%s, 1) returning copy", (i,))
        equal(cur.fetchone(), (1,))
        cluster.query("drop trigger t on late")


cluster = Cluster(nodes=3, gateways=2)
cluster.query(FUNCTIONS)
main()
