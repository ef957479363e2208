#!/usr/bin/python3
"""Extensions written in SQL. The first gateway has their files, and the second none."""
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import subprocess
import tempfile

import psycopg2

from lib import PG_BIN, Cluster, Process, ask, free_ports, main, program
from claims import CannotRun, check, claim, equal, wait_for
from preload import preload
import waiting

DEBIAN = pathlib.Path("/usr/share/postgresql", pathlib.Path(PG_BIN).parent.name,
                      "extension")
scratch = tempfile.TemporaryDirectory(prefix="skaidb-extensions.")
FILES = pathlib.Path(scratch.name, "extension")
numbers = itertools.count()
cluster = db = None


class Session:
    def __init__(self, database, gateway=0):
        self.database, self.port = database, cluster.port + gateway
        self.link = waiting.session(self.dsn())

    def dsn(self):
        return f"host=127.0.0.1 port={self.port} user=postgres dbname={self.database}"

    def __call__(self, *statements):
        cursor = self.link.cursor()
        for sql in statements:
            cursor.execute(sql)
        return cursor.fetchall() if cursor.description else None

    def one(self, sql):
        (value,), = self(sql)
        return value

    def column(self, sql):
        return [value for value, in self(sql)]

    def fails(self, code, sql, text=""):
        try:
            self(sql)
        except psycopg2.Error as e:
            equal(e.pgcode, code, f"{sql}: {e}")
            check(text in e.pgerror, sql, "gave", e.pgerror)
            return
        check(False, sql, "succeeded")

    def notices(self, sql):
        del self.link.notices[:]
        self(sql)
        return "".join(self.link.notices)

    def members(self, name):
        return sorted(self.column(f"""select pg_describe_object(classid, objid, 0)
            from pg_depend join pg_extension e on e.oid = refobjid
            where refclassid = 'pg_extension'::regclass and deptype = 'e'
                and extname = '{name}'"""))

    def installed(self):
        return dict(self("""select extname, extversion from pg_extension
            where extname <> 'plpgsql'"""))


def new_database(clause=""):
    name = f"db{next(numbers)}"
    cluster.query(f"create database {name} {clause}")
    return Session(name)


def before():
    global cluster, db
    if not cluster:
        FILES.mkdir()
        os.environ["SKAIDB_EXTENSION_PATH"] = f"{FILES},{DEBIAN}"
        cluster = Cluster(1, 2, groups=1)
        cluster.gateways[1].terminate()
        cluster.gateways[1].start("--extension-path=")
        wait_for(lambda: cluster.works(1), 60, "the second gateway serves")
        os.environ.update(PGHOST="127.0.0.1", PGPORT=str(cluster.port),
                          PGUSER="postgres")
        cluster.query("create role alice; create role bob")
    db = new_database()


def after():
    waiting.close_all()
    for file in FILES.iterdir():
        file.unlink()


def package(name, control, scripts):
    """The keys of `scripts` are versions, pairs such as 1--2, or 2.control."""
    (FILES / f"{name}.control").write_text("default_version = '1'\n" + control + "\n")
    for key, text in scripts.items():
        suffix = "" if key.endswith(".control") else ".sql"
        (FILES / f"{name}--{key}{suffix}").write_text(text)


def function(name, value="1"):
    return (f"create or replace function {name}() returns text language sql "
            f"as $$ select ({value})::text $$;")


def kit():
    package("kit", "relocatable = true\ncomment = 'it''s a kit' # really", {"1": r"""
\echo Don't run this file with psql. \quit
create type mood as enum ('sad', 'glad');
create type pair as (a int, b int);
create domain positive as int check (value > 0);
create table config (id serial primary key, m mood, standard bool default false);
create index on config (m);
create table scratch (n positive);
insert into config (m, standard) values ('sad', true);
create view moods as select m from config;
create function same(pair, pair) returns bool language sql as 'select $1.a = $2.a';
create operator === (leftarg = pair, rightarg = pair, function = same);
create function first(pair) returns int language sql as 'select $1.a';
create cast (pair as int) with function first(pair);
create aggregate total(int) (sfunc = int4pl, stype = int);
create collation plain (locale = 'C');
create text search configuration words (copy = simple);
do $$ begin execute 'create sequence counter'; end $$;
grant select on config to public;
grant update (m) on config to alice;
revoke all on function first(pair) from public;
select pg_extension_config_dump('config', 'where not standard');
select pg_extension_config_dump('config_id_seq', '');
"""})


