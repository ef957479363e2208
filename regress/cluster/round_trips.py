#!/usr/bin/python3
"""Counts the requests and the log entries of transactions whose keys lie in
one Raft group, and checks that saving requests changes no error and no wait."""
import http.client
import itertools
import os
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for
from sessions import Later

import psycopg2

cluster = http_port = None
numbers = itertools.count(1000, 10)

TABLES = """
create table region (id int primary key, visits int default 0);
create table client (id int primary key, mail text unique, phone int unique,
                     region int references region, visits int default 0);
create table bill (id int primary key,
                   client int references client on delete cascade,
                   region int references region);
create table note (words text);
insert into region values (1), (2);
"""
CLIENT = "insert into client values ({n}, 'm{n}', {n}, 1)"
BILL = "insert into bill values ({n}, {n}, 2)"


def before():
    global cluster, http_port
    if cluster is None:
        # Other workers would poll for letters, and get a varying number with each poll.
        os.environ["SKAIDB_THREADS"] = "1"
        http_port = free_ports()
        cluster = Cluster(nodes=1, gateways=1, groups=1,
                          options=("--http-port", str(http_port)))
        cluster.wait_works()
        cluster.query(TABLES)


def metric(port, name):
    c = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
    c.request("GET", "/metrics")
    lines = c.getresponse().read().decode().splitlines()
    c.close()
    return sum(int(float(x.split()[1])) for x in lines
               if x.startswith(name + " "))


def counters():
    return (metric(http_port, "skaidb_gateway_requests_total"),
            metric(http_port + 1, "skaidb_node_entries_total"))


def costs(requests, entries, *statements, setup=()):
    """Background work can only add to the counters, so the least of several
    runs counts. {n} is a new number in each run. With `requests` None, only
    the entries are compared."""
    c = cluster.connect()
    cur = c.cursor()
    seen = []
    # A table lock is logged again if a busy machine pauses between two runs.
    while len(seen) < 300:
        n = next(numbers)
        for sql in setup:
            cur.execute(sql.format(n=n))
        was = counters()
        for sql in statements:
            cur.execute(sql.format(n=n))
        seen.append([x - y for x, y in zip(counters(), was)])
        least = [min(column) for column in zip(*seen)]
        if requests is None:
            least[0] = requests
        if least == [requests, entries]:
            break
    c.close()
    equal(least, [requests, entries], statements)


def code_of(cur, sql):
    try:
        cur.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode, e.diag.constraint_name
    return None


@claim
def an_insert_with_a_simple_trigger_is_one_entry():
    cluster.query("""
        create table stamped (id int primary key, at timestamptz);
        create function stamp() returns trigger language plpgsql as
            $$ begin new.at := now(); return new; end $$;
        create trigger stamp before insert on stamped
            for each row execute function stamp()""")
    costs(1, 1, "insert into stamped values ({n}), ({n} + 1)")


@claim
def an_order_in_a_function_is_three_requests_and_one_entry():
    """They fetch, lock and commit, however many lines it has. Only the first
    calls also validate their reads."""
    lines = "".join(f"""
        select price into strict p from article where id = {i};
        update shelf set qty = qty - 1 where id = {i};
        insert into sold values (o, {i}, p);""" for i in range(1, 11))
    cluster.query(f"""
        create table article (id int primary key, price int);
        create table shelf (id int primary key references article, qty int);
        create table till (id int primary key, next int);
        create table sold (o int, shelf int references shelf, price int,
                           primary key (o, shelf));
        insert into article select g, g from generate_series(1, 10) g;
        insert into shelf table article;
        insert into till values (1, 0);
        create function take_order() returns void language plpgsql as $$
        declare o int; p int;
        begin
            update till set next = next + 1 where id = 1 returning next into o;
            {lines}
        end $$""")
    costs(3, 1, "select take_order()")


@claim
def a_change_by_ctid_does_not_read_the_rows_of_its_subquery_again():
    """One request scans, and one commits."""
    cluster.query("create table job (id int primary key, at int, body text)")
    fill = ["insert into job select g, {n}, 'x' "
            "from generate_series({n} * 100, {n} * 100 + 99) g"]
    batch = "select ctid from job where at = {n} limit 50"
    for change in ("delete from job where ctid = any (array(%s))",
                   "delete from job where ctid in (%s) and body = 'x'",
                   "delete from job j using (%s) b where j.ctid = b.ctid",
                   "update job set at = 0 where ctid in (%s)"):
        costs(2, 1, change % batch, setup=fill)


