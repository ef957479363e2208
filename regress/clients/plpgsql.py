#!/usr/bin/python3
"""DO blocks and temporary functions, as drivers and other sessions see them."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import claim, equal, main, wait_for  # noqa: E402

admin = w.Conn()
admin.query("create table tally (n int primary key, v int); "
            "insert into tally values (1, 0)")


def start(c: w.Conn, body: str) -> int:
    """Sends a block that raises a notice, and waits for that notice."""
    pid = int(w.rows(c.query("select pg_backend_pid()"))[0][0])
    c.send(w.message("Q", w.string("do $$ begin %s end $$" % body)))
    c.until("N")
    return pid


@claim
def a_cancel_ends_an_endless_loop_and_undoes_its_writes() -> None:
    c = w.Conn()
    pid = start(c, "insert into tally values (2, 0); raise notice 'looping'; "
                "loop begin perform 1; exception when others then null; end; "
                "end loop;")
    admin.query("select pg_cancel_backend(%d)" % pid)
    equal(w.error(c.until_ready()).get("C"), "57014")
    equal(w.rows(c.query("select n from tally where n = 2")), [])


@claim
def a_block_waits_for_a_row_lock_and_sees_the_new_value() -> None:
    holder, c = w.Conn(), w.Conn()
    holder.query("begin; update tally set v = 10 where n = 1")
    pid = start(c, "raise notice 'next'; "
                "update tally set v = v + 1 where n = 1;")
    wait_for(lambda: w.rows(admin.query(
        "select state from pg_stat_activity where pid = %d" % pid)) ==
        [[b"active"]], 30, "the block runs")
    holder.query("commit")
    equal(w.tags(c.until_ready()), ["DO"])
    equal(w.rows(c.query("select v from tally where n = 1")), [[b"11"]])


@claim
def a_function_that_writes_is_atomic_in_the_extended_protocol() -> None:
    c = w.Conn()
    c.query("create function pg_temp.put(k int) returns int as $$ begin "
            "insert into tally values (k, 0); return 10 / (k - 6); end $$ "
            "language plpgsql")
    for k, state in (b"5", None), (b"6", "22012"):
        c.send(w.parse("select * from pg_temp.put($1)"), w.bind([k]),
               w.execute(), w.SYNC)
        equal(w.error(c.until_ready()).get("C"), state)
    equal(w.rows(admin.query("select n from tally where n > 4")), [[b"5"]])
    equal(w.error(admin.query("select pg_temp.put(7)")).get("C"), "42883")


main()