KIT = ["cast from pair to integer", "collation plain", "function first(pair)",
       "function same(pair,pair)", "function total(integer)", "operator ===(pair,pair)",
       "sequence config_id_seq", "sequence counter", "table config", "table scratch",
       "text search configuration words", "type mood", "type pair", "type positive",
       "view moods"]
CONFIG = """select extconfig::regclass[]::text, extcondition from pg_extension
    where extname = 'kit'"""
INITIAL = """select pg_describe_object(classoid, objoid, objsubid), initprivs::text
    from pg_init_privs where privtype = 'e' and objoid >= 16384 order by 1"""


def check_kit(session):
    equal(session.members("kit"), KIT)
    equal(session(CONFIG), [("{config,config_id_seq}", ["where not standard", ""])])
    equal(session(INITIAL), [
        ("column m of table config", "{alice=w/postgres}"),
        ("function first(pair)", "{postgres=X/postgres}"),
        ("table config", "{postgres=arwdDxt/postgres,=r/postgres}")])
    session.fails("2BP01", "drop view moods", "because extension kit requires it")


# ---- members ----

@claim
def a_script_makes_members_that_go_only_with_the_extension():
    kit()
    db("create extension kit")
    check_kit(db)
    equal(db.one("select obj_description(oid) from pg_extension where extname = 'kit'"),
          "it's a kit")
    for what in ("table scratch", "function first(pair) cascade", "type mood cascade",
                 "cast (pair as int)", "operator === (pair, pair)", "sequence counter",
                 "collation plain", "aggregate total(int)"):
        db.fails("2BP01", "drop " + what, "You can drop extension kit instead")
    db("create table mine (m mood)")
    db.fails("2BP01", "drop extension kit",
             "column m of table mine depends on type mood")
    db("drop extension kit cascade", "drop table mine")
    equal(db("""select relname from pg_class where relnamespace = 'public'::regnamespace
        union select typname from pg_type where typnamespace = 'public'::regnamespace
        union select proname from pg_proc
        where pronamespace = 'public'::regnamespace"""), [])


@claim
def members_stay_members_when_they_change():
    kit()
    db("create extension kit", "truncate config restart identity",
       "alter table scratch alter n type bigint",
       "alter table scratch add primary key (n)",
       "alter table config add extra float8 default random()", "vacuum full config",
       "alter type mood add value 'calm'", "alter type pair add attribute c int",
       "alter domain positive set not null", "alter sequence counter restart 5",
       "create or replace view moods as select m, id from config",
       "create or replace function first(pair) returns int language sql as 'select 7'",
       "alter text search configuration words drop mapping for url",
       "alter table scratch rename to other", "alter table other rename to scratch",
       "create table mine (like config including all)")
    check_kit(db)


@claim
def a_drop_that_reaches_a_member_takes_the_extension():
    package("reader", "", {"1": "create view v as table base; create table kept ();"})
    db("create table base (a int)", "create extension reader")
    db.fails("2BP01", "drop table base", "extension reader depends on table base")
    check("drop cascades to extension reader" in db.notices("drop table base cascade"))
    equal((db.installed(), db.one("select to_regclass('kept')")), ({}, None))
    db("create table base (a int)", "create extension reader",
       "alter table kept owner to bob")
    db.fails("2BP01", "drop owned by bob", "extension reader requires it")
    db("drop schema public cascade")
    equal(db.installed(), {})


@claim
def objects_are_added_and_dropped():
    kit()
    db("create extension kit", "create extension pgcrypto")
    objects = ["table config", "view moods", "sequence counter", "type pair",
               "domain positive",
               "function first(pair)", "routine same", "aggregate total(int)",
               "collation plain",
               "operator === (pair, pair)", "cast (pair as int)",
               "text search configuration words"]
    for what in objects:
        db.fails("55000", "alter extension pgcrypto add " + what, "already a member")
        db("alter extension kit drop " + what)
        db.fails("55000", "alter extension kit drop " + what, "is not a member")
    equal(db.members("kit"), ["sequence config_id_seq", "table scratch", "type mood"])
    equal((db(CONFIG), db(INITIAL)), ([("{config_id_seq}", [""])], []))
    db(*("alter extension kit add " + what for what in objects))
    equal((db.members("kit"), len(db(INITIAL))), (KIT, 3))
    db.fails("55000", "alter extension kit add schema public", "contains the extension")
    db.fails("42P17", "alter extension kit add index config_m_idx")
    db.fails("42P01", "alter extension kit add table nothing")
    db.fails("42704", "alter extension nothing add table config")
    db("create table mine ()", "alter extension pgcrypto add table mine",
       "drop extension pgcrypto")
    equal(db.one("select to_regclass('mine')"), None)


