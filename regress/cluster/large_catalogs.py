#!/usr/bin/python3
"""The catalog that a gateway's threads share, and names that many schemas repeat."""
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, main
from claims import check, claim, equal

THREADS = 8
COLUMNS = ", ".join(f"c{i} int" for i in range(1500))


def restart(cluster, threads):
    """Returns a session on each thread; the gateway hands them out in turn."""
    gateway = cluster.gateways[0]
    gateway.terminate()
    gateway.start(f"--threads={threads}")
    cluster.wait_works()
    return [cluster.connect().cursor() for _ in range(threads)]


def started_kb(cluster, threads):
    for session in restart(cluster, threads):
        session.execute("select 1")
        session.connection.close()
    return cluster.gateways[0].status_kb("RssAnon")


@claim
def threads_share_one_catalog():
    with Cluster(nodes=1, gateways=1, groups=1) as cluster:
        cluster.wait_works()
        empty = {n: started_kb(cluster, n) for n in (THREADS, 1)}
        for i in range(60):
            cluster.query(f"create table wide{i} ({COLUMNS})")
        one, many = (started_kb(cluster, n) - empty[n] for n in (1, THREADS))
        check(many < 3 * one, f"{one} kB with one thread, {many} kB with {THREADS}")


@claim
def threads_fetch_many_pages_beside_ddl():
    def migrate(number, session):
        for i in range(5):
            session.execute(f"create table t{number}_{i} (id int primary key)")
            session.execute(f"insert into t{number}_{i} values (1)")

    with Cluster(nodes=1, gateways=2, groups=1) as cluster, \
            ThreadPoolExecutor(THREADS) as pool:
        cluster.wait_works()
        for i in range(30):
            cluster.query(f"create table padded{i} (id int);"
                          f"comment on table padded{i} is '{'x' * 200_000}'")
        beside = pool.submit(migrate, THREADS, cluster.connect(1).cursor())
        sessions = restart(cluster, THREADS)
        list(pool.map(migrate, range(THREADS), sessions))
        beside.result()
        union = " union all ".join(f"table t{n}_4" for n in range(THREADS + 1))
        for session in sessions:
            session.execute(f"select count(*), length(obj_description("
                            f"'padded29'::regclass)) from ({union}) t")
            equal(session.fetchall(), [(THREADS + 1, 200_000)])
        cluster.quiet_logs()


@claim
def repeated_constraint_names_stay_within_their_schema():
    with Cluster(nodes=0, gateways=1, groups=1) as cluster:
        session = cluster.connect().cursor()
        for i in range(12):
            session.execute(f"""create schema s{i}; set search_path = s{i};
                create table a (id int primary key, b_c int references a deferrable);
                create table a_b (c int references a)""")
        equal(cluster.query("select conname, count(*) from pg_constraint where conname "
                            "like 'a\\_%' group by 1 order by 1"),
              [("a_b_c_fkey", 12), ("a_b_c_fkey1", 12), ("a_pkey", 12)])
        session.execute("""begin; set constraints a_b_c_fkey deferred;
            insert into a values (1, 2); insert into a values (2, 1); commit""")
        refused = cluster.refusal("""begin; set constraints s1.a_b_c_fkey deferred;
            insert into s0.a values (1, 2); insert into s0.a values (2, 1); commit""")
        equal(refused and refused.pgcode, "23503")
        equal(cluster.query("select indrelid::regclass::text from pg_index "
                            "where indexrelid = 's3.a_pkey'::regclass"), [("s3.a",)])


main()
