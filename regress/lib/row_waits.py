"""Helpers of the tests of row locks and of conflicting inserts."""
from claims import check, wait_for
from sessions import Later, connect, one


def run(c, *statements):
    for sql in statements:
        c.cursor().execute(sql)


def fails(c, sql, error):
    e = Later(c, sql).end()
    check(isinstance(e, error), sql, "gave", repr(e))


def update(name, row):
    return "update %s set n = n + 1 where id = %d" % (name, row)


def alone(*settings):
    c = connect()
    c.autocommit = True
    for x in settings:
        run(c, "set " + x)
    return c


def blocked(watch, c, sql):
    """Starts sql, and returns once it has given up trying to pass a lock."""
    pid = one(c, "select pg_backend_pid()")
    later = Later(c, sql)
    wait_for(lambda: not later.thread.is_alive() or one(
        watch, f"select count(*) from pg_locks where pid = {pid} and not granted"
        " and waitstart < clock_timestamp() - interval '60 ms'"), 20, sql)
    check(later.thread.is_alive(), "did not wait:", sql, later.error)
    return later


def tags(name, partitioned=False):
    """Rows 1 to 6. The order of `tag` is the reverse of that of `id`."""
    watch = alone()
    run(watch, f"drop table if exists {name}")
    if partitioned:
        run(watch, f"create table {name} (id int, tag int, n int, odd int, "
            "primary key (id, odd), unique (tag, odd)) partition by list (odd)",
            *(f"create table {name}{i} partition of {name} for values in ({i})"
              for i in (0, 1)))
    else:
        run(watch, f"create table {name} (id int primary key, tag int unique, "
            "n int, odd int)")
    refill(watch, name)
    return watch


def refill(watch, name):
    run(watch, f"delete from {name}; insert into {name} select g, 100 - g, 0, "
        "g % 2 from generate_series(1, 6) g")