@claim
def a_member_is_in_the_database_of_its_extension():
    other = new_database()
    other("create table kept (a int)", "insert into kept values (1)")
    package("reaches", "", {"1": f"""set local skaidb.database_qualifiers = on;
        alter table {other.database}.kept add b serial;"""})
    db("create extension reaches")
    db.fails("0A000", f"alter extension reaches add table {other.database}.kept",
             "another database")
    db("drop extension reaches cascade")
    other("insert into kept values (2)")
    equal(other("select a, b from kept order by a"), [(1, 1), (2, 2)])


@claim
def set_schema_moves_all_members_or_none():
    kit()
    package("fixed", "", {"1": "create table t ();"})
    db("create extension kit", "create extension fixed", "create schema s",
       "create table s.counter ()")
    db.fails("0A000", "alter extension fixed set schema s",
             "does not support SET SCHEMA")
    db.fails("42P07", "alter extension kit set schema s")
    db("drop table s.counter", "alter extension kit set schema s",
       "set search_path = s")
    check_kit(db)
    equal(db("insert into config (m) values ('glad') returning id, (1, 2)::pair "
             "=== (1, 3)::pair"),
          [(2, True)])
    db("create schema other", "alter table scratch set schema other")
    db.fails("0A000", "alter extension kit set schema public")


@claim
def set_schema_needs_the_owner_of_all_members_but_relations():
    package("own", "relocatable = true\nsuperuser = false", {"1": function("f") + """
        create table t (id serial); create view v as select 1; create sequence q;
        create type e as enum (); create type c as (a int);
        create collation plain (locale = 'C');"""})
    db(f"grant create on database {db.database} to alice", "set role alice",
       "create schema a", "create schema b", "create extension own schema a",
       "reset role",
       *(f"alter {x} owner to bob" for x in ("table a.t", "view a.v", "sequence a.q")))
    move = "alter extension own set schema b"
    for member in "function a.f", "type a.e", "type a.c", "collation a.plain":
        db(f"alter {member} owner to bob", "set role alice")
        db.fails("42501", move, "must be owner of " + member.replace("a.", ""))
        db("reset role", f"alter {member} owner to alice")
    equal(db("set role alice", move, "select b.f()"), [("1",)])


@claim
def files_that_hang_delay_only_their_readers():
    folder = pathlib.Path(scratch.name, "shared")
    folder.mkdir()
    (folder / "slow.control").write_text("default_version = '1'")
    (folder / "slow--1.sql").write_text("select 1")
    port = free_ports()
    server = Process(f"{folder}.pid", [
        program("skaidb"), f"--dir={folder}.data", f"--listen=127.0.0.1:{port}",
        "--http-listen=", "--threads=1", f"--extension-path={folder}"])
    hangs = preload(server, "hanging_directory", "SKAIDB_DIRECTORY_HANGS", 1)
    server.start()
    try:
        wait_for(server.listens, 60, "the server listens")
        reader, other = (Session("postgres", port - cluster.port) for _ in range(2))
        listed = "select name from pg_available_extensions where name = 'slow'"
        hangs[0] = 1
        reader("set statement_timeout = 100")
        for sql in (listed, "table pg_available_extension_versions",
                    "create extension slow",
                    "select pg_extension_update_paths('slow')"):
            reader.fails("57014", sql, "timeout")
        reader("reset statement_timeout")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            cancelled = pool.submit(reader.fails, "57014", listed, "user request")
            # Another thread parses a statement of this size.
            cancel = """select pg_cancel_backend(pid) from pg_stat_activity
                where state = 'active' and query ^@ 'select name'""" + " " * 2 ** 16
            wait_for(lambda: other(cancel), 60, "the reader waits")
            cancelled.result()
        hangs[0] = 0
        equal(reader(listed), [("slow",)])
    finally:
        server.kill()