@claim
def a_constraint_in_a_block_is_one_entry():
    """Two more announce the table, and one publishes the transaction. After
    ROLLBACK TO, which is an entry too, the table is announced again."""
    table = ["create table t{n} (id int primary key)"]
    positive = "alter table t{n} add check (id > 0)"
    costs(None, 6, "begin", positive, positive,
          "alter table t{n} add foreign key (id) references t{n}", "commit",
          setup=table)
    costs(None, 8, "begin", "savepoint s", positive, "rollback to s", positive,
          "commit", setup=table)


EMPTY = ["create table p{n} (id int primary key)",
         "create table e{n} (id int not null, v int)"]


@claim
def an_empty_table_needs_no_backfill_and_no_copy():
    """One entry holds the table, two announce it, and one publishes it."""
    for change in ("add primary key (id)", "add unique (id)", "alter v type bigint",
                   "alter v set not null"):
        costs(None, 4, "begin", "alter table e{n} " + change, "commit", setup=EMPTY)
    costs(None, 4, "begin", "create index on e{n} (v)", "commit", setup=EMPTY)
    costs(None, 4, "alter table e{n} add primary key (id)", setup=EMPTY)
    costs(None, 5, "begin", "alter table e{n} add foreign key (v) references p{n}",
          "commit", setup=EMPTY)


@claim
def a_change_of_a_new_table_is_one_entry():
    costs(None, 7, "begin", *EMPTY, "alter table e{n} add primary key (id)",
          "alter table e{n} alter v type bigint", "create unique index on e{n} (v)",
          "alter table e{n} add foreign key (v) references p{n}", "commit")


@claim
def a_change_without_users_sends_no_letter_to_find_them():
    """Four requests lock and unlock, two change the catalog, and two poll for those
    changes. Letters close a gate, open it and announce the commit. An exclusive change
    also sets a barrier, and closes and opens two more gates: one for new blocks, and
    one at COMMIT."""
    costs(11, 2, "begin", "create trigger k before update on e{n} for each row"
          " execute function suppress_redundant_updates_trigger()", "commit",
          setup=EMPTY)
    costs(16, 2, "begin", "alter table e{n} alter v set default 1", "commit",
          setup=EMPTY)


@claim
def a_single_statement_is_one_entry():
    costs(1, 1, CLIENT)
    costs(1, 1, BILL, setup=[CLIENT])
    costs(2, 1, "update client set region = 2, mail = 'n{n}' where id = {n}",
          setup=[CLIENT])
    costs(2, 1, CLIENT + " on conflict (id) do update set visits = 1",
          setup=[CLIENT])


@claim
def a_block_is_one_request_a_statement_and_one_entry():
    costs(0, 0, "begin", "commit")
    costs(1, 0, "begin", "select * from region where id = 1", "commit")
    costs(3, 1, "begin", CLIENT, BILL, "commit")
    costs(2, 1, "begin", "insert into note values ('{n}')", "commit")
    costs(2, 1, "begin", "insert into bill select {n} + g, {n}, 1 + g % 2 "
          "from generate_series(1, 9) g", "commit", setup=[CLIENT])
    costs(2, 1, "begin", "update region set visits = visits + 1 where id = 1",
          "select visits from region where id = 1",
          "update region set visits = visits + 1 where id = 1", "commit")


@claim
def an_upsert_by_a_unique_value_locks_its_new_row_once():
    """One request finds no conflict, one locks the other keys, and one commits."""
    cluster.query("create table login (id int primary key, mail text unique, n int)")
    costs(3, 1, "begin", "insert into login values ({n}, 'm{n}', 0) "
          "on conflict (mail) do update set n = 1", "commit")
    costs(3, 1, "begin", CLIENT + " on conflict (mail) do update set visits = 1",
          "commit")


@claim
def rows_in_any_order_are_locked_with_one_request():
    """Each query also reads the rows. A sort takes all of them despite LIMIT."""
    rows = "select id from region order by id desc for update"
    for query in rows, f"select * from ({rows}) r order by id % 2 limit 1":
        costs(3, 1, "begin", query, "update region set visits = 0 where id = 1",
              "commit")
    costs(2, 1, "begin", "update region set visits = 1 where id = 1 and visits >= 0",
          "commit")


@claim
def a_locked_row_is_not_read_again():
    """Rows of a table with a unique index are the exception."""
    costs(2, 1, "begin", "select * from region where id = 2 for update",
          "select visits from region where id = 2",
          "update region set visits = 1 where id = 2", "commit")


