"""Keeps PostgreSQL in step where it has a bug, or chooses other names than skaidb.

Later statements use these objects, so it would not do to accept a single answer.
"""
import re

from servers import Answer

from .database import Session
from .kinds import failure

BLOCK = """do $$ declare c record; begin %s;
    exception when unique_violation or duplicate_object or serialization_failure
        or lock_not_available or object_in_use then
    end $$"""

# A pattern for a statement that has succeeded, and what PostgreSQL runs after it.
# {first} is an OID below those of the script's objects.
ADJUSTMENTS = [
    # PostgreSQL names the copy of an index, for LIKE or a partition, after the names
    # that its columns first had. skaidb uses the present ones (indexes.md).
    (r'rename column "?(.*?)"? to "?(.*?)"?$',
     """update pg_attribute a set attname = '{1}' || substr(attname, length('{0}') + 1)
        from pg_index
        where indexrelid = attrelid and indexrelid > {first} and attname ~ '^{0}1?$'
          and exists (select from pg_attribute t where t.attrelid = indrelid
            and t.attname = '{1}' and (t.attnum = indkey[a.attnum - 1]
              or indkey[a.attnum - 1] = 0
                and indexprs ~ (':varattno ' || t.attnum)))"""),
    # A bug: a type that loses a field changes its order, but its indexes stay.
    (r" drop (?:attribute|column) ",
     """for c in select distinct indexrelid::regclass as name from pg_index
          join pg_attribute on attrelid = indexrelid join pg_class r on r.oid = attrelid
          join pg_type t on t.oid = atttypid
          where indexrelid > {first} and atttypid > {first} and relkind = 'i'
            and typcategory in ('C', 'A') and indisvalid
        loop
          begin execute 'reindex index ' || c.name;
          exception when others then -- as for a key without an order
          end;
        end loop"""),
    # The name that PostgreSQL chooses for a check is unique in the schema. That of
    # skaidb is unique in the table or domain (tables.md).
    (r"^(?!create policy).*(?<!k\d) check \(",
     r"""for c in select *, rtrim(conname, '0123456789') as stem from pg_constraint
           where oid > {first} and conname ~ '_check\d+$' and conislocal and xmin =
             (select xmin from pg_constraint order by oid desc limit 1) order by oid
         loop
           c.stem := (select name from generate_series(0, 99) n,
                        concat(c.stem, nullif(n, 0)) name
                      where name not in (select conname from pg_constraint
                        where conrelid = c.conrelid and contypid = c.contypid
                          and oid <> c.oid) order by n limit 1);
           continue when c.stem = c.conname;
           execute format('alter %s rename constraint %I to %I',
             case c.contypid when 0 then 'table ' || c.conrelid::regclass
                  else 'domain ' || c.contypid::regtype end, c.conname, c.stem);
         end loop"""),
    # A bug: if a parent loses a check with its column, and a child keeps both, the
    # child's check still counts as inherited. pg_dump then omits it.
    (r" drop column ",
     """for c in select k.oid, coninhcount, (select count(*) from pg_inherits
            join pg_constraint p on p.conrelid = inhparent and p.conname = k.conname
            where inhrelid = k.conrelid) as n
          from pg_constraint k where oid > {first} and contype = 'c' and coninhcount > 0
        loop
          update pg_constraint set coninhcount = c.n, conislocal = conislocal or c.n = 0
          where oid = c.oid and c.n < c.coninhcount;
        end loop"""),
    # The same bug, for a generated column that a parent loses by CASCADE.
    (r" drop column .* cascade",
     """for c in select attrelid, attnum, attinhcount, (select count(*) from pg_inherits
            join pg_attribute p on p.attrelid = inhparent and p.attname = a.attname
            where inhrelid = a.attrelid) as n
          from pg_attribute a
          where attrelid > {first} and attgenerated <> '' and attinhcount > 0
        loop
          update pg_attribute set attinhcount = c.n, attislocal = attislocal or c.n = 0
          where attrelid = c.attrelid and attnum = c.attnum and c.n < c.attinhcount;
        end loop"""),
]

SEMI_JOIN = re.compile(r'^(select .* where )((\w+|"[^"]*") in \(select [^()]*\))$')
WHOLE_COPY = re.compile(r"copy (\S+) to stdout")
STORED_COLUMNS = """select
    coalesce('(' || string_agg(quote_ident(attname), ', ' order by attnum) || ')', '')
    from pg_attribute where attrelid = to_regclass('%s') and attnum > 0
    and not attisdropped and attgenerated = '' and row_security_active(attrelid)"""

RETYPED = re.compile(r"alter (?:table|type) (\S+) .*"
                     r"(alter .* type |add column .* (default |(\w+\.)?y\d))")
STORES_ROW = re.compile(r"""(create|alter) .*('|")\(""")
# The types that contain the row type, and then a constant of one of them.
HAS_CONSTANT = """with recursive users (class, id) as (
      select 'pg_class'::regclass::oid, to_regclass('%s')::oid
      union select classid, objid from pg_depend, users
      where refclassid = class and refobjid = id
        and classid in ('pg_class'::regclass, 'pg_type'::regclass)),
    trees (tree) as (select adbin::text from pg_attrdef
      union all select conbin::text from pg_constraint where oid > {first}
      union all select ev_action::text from pg_rewrite where oid > {first}
      union all select concat(polqual, polwithcheck) from pg_policy
      union all select tgqual::text from pg_trigger
      union all select typdefaultbin::text from pg_type where oid > {first}
      union all select concat(indexprs, indpred) from pg_index
      union all select concat(prosqlbody, proargdefaults) from pg_proc
        where oid > {first})
    select exists (select from users, trees where class = 'pg_type'::regclass
                   and strpos(tree, ':consttype ' || id || ' ') > 0)"""