# ---- control files and versions ----

@claim
def versions_follow_the_shortest_path():
    def step(name):
        return f"insert into steps values ('{name}');"

    package("v", "comment = one", {
        "1": "create table steps (name text, n serial);" + function("old") + step(1),
        "1--2": step("1--2") + "drop function old();",
        "2--3": step("2--3") + function("new"),
        "3--4": step("3--4"), "2--4": step("2--4"), "4--2": step("4--2"), "8--9": "",
        "3.control": "requires = pgcrypto\nrelocatable = on"})
    equal(db("""select version, relocatable, requires::text, comment
        from pg_available_extension_versions where name = 'v' order by 1"""),
          [("1", False, None, "one"), ("2", False, None, "one"),
           ("3", True, "{pgcrypto}", "one"), ("4", False, None, "one")])
    equal(db("select target, path from pg_extension_update_paths('v') where "
             "source = '1' order by 1"),
          [("2", "1--2"), ("3", "1--2--3"), ("4", "1--2--4"), ("8", None), ("9", None)])
    equal(db.one("select count(*) from pg_extension_update_paths('v')"), 30)
    db.fails("22023", "create extension v version '9'", "no installation script")
    db("create extension v version '4'", "alter extension v update to '2'")
    equal(db.column("select name from steps order by n"), ["1", "1--2", "2--4", "4--2"])
    db.fails("22023", "alter extension v update",
             'no update path from version "2" to version "1"')
    db.fails("42704", "alter extension v update to '3'",
             'required extension "pgcrypto"')
    db("create extension pgcrypto", "alter extension v update to '3'")
    check("already installed" in db.notices("alter extension v update to '3'"))
    equal(db.members("v"), ["function new()", "sequence steps_n_seq", "table steps"])
    equal(db("select default_version, installed_version from "
             "pg_available_extensions where name = 'v'"),
          [("1", "3")])
    db.fails("2BP01", "drop extension pgcrypto",
             "extension v depends on extension pgcrypto")
    db("alter extension v update to '4'", "drop extension pgcrypto")


@claim
def cascade_installs_requirements_in_their_schemas():
    package("top", "requires = 'Middle, plpgsql, \"uuid-ossp\"'", {"1": """
        create view found as select middle(), uuid_nil(), '@extschema@' as home;
        create table path as select current_setting('search_path') as p;"""})
    package("middle", "schema = fixed\nrequires = earthdistance",
            {"1": function("middle")})
    package("a", "requires = b", {"1": ""})
    package("b", "requires = a", {"1": ""})
    db.fails("42704", "create extension top", 'required extension "middle"')
    db.fails("0A000", "create extension middle schema public",
             'must be installed in schema "fixed"')
    db.fails("42P19", "create extension a cascade")
    db('create schema "My S"', "set search_path = public")
    notices = db.notices('create extension top schema "My S" cascade')
    equal(notices.count("installing required"), 4)
    equal(db("""select extname, nspname
        from pg_extension join pg_namespace n on n.oid = extnamespace
        where extname in ('top', 'middle', 'cube') order by 1"""),
          [("cube", "My S"), ("middle", "fixed"), ("top", "My S")])
    equal(db('select middle, home, p from "My S".found, "My S".path'),
          [("1", '"My S"', '"My S", fixed, "My S", pg_temp')])
    equal(db("select current_setting('search_path'), "
             "current_setting('check_function_bodies')"),
          [("public", "on")])
    db("drop extension middle cascade", "drop schema fixed")


@claim
def a_script_finds_and_pins_the_schema_of_a_requirement():
    package("base", "relocatable = true", {"1": function("base", 5)})
    package("user", "requires = base\nno_relocate = base",
            {"1": function("f", "@extschema:base@.base()")})
    db("create schema s", "create extension base schema s", 'create extension "user"')
    equal(db.one("select f()"), "5")
    db.fails("0A000", "alter extension base set schema public", "no_relocate")


