#!/usr/bin/python3
"""Random GRANT and REVOKE statements, mixed with statements that need privileges, on
PostgreSQL and on skaidb; see run. Results, SQLSTATEs, warnings and ACLs must
be equal."""
import os
import random
import re
import sys

import psycopg2

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "..", "lib"))
from claims import claim, equal, main  # noqa: E402

SEEDS = 30 if os.environ.get("SKAIDB_LONG") == "1" else 1
STEPS = 150
ROLES = ["rp_owner", "rp_a", "rp_b", "rp_c"]
TABLE_PRIVILEGES = "SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER"
SETUP = """
    CREATE SCHEMA rp AUTHORIZATION rp_owner; GRANT ALL ON SCHEMA rp TO PUBLIC;
    SET ROLE rp_owner; CREATE TABLE rp.t (k int PRIMARY KEY, x int, y int);
    CREATE SEQUENCE rp.s; INSERT INTO rp.t VALUES (1, 1, 1);
    SET ROLE rp_a; CREATE VIEW rp.v AS SELECT k, x FROM rp.t; RESET ROLE"""
OBJECTS = 4 * [("rp.t", ["SELECT", "INSERT", "UPDATE", "DELETE", "ALL", "ALL (x)",
                         "SELECT, UPDATE", "SELECT (k)", "SELECT (k, x)",
                         "UPDATE (y)"])] + [
    ("rp.v", ["SELECT", "UPDATE", "SELECT (k)", "ALL"]),
    ("SEQUENCE rp.s", ["USAGE", "SELECT", "UPDATE", "ALL"]),
    ("ALL TABLES IN SCHEMA rp", ["SELECT", "ALL"])]
USES = [
    "SELECT {c} FROM rp.t WHERE {d} > 0", "SELECT count(*) FROM rp.t",
    "SELECT t FROM rp.t t", "SELECT {c} FROM rp.t FOR UPDATE",
    "SELECT k FROM rp.v", "SELECT * FROM rp.v FOR SHARE",
    "UPDATE rp.t SET {c} = 1", "UPDATE rp.t SET {c} = {d} RETURNING k",
    "DELETE FROM rp.t WHERE {c} = 0", "DELETE FROM rp.t WHERE false",
    "INSERT INTO rp.t ({c}) SELECT 1 WHERE false",
    "INSERT INTO rp.t (k) VALUES (1) ON CONFLICT (k) DO UPDATE SET {c} = t.{d}",
    "MERGE INTO rp.t USING (SELECT 1 AS n) s ON {c} = n "
    "WHEN MATCHED THEN UPDATE SET {d} = n",
    "SELECT nextval('rp.s')", "SELECT setval('rp.s', 5)", "SELECT is_called FROM rp.s",
    "SELECT has_column_privilege('rp.t', '{c}', 'SELECT WITH GRANT OPTION')",
    "SELECT table_name::text, column_name::text FROM information_schema.columns "
    "WHERE table_schema = 'rp' ORDER BY 1, 2",
    "SELECT p::text FROM (SELECT grantor, grantee, table_name, privilege_type, "
    "is_grantable FROM information_schema.table_privileges WHERE table_schema = 'rp' "
    "ORDER BY 1, 2, 3, 4) p"]
ACLS = """
    SELECT relname::text, relacl::text, attname::text, attacl::text
    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
    WHERE relnamespace = 'rp'::regnamespace AND relname IN ('t', 'v', 's')
    AND attnum > 0 ORDER BY 1, 3"""


def change(r):
    target, privileges = r.choice(OBJECTS)
    what = "%s ON %s" % (r.choice(privileges), target)
    grantee = r.choice(ROLES[1:] * 3 + ["PUBLIC", "rp_owner"])
    if r.random() < 0.6:
        option = r.choice(["", " WITH GRANT OPTION"])
        return "GRANT %s TO %s%s" % (what, grantee, option)
    return "REVOKE %s%s FROM %s%s" % (r.choice(["", "", "GRANT OPTION FOR "]), what,
                                      grantee, r.choice(["", " CASCADE"]))


def statement(r):
    kind = r.random()
    if kind < 0.02:
        return "RESET ROLE; ALTER TABLE rp.t OWNER TO " + r.choice(ROLES)
    if kind < 0.05:
        member = r.choice(["rp_owner %s rp_c", "rp_a %s rp_b"])
        return "RESET ROLE; " + r.choice(["GRANT " + member % "TO",
                                          "REVOKE " + member % "FROM"])
    if kind < 0.5:
        return "SET ROLE %s; %s" % (r.choice(ROLES + ["rp_owner"]), change(r))
    return "SET ROLE %s; %s" % (
        r.choice(ROLES), r.choice(USES).format(c=r.choice("kxy"), d=r.choice("kxy")))


def connect(variable):
    c = psycopg2.connect(host="127.0.0.1", port=os.environ[variable], user="postgres",
                         dbname=os.environ.get("PGDATABASE", "postgres"))
    c.autocommit = True
    return c.cursor()


def as_in_15(warning):
    """PostgreSQL 16 reworded this warning."""
    return re.sub(r'has not been granted membership in (role "\w+") by role "\w+"',
                  r"is not a member of \1", warning)


def answer(cursor, sql):
    del cursor.connection.notices[:]
    try:
        cursor.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return (cursor.fetchall() if cursor.description else None,
            [as_in_15(n) for n in cursor.connection.notices if n.startswith("WARNING")])


def compare(seed, servers):
    r = random.Random(seed)
    # PostgreSQL 17 added the table privilege MAINTAIN. No role gets it while skaidb
    # shows an earlier version.
    theirs, ours = (server.connection.server_version for server in servers)
    maintain = ours < 170000 <= theirs
    if maintain:
        servers[0].execute("REVOKE MAINTAIN ON rp.t, rp.v FROM rp_owner, rp_a")
        # That replaces the null ACLs by explicit ones, and so does this.
        servers[1].execute("REVOKE SELECT ON rp.t, rp.v FROM PUBLIC")
    for step in range(STEPS):
        sql = statement(r)
        if maintain and "SEQUENCE" not in sql:
            sql = sql.replace("ALL ON", TABLE_PRIVILEGES + " ON")
        for text in [sql, "RESET ROLE;" + ACLS] if " ON " in sql else [sql]:
            theirs, ours = (answer(server, text) for server in servers)
            equal(ours, theirs, "seed %d, step %d: %s" % (seed, step, sql))


@claim
def random_privileges_act_as_in_postgresql():
    servers = connect("ORACLE_PORT"), connect("PGPORT")
    for seed in range(SEEDS):
        try:
            for server in servers:
                server.execute("".join("CREATE ROLE %s;" % n for n in ROLES) + SETUP)
            compare(seed, servers)
        finally:
            for server in servers:
                server.execute("RESET ROLE; DROP SCHEMA IF EXISTS rp CASCADE")
                server.execute("DROP ROLE IF EXISTS " + ", ".join(ROLES))


main()