LACKS_CHECK = """select exists (select from pg_inherits
    join pg_constraint p on conrelid = inhparent and contype = 'c' and not connoinherit
    where not exists (select from pg_constraint
                      where conrelid = inhrelid and conname = p.conname))"""
LACKS_FOREIGN_KEY = """select exists (select from pg_inherits
    join pg_partitioned_table on partrelid = inhparent
    join pg_constraint p on conrelid = inhparent and confrelid = to_regclass('%s')
    where not exists (select from pg_constraint
                      where conrelid = inhrelid and conparentid = p.oid))"""
SURPLUS_COLUMN = """select exists (select from pg_inherits
    join pg_partitioned_table on partrelid = inhparent
    join pg_attribute c on attrelid = inhrelid and attgenerated <> ''
    where not exists (select from pg_attribute
                      where attrelid = inhparent and attname = c.attname))"""
MISCOLLATED_CASCADE = """select exists (select from pg_constraint
    cross join unnest(conkey, confkey) k (own, ref)
    join pg_attribute c on (c.attrelid, c.attnum) = (conrelid, own)
    join pg_attribute p on (p.attrelid, p.attnum) = (confrelid, ref)
    join pg_collation l on l.oid = p.attcollation
    where confupdtype = 'c' and not collisdeterministic and c.attcollation <> l.oid)"""

BUILDS_INDEX = re.compile(r"create (?:unique )?index (?:\w+ )?on (\w+) "
                          r"|alter table (\w+) add exclude ")
# The copy hides the table. It has the rows of partitions, but not those of children.
LIVE_COPY = """create temporary table {0} as select * from {0}
    where tableoid = '{0}'::regclass or pg_partition_root(tableoid) is not null"""
FOREIGN_KEY_QUERY = re.compile(r'SQL statement "(SELECT 1|DELETE|UPDATE) .* OPERATOR\(')


def builds_on_live_rows(session: Session, sql: str) -> bool:
    """Whether the statement creates an index, and can do so on a copy of its table."""
    found = BUILDS_INDEX.match(sql)
    if not found:
        return False
    in_block = session.state != "I"
    session.must("savepoint live" if in_block else "begin")
    got = session.run(f"{LIVE_COPY.format(found[1] or found[2])}; {sql}")
    session.must("rollback to live; release live" if in_block else "rollback")
    return not got.error


def with_cause(session: Session, sql: str, got: Answer) -> Answer:
    """Adds a cause that the message of an error does not show, so that accepted.py
    need not accept the same error from other causes. The statement has been undone."""
    code = failure(got)
    if code == "42501" and FOREIGN_KEY_QUERY.match(session.context):
        cause = "in a foreign key's query"
    elif re.match("22|23502|23514", code) and builds_on_live_rows(session, sql):
        cause = "only for dead rows"
    else:
        return got
    return got._replace(error=(code, f"{got.error[1]}: {cause}", *got.error[2:]))


def is_corrupted(session, sql, steps, first_oid):
    """Six bugs: after a field gets another type, PostgreSQL reads the old bytes of
    stored row constants as that type. And they show the default of a new column, but
    only until the table is rewritten, as by VACUUM FULL. SET EXPRESSION on a child
    drops the inherited checks on that column. CASCADE takes a generated column from a
    parent, but not from a partition that has another expression. DETACH drops the
    foreign keys to the detached table that another table's partitions inherit. ON
    UPDATE CASCADE ignores a parent's nondeterministic collation, and leaves orphans."""
    if (re.search(" on update cascade|^alter table .* type ", sql)
            and session.value(MISCOLLATED_CASCADE) == "t"):
        return True
    if detached := re.search(r" detach partition (\S+)", sql):
        return session.value(LACKS_FOREIGN_KEY % detached[1]) == "t"
    if (sql.endswith(" cascade") and any(" set expression " in s for s in steps)
            and session.value(SURPLUS_COLUMN) == "t"):
        return True
    if " set expression " in sql:
        return session.value(LACKS_CHECK) == "t"
    found = RETYPED.match(sql)
    return (found and any(STORES_ROW.match(step) for step in steps)
            and session.value(HAS_CONSTANT.format(first=first_oid) % found[1]) == "t")


def adjust(session, sql, first_oid):
    for pattern, body in ADJUSTMENTS if sql.startswith(("create", "alter")) else ():
        if found := re.search(pattern, sql):
            session.must(BLOCK % body.format(*found.groups(), first=first_oid))


def as_documented(session, sql):
    """PostgreSQL's manual says that COPY omits generated columns, and COPY FROM relies
    on that. Under row security, a bug makes COPY TO include them.

    Another bug: a join for IN removes the subquery's duplicates by their own collation,
    and so repeats a row whose collation is looser. IS TRUE prevents the join.

    A prepared query sees a new relation earlier in the search path only once something
    has invalidated its plan. In skaidb it does so at once."""
    if sql.startswith("execute"):
        session.must("discard plans")
    found = WHOLE_COPY.match(sql)
    if not found:
        return SEMI_JOIN.sub(r"\1(\2) is true", sql)
    return sql.replace(" to ", f" {session.value(STORED_COLUMNS % found[1])} to ")