@claim
def bad_control_files_are_refused():
    for control, code in (("colour = red", "42601"), ("comment = 'open", "42601"),
                          ("comment = a b", "42601"), ("trusted = maybe", "22023"),
                          ("requires = 'a b'", "22023"), ("encoding = none", "42704"),
                          ("relocatable = true\nschema = s", "42601")):
        package("bad", control, {"1": ""})
        db.fails(code, "create extension bad")
    package("bad", "", {"1": "", "1.control": "directory = elsewhere"})
    db.fails("42601", "create extension bad", "secondary")
    package("latin", "encoding = latin1", {})
    (FILES / "latin--1.sql").write_bytes(function("f", "'é'").encode("latin1"))
    equal(db("create extension latin", "select f()"), [("é",)])
    package("latin", "", {})
    db.fails("22021", "drop extension latin; create extension latin")


@claim
def a_name_cannot_end_a_comment_of_a_trusted_script():
    package("noted", "trusted = true", {"1": """-- It goes to @extschema@.
        /* Again: @extschema@. */ create table t ();"""})
    db(f"grant create on database {db.database} to alice", "set role alice")
    for schema in ("a\nalter role alice superuser; --", "a\rselect; --",
                   "*/ alter role alice superuser; /*", "/*"):
        db(f'create schema "{schema}"')
        db.fails("22P02", f'create extension noted schema "{schema}"', "line break")
    equal(db.one("select rolsuper from pg_roles where rolname = 'alice'"), False)
    db('create schema "a -- * / b"', 'create extension noted schema "a -- * / b"')


@claim
def names_stay_text_and_in_the_directory():
    (FILES.parent / "outside.control").write_text("default_version = '1'\n")
    package("names", "superuser = false",
            {"1": function("@extschema@.f", "'@extowner@'")})
    package("leaves", "requires = '../outside'", {"1": ""})
    for name in "../outside", "/etc/x", "a--b", "-a":
        db.fails("22023", f'create extension "{name}"', "invalid extension name")
        db.fails("22023", f"select pg_extension_update_paths('{name}')")
    db.fails("22023", "create extension leaves cascade", "invalid extension name")
    for version in "../1", "1--2", "":
        db.fails("22023", f"create extension names version '{version}'",
                 "invalid extension version")
    for schema in "it's", "a$$b", 'a""b', "a\\b":
        db(f'create schema "{schema}"')
        db.fails("22P02", f'create extension names schema "{schema}"')
    db('create schema "a; b"', 'create extension names schema "a; b"')
    equal(db('select "a; b".f()'), [("postgres",)])
    db("drop extension names", 'create role "o\'brien"', 'set role "o\'brien"')
    db.fails("22P02", "create extension names", "extension owner")


@claim
def extensions_in_c_are_refused_and_not_listed():
    package("native", "module_pathname = '$libdir/native'", {
        "1": "create table t (); create function f() returns int as "
        "'MODULE_PATHNAME' language C;"})
    package("later", "module_pathname = '$libdir/later'", {
        "1": "create function f(language text) returns text language sql as $$ "
        "select 'language c' $$;",
        "1--2": "load 'later';"})
    package("citext", "", {"1": "create table impostor ();"})
    db.fails("0A000", "create extension native", "needs code written in C")
    db.fails("0A000", "create extension missing", "is not available")
    db("create extension later", "create extension citext")
    db.fails("0A000", "alter extension later update to '2'", "needs code written in C")
    equal(db("""select name, version from pg_available_extension_versions
        where name in ('native', 'later', 'citext', 'dblink') order by 1"""),
          [("citext", "1.6"), ("later", "1")])


# ---- transactions ----

@claim
def a_failing_script_leaves_nothing():
    package("base", "schema = home", {"1": "create table base ();"})
    db("create table log (a int)")
    for failure, code in (("select 1 / 0", "22012"), ("selct", "42601"),
                          ("commit", "0A000"),
                          ("do $$ begin commit; end $$", "2D000"), ("vacuum", "25001"),
                          ("create extension citext", "0A000"),
                          ("drop extension f", "55000"),
                          ("select pg_extension_config_dump('log', '')", "55000")):
        package("f", "requires = base",
                {"1": f"create table t ();\ninsert into log values (1);\n{failure};"})
        db.fails(code, "create extension f cascade")
        equal(db("select to_regclass('t'), to_regnamespace('home'), count(*) from log"),
              [(None, None, 0)])
        equal(db.installed(), {})
    package("f", "", {"1": function("f"), "1--2": function("f", 2),
                      "2--3": "\n\nselect nothing;"})
    db("begin", "create extension f", "savepoint s")
    db.fails("42703", "alter extension f update to '3'")
    db("rollback to s", "create table mine ()", "commit")
    equal((db.installed(), db.one("select f()"), db.members("f")),
          ({"f": "1"}, "1", ["function f()"]))
    db("begin", "drop extension f", "create extension f version '2'", "rollback")
    equal(db.installed(), {"f": "1"})
    db.fails("0A000", "select pg_extension_config_dump('log', '')")