@claim
def an_update_leaves_its_entry_to_a_unique_backfill():
    """A batch ends before a duplicate, so the locked first row stops the backfill."""
    cluster.query("""
        create table tag (id int primary key, u int, n int default 0);
        insert into tag values (1, 1), (2, 1), (3, 3), (4, 4), (5, 5)""")
    holder, builder, c = (cluster.connect() for _ in range(3))
    cur = c.cursor()
    holder.cursor().execute("begin; update tag set n = n where id = 1")
    builder.cursor().execute("set skaidb.ddl_wait = 0")
    build = Later(builder, "create unique index tag_u on tag (u)")
    wait_for(lambda: any(r[0] == "tag_u" for r in cluster.query("show indexes")),
             30, "the build begins")

    def has_entry(u):
        cur.execute("begin")
        error = code_of(cur, "insert into tag values (9, %d)" % u)
        cur.execute("rollback")
        return error == ("23505", "tag_u")

    def gets_entry(update, u):
        for _ in range(20):
            cur.execute(update)
        return has_entry(u)

    by_leader = "update tag set n = n + 1 where id = %d"
    by_gateway = "update tag set n = n + 1, u = u where id = %d"
    costs(1, 1, by_leader % 5)
    costs(2, 1, by_gateway % 5)
    for update, u in (by_leader, 3), (by_gateway, 4):
        check(not has_entry(u), "the backfill has not stopped")
        check(any(gets_entry(update % u, u) for _ in range(500)),
              "a row that changes constantly never gets its entry")
    holder.close()
    equal(build.end().pgcode, "23505")
    builder.close()
    c.close()


@claim
def rows_below_a_new_parent_need_no_lock():
    """The first one locks the table, and the second looks for orphans."""
    cluster.query("""
        create table cart (id int primary key);
        create table line (cart int references cart, n int,
                           primary key (cart, n))""")
    cart = "insert into cart values ({n})"
    lines = ["insert into line values ({n}, %d)" % i for i in range(5)]
    costs(4, 1, "begin", cart, *lines, "commit")
    costs(6, 1, "begin", *lines, "commit", setup=[cart])
    c = cluster.connect()
    cur = c.cursor()
    for sql in ("begin", cart, *lines):
        cur.execute(sql.format(n=1))
    equal(code_of(cur, lines[2].format(n=1)), ("23505", "line_pkey"))
    c.close()


@claim
def an_orphan_below_a_new_parent_is_a_duplicate_at_once():
    cluster.query("""
        create table box (id int primary key);
        create table part (box int references box on delete cascade, n int,
                           primary key (box, n));
        set session_replication_role = replica;
        insert into part values (1, 4);
        reset session_replication_role""")
    c = cluster.connect()
    cur = c.cursor()
    steps = ["insert into box values (1)",
             *(f"insert into part values (1, {n})" for n in range(1, 5))]
    for sql in ("begin", *steps[:-1]):
        cur.execute(sql)
    equal(code_of(cur, steps[-1]), ("23505", "part_pkey"))
    cur.execute("rollback")
    other = ["insert into box values (2)",
             *(f"insert into part values (2, {n})" for n in range(1, 4))]
    for sql in ("begin", "savepoint s", *other, "rollback to s"):
        cur.execute(sql)
    cluster.query("set session_replication_role = replica; "
                  "insert into part values (2, 4); reset session_replication_role")
    for sql in other:
        cur.execute(sql)
    equal(code_of(cur, "insert into part values (2, 4)"), ("23505", "part_pkey"))
    cur.execute("rollback")
    body = ";".join([*steps, "delete from box where id = 1"])
    for _ in range(3):
        equal(code_of(cur, f"do $$ begin {body}; end $$"), ("23505", "part_pkey"))
    c.close()


@claim
def a_serializable_block_in_one_group_is_one_entry():
    costs(None, 1, "begin isolation level serializable",
          "select count(*) from bill where id between {n} and {n} + 5",
          "select visits from region where id = 1", CLIENT, "commit")


@claim
def a_serializable_query_by_key_depends_on_the_columns_that_it_read():
    c = cluster.connect()
    cur = c.cursor()
    for change, error in (("visits = visits + 1", None),
                          ("phone = -phone", ("40001", None))):
        n = next(numbers)
        cluster.query(CLIENT.format(n=n))
        cur.execute("begin isolation level serializable")
        cur.execute("select phone from client where id = %d" % n)
        cluster.query("update client set %s where id = %d" % (change, n))
        cur.execute("insert into note values ('seen')")
        equal(code_of(cur, "commit"), error, change)
    c.close()


@claim
def a_nested_query_by_key_needs_no_request_for_its_snapshot():
    costs(1, 0, "do $$ declare x int; begin "
          "select visits into strict x from region where id = 1; end $$")


@claim
def a_block_with_a_table_lock_is_one_entry():
    costs(None, 1, "begin", "lock table client in exclusive mode", CLIENT,
          "commit")