@claim
def a_gateway_that_dies_in_a_script_leaves_nothing():
    package("f", "", {"1": "create table t as select 1; select pg_advisory_lock(1);"})
    bare = Session(db.database, 1)
    bare("select pg_advisory_lock(1)")
    later = waiting.blocked(db.link, "create extension f", bare.link)
    equal(bare.installed(), {})
    cluster.gateways[0].kill()
    check(later.end())
    cluster.gateways[0].start()
    bare("select pg_advisory_unlock(1)", "create table t ()", "drop table t")
    wait_for(cluster.works, 60, "the first gateway serves")
    equal(Session(db.database)("create extension f", "table t"), [(1,)])


@claim
def an_error_names_the_line_and_a_script_is_one_event():
    package("f", "", {"1": function("f") + function("g"),
                      "1--2": "\\echo é\nselect 'é';\nselect nothing;"})
    db("do $$ begin create extension f; end $$")
    db.fails("42703", "alter extension f update to '2'", '"f--1--2.sql", near line 3')
    equal(db.column(f"select command from skaidb.events where datname = "
                    f"'{db.database}'"),
          ["CREATE EXTENSION"])


@claim
def event_triggers_see_the_commands_of_a_script():
    package("f", "", {"1": function("f")})
    db("create table seen (tag text, inside bool)",
       """create function note() returns event_trigger language plpgsql as $$ begin
          insert into public.seen select command_tag, in_extension
          from pg_event_trigger_ddl_commands();
          end $$""",
       "create event trigger note on ddl_command_end execute function note()",
       "create extension f")
    equal(db("table seen order by 1"),
          [("CREATE EXTENSION", False), ("CREATE FUNCTION", True)])


@claim
def concurrent_statements_run_each_script_once():
    package("c", "", {"1": "create table runs (v int); insert into runs values (1);",
                      "1--2": "insert into runs values (2);",
                      "2--3": "insert into runs values (3);"})
    other = Session(db.database)
    for first, second in (("create extension c", "create extension if not exists c"),
                          ("alter extension c update to '2'",
                           "alter extension c update to '3'")):
        db("begin", first)
        later = waiting.blocked(other.link, second, db.link)
        db("commit")
        equal(later.end(), None)
    equal((db.installed(), db.column("select v from runs order by 1")),
          ({"c": "3"}, [1, 2, 3]))


# ---- privileges ----

@claim
def the_control_file_decides_the_role_of_a_script():
    for name, control in (("strict", ""), ("trusted", "trusted = true"),
                          ("open", "superuser = false")):
        package(name, control, {"1": f"create table {name}_t as select "
                                "current_user::text as u, '@extowner@' as o;",
                                "1--2": function(name + "_f")})
    db("set role alice")
    db.fails("42501", "create extension trusted", "Must have CREATE privilege")
    db.fails("42501", "create extension open", "schema public")
    db("reset role", f"grant create on database {db.database} to alice",
       "set role alice")
    db.fails("42501", "create extension strict", "Must be superuser")
    db("create extension trusted", "alter extension trusted update to '2'")
    equal(db.one("select current_user"), "alice")
    db.fails("42501", "table trusted_t")
    db("reset role", "grant create on schema public to bob", "set role bob",
       "create extension open")
    for sql in ("alter extension trusted update to '1'", "drop extension trusted",
                "alter extension trusted drop table trusted_t",
                "alter extension open add table trusted_t"):
        db.fails("42501", sql, "must be owner")
    db("reset role")
    equal(db("table trusted_t union table open_t order by 1"),
          [("bob", "bob"), ("postgres", "alice")])
    equal(db.column("select extowner::regrole::text from pg_extension where "
                    "extversion in ('1', '2') order by 1"),
          ["alice", "bob"])
    db("set role alice", "drop extension trusted", "reset role", "drop owned by bob")
    equal(db.installed(), {})


@claim
def a_script_adopts_no_object_of_another_role():
    db(f"grant create on database {db.database} to alice",
       "grant create on schema public to alice",
       "set role alice", function("f"), "create view v as select 1 as a",
       "create table t ()",
       "create sequence q", "create schema s", "create collation c (locale = 'C')")
    for sql in (function("f"), "create or replace view v as select 2 as a;",
                "create table if not exists t ();",
                "create table if not exists t as select 1;",
                "create sequence if not exists q;", "create schema if not exists s;",
                "create collation if not exists c (locale = 'C');"):
        package("t", "trusted = true", {"1": sql})
        db.fails("55000", "create extension t", 'is not a member of extension "t"')
    package("t", "trusted = true", {"1": """create table own (a int);
        create table if not exists own (); insert into own values (1);"""})
    db("create temp table own (a int)", "create extension t")
    equal(db("table pg_temp.own"), [])


# ---- gateways, dumps and backups ----

@claim
def only_create_and_update_need_the_files():
    kit()
    package("kit", "relocatable = true", {"1--2": ""})
    bare = Session(db.database, 1)
    bare.fails("0A000", "create extension kit", "extension_path")
    db("create extension kit")
    bare("create extension if not exists kit")
    check_kit(bare)
    equal(bare("select 1 from pg_available_extensions where name = 'kit'"), [])
    bare.fails("0A000", "alter extension kit update to '2'", "extension_path")
    bare("create schema s", "alter extension kit set schema s", "drop extension kit")
    db("create extension kit")


def used_kit():
    kit()
    package("on_kit", "requires = kit", {"1": ""})
    db("create extension on_kit cascade", "insert into config (m) values ('glad')",
       "insert into scratch values (1)", "revoke select on config from public",
       "grant select on scratch to bob",
       "create table mine as select 'glad'::mood as m")


def check_used_kit(session, scratch_rows):
    check_kit(session)
    equal(session("select id, m from config order by 1"), [(1, "sad"), (2, "glad")])
    equal(session("""select nextval('config_id_seq') > 2, (select count(*)
        from scratch), (table mine),
        has_table_privilege('bob', 'config', 'select'), has_table_privilege('bob',
        'scratch', 'select')"""),
          [(True, scratch_rows, "glad", False, True)])
    session.fails("2BP01", "drop extension kit",
                  "extension on_kit depends on extension kit")


def dump_and_load(source, *options):
    target = new_database()
    dump = subprocess.check_output(["pg_dump", *options, source.dsn()])
    load = (["pg_restore", "--exit-on-error",
             "-d"] if options else ["psql", "-Xq", "-vON_ERROR_STOP=1"])
    subprocess.run(load + [target.dsn()], input=dump, check=True,
                   stdout=subprocess.DEVNULL)
    return dump, target


@claim
def a_dump_has_the_extension_its_configuration_and_changed_privileges():
    used_kit()
    dump, loaded = dump_and_load(Session(db.database, 1))
    check(b"CREATE EXTENSION IF NOT EXISTS kit" in dump and b"FUNCTION" not in dump,
          dump)
    check_used_kit(loaded, 0)
    check_used_kit(dump_and_load(db, "-Fc")[1], 0)


@claim
def backups_and_templates_need_no_files():
    used_kit()
    backup = f"{scratch.name}/backup"
    db(f"backup to '{backup}'")
    after()
    check_used_kit(new_database("template " + db.database), 1)
    cluster.query(f"restore database {db.database} from '{backup}' as restored")
    restored = Session("restored")
    check_used_kit(restored, 1)
    restored("drop extension kit cascade")
    again = Session(db.database)
    again("drop extension kit cascade")
    check("type public.mood was a member" in again.notices(f"restore table "
                                                           f"config from '{backup}'"))
    equal((again.installed(), again.one("select count(*) from config")), ({}, 2))
    again("drop table config", "drop type mood")
    with new_server("--restore=" + backup) as port:
        session = Session(db.database, port - cluster.port)
        check_used_kit(session, 1)