@claim
def deleting_a_parent_is_one_entry():
    delete = "delete from client where id = {n}"
    costs(None, 1, delete, setup=[CLIENT, BILL])
    costs(None, 1, "begin", delete, "commit", setup=[CLIENT, BILL])
    equal(cluster.query("select count(*) from bill where client not in "
                        "(select id from client)"), [(0,)])


@claim
def errors_come_at_their_statement():
    n = next(numbers)
    cluster.query(CLIENT.format(n=n))
    c = cluster.connect()
    cur = c.cursor()
    for values, error in (
            ((n, "new", 1, 99), ("23505", "client_pkey")),
            ((1, "m%d" % n, 1, 99), ("23505", "client_mail_key")),
            ((1, "new", n, 1), ("23505", "client_phone_key")),
            ((1, "new", 1, 99), ("23503", "client_region_fkey"))):
        sql = "insert into client values %r" % (values,)
        equal(code_of(cur, sql), error)
        cur.execute("begin")
        equal(code_of(cur, sql), error)
        cur.execute("rollback")
    equal(cluster.query("select * from client where id = 1"), [])
    c.close()


@claim
def a_statement_waits_for_any_of_its_keys():
    for held in ("insert into client values ({n}, 'other', 1, 2)",
                 "insert into client values (1, 'm{n}', 1, 2)",
                 "select * from region where id = 1 for update",
                 "lock table region in exclusive mode"):
        n = next(numbers)
        holder, waiter = cluster.connect(), cluster.connect()
        holder.cursor().execute("begin; " + held.format(n=n))
        waiter.cursor().execute("begin")
        insert = Later(waiter, CLIENT.format(n=n))
        check(insert.waits(), "it does not wait for", held)
        holder.cursor().execute("rollback")
        equal(insert.end(), None)
        waiter.cursor().execute("commit")
        equal(cluster.query("select phone from client where id = %s", (n,)),
              [(n,)])
        holder.close()
        waiter.close()


@claim
def a_statement_does_not_wait_for_an_uncommitted_parent():
    holder, c = cluster.connect(), cluster.connect()
    holder.cursor().execute("begin; insert into region values (77)")
    equal(code_of(c.cursor(), "insert into bill values (1, null, 77)"),
          ("23503", "bill_region_fkey"))
    holder.close()
    c.close()


@claim
def for_update_by_key_waits_for_the_holder():
    for level, code in (("read committed", None),
                        ("repeatable read", "40001")):
        n = next(numbers)
        cluster.query(CLIENT.format(n=n))
        holder, c = cluster.connect(), cluster.connect()
        holder.cursor().execute(
            "begin; update client set visits = 5 where id = %s", (n,))
        c.cursor().execute("begin isolation level " + level)
        read = Later(c, "select visits from client where id = %d for update"
                     % n)
        check(read.waits(), "FOR UPDATE does not wait")
        holder.cursor().execute("commit")
        error = read.end()
        equal((error and error.pgcode, read.rows),
              (code, None if code else [(5,)]))
        holder.close()
        c.close()


@claim
def a_row_that_changed_before_its_lock_is_read_again():
    """The UPDATE finds the row by a scan. It locks the row together with its
    unique values only after another session has changed the row."""
    n = next(numbers)
    cluster.query(CLIENT.format(n=n))
    holder, c = cluster.connect(), cluster.connect()
    holder.cursor().execute("select pg_advisory_lock(1)")
    c.cursor().execute("begin")
    update = Later(c, "update client set visits = visits + 1, mail = "
                   "'x%d' || pg_advisory_xact_lock(1)::text "
                   "where id between %d and %d" % (n, n, n + 1))
    check(update.waits(), "the UPDATE does not wait")
    holder.cursor().execute("update client set visits = 10 where id = %s",
                            (n,))
    holder.close()
    equal(update.end(), None)
    c.cursor().execute("commit")
    equal(cluster.query("select visits from client where id = %s", (n,)),
          [(11,)])
    c.close()


@claim
def a_row_that_appeared_before_its_lock_is_a_conflict():
    """DO NOTHING finds its keys free without a lock. Another session often
    inserts them before the statement locks them, and COMMIT must not fail."""
    first = next(numbers) * 1000

    def insert_all(statement):
        c = cluster.connect()
        codes = {code_of(c.cursor(), statement % (CLIENT.format(n=n) +
                                                  " on conflict do nothing"))
                 for n in range(first, first + 150)}
        c.close()
        return codes

    with ThreadPoolExecutor(4) as pool:
        equal(list(pool.map(insert_all, ["%s", "begin; %s; commit"] * 2)),
              [{None}] * 4)
    equal(cluster.query("select count(*) from client where id >= %s",
                        (first,)), [(150,)])


main(before)