@contextlib.contextmanager
def new_server(*options):
    home, port = tempfile.mkdtemp(dir=scratch.name), free_ports()
    server = Process(home + "/server.pid", [program("skaidb"), f"--dir={home}/data",
                                            f"--listen=127.0.0.1:{port}", "--threads=1",
                                            *options])

    def serves():
        with contextlib.suppress(psycopg2.OperationalError):
            return ask(port, "select 1")

    server.start()
    try:
        wait_for(serves, 120, "the server starts")
        yield port
    finally:
        waiting.close_all()
        server.terminate()


@claim
def files_and_members_need_the_feature_level():
    package("f", "", {"1": function("f")})
    with new_server("--feature-level=10") as port:
        old = Session("postgres", port - cluster.port)
        old("create extension citext", "create table t ()")
        old.fails("55000", "create extension f")
        old.fails("55000", "alter extension citext add table t")
        equal(old.installed(), {"citext": "1.6"})


# ---- Debian's packages ----

def need(name):
    if not (DEBIAN / f"{name}.control").exists():
        raise CannotRun(f"{DEBIAN} has no {name}; see contrib/packages.txt")


@claim
def pgtap_tests_a_schema():
    need("pgtap")
    db("create schema tap", "create extension pgtap schema tap",
       "set search_path = public, tap",
       "create table parent (id int primary key, name text not null default 'x' "
       "unique)",
       "create table child (id int references parent, n int check (n > 0))",
       """create function test_rows() returns setof text language plpgsql as $$ begin
          insert into parent values (1, 'a');
          return next results_eq('select name from parent', array['a']);
          return next throws_ok('insert into child values (2, 1)', '23503'); end $$""",
       "create function test_dies() returns setof text language plpgsql as $$ "
       "begin raise 'no'; end $$")
    tests = ["has_table('parent')", "col_is_pk('parent', 'id')",
             "col_default_is('parent', 'name', 'x')",
             "fk_ok('child', 'id', 'parent', 'id')", "col_has_check('child', 'n')",
             "tables_are('public', array['parent', 'child'])",
             "has_extension('tap', 'pgtap', 'in tap')",
             "extensions_are(array['pgtap', 'plpgsql'])",
             "set_eq('values (1), (2)', array[2, 1])",
             "table_privs_are('parent', 'bob', '{}')",
             "function_returns('test_rows', 'setof text')"]
    db("begin", "select no_plan()")
    for test in tests:
        result = db.one("select " + test)
        check(result.startswith("ok"), result)
    check("want: 2" in db.one("select is(1, 2)"))
    db("rollback")
    report = "\n".join(db.column("select runtests('public', '^test_')"))
    check("not ok 1 - public.test_dies" in report and
          "\nok 2 - public.test_rows" in report, report)
    equal(db("table parent"), [])
    db("alter extension pgtap set schema public", "drop schema tap",
       "drop extension pgtap")
    equal(db.one("select to_regproc('no_plan')"), None)


def partitions(session, table):
    return session.column(f"select partition_tablename from "
                          f"partman.show_partitions('{table}')")


@claim
def pg_partman_keeps_partitions_also_after_a_dump():
    need("pg_partman")
    db("create schema partman", "create extension pg_partman schema partman",
       "create table ids (id int not null, v text) partition by range (id)",
       "create table days (at timestamptz not null) partition by range (at)")
    if db.installed()["pg_partman"] < "5":
        create = """select partman.create_parent('public.%s', '%s', 'native', '%s',
            p_premake := 1)"""
        db(create % ("ids", "id", "10"), create % ("days", "at", "daily"))
    else:
        create = "select partman.create_parent('public.%s', '%s', '%s', p_premake := 1)"
        db(create % ("ids", "id", "10"), create % ("days", "at", "1 day"))
    equal((partitions(db, "public.ids"), len(partitions(db, "public.days"))),
          (["ids_p0", "ids_p10"], 3))
    db("insert into ids select generate_series(1, 25)",
       "call partman.partition_data_proc('public.ids', p_wait := 0)",
       """update partman.part_config set retention = '10', retention_keep_table = false
          where parent_table = 'public.ids'""")
    equal(db.one("select count(*) from ids_default"), 0)
    loaded = dump_and_load(db)[1]
    loaded("call partman.run_maintenance_proc()")
    equal(partitions(loaded, "public.ids"), ["ids_p10", "ids_p20", "ids_p30"])
    equal(loaded("select min(id), count(*) from ids"), [(10, 16)])


main(before, after)
