"""Gives PostgreSQL the names that skaidb has chosen for copies and constraints.

The manual says where these differ (indexes.md, foreign-keys.md, tables.md). Later
statements use the names, so it would not do to accept a single answer. Only names
change: a missing object or another definition still shows in catalogs and dumps.
"""
import re
from difflib import SequenceMatcher

from .kinds import Difference

WHOLE_ROW_CHECK = r"alter table (\w+\.)?(?P<t>\w+) .* check \(.*\b(?P=t)\b"
CHOOSES = re.compile(r"create .*(index |\(like |partition of)|alter table .*"
                     r"(tach partition| type |set expression|add unique| key )|"
                     + WHOLE_ROW_CHECK)
# Each query gives a name and a definition.
INDEXES = """select quote_ident(relname), pg_get_indexdef(indexrelid)
    from pg_index join pg_class c on c.oid = indexrelid
    where indrelid = '{0}'::regclass"""
CONSTRAINTS = """select quote_ident(conname), pg_get_constraintdef(oid)
    from pg_constraint where conrelid = '{0}'::regclass and contype in ('f', 'c')
    and coninhcount = 0"""
OTHER_KEY = """select exists (select from pg_inherits
    join pg_index p on p.indexrelid = inhparent
    join pg_index c on c.indexrelid = inhrelid
    where (p.indisprimary, p.indimmediate) <> (c.indisprimary, c.indimmediate))"""
RENAME_INDEX = """do $$ begin execute format('alter index %s.{1} rename to {2}',
      (select relnamespace::regnamespace from pg_class where oid = '{0}'::regclass));
    exception when duplicate_table then end $$"""
# An internal copy for a referenced partition may have the name.
RENAME_CONSTRAINT = """update pg_constraint set conname = 'copy_' || oid
    where conrelid = '{0}'::regclass and quote_ident(conname) = '{2}'
      and conparentid in (select oid from pg_constraint
                          where conrelid = '{0}'::regclass);
    do $$ begin alter table {0} rename constraint {1} to {2};
    exception when duplicate_object then end $$"""


def align_table(postgres, skaidb, table, query, rename):
    theirs, ours = ({name.decode(): text.decode().split(" USING ")[-1]
                     for name, text in session.must(query.format(table)).rows if text}
                    for session in (postgres, skaidb))
    spare = [name for name in ours if name not in theirs]
    for name in theirs if len(theirs) == len(ours) else ():
        if name not in ours:
            to = max(spare, key=lambda other: SequenceMatcher(
                None, theirs[name], ours[other]).ratio())
            spare.remove(to)
            postgres.must(rename.format(table, name, to))
            yield Difference("chosen name", table, name, to)


def align(postgres, skaidb, sql, before, after):
    """Yields a difference for each rename. The catalogs are those around `sql`."""
    old = {part[:3] for part in before.parts}
    tables = {(part.kind == "index", part.owner) for part in after.parts
              if part[:3] not in old
              and (re.search(r'_fkey\d+"?$', part.name)
                   or re.match(WHOLE_ROW_CHECK, sql) or part.kind == "index"
                   and ("(like " in sql or after.relations[part.owner].parent))}
    for is_index, table in sorted(tables):
        yield from align_table(postgres, skaidb, table, *(
            (INDEXES, RENAME_INDEX) if is_index else (CONSTRAINTS, RENAME_CONSTRAINT)))


def adopts_other_key(postgres, catalog):
    """Whether PostgreSQL has attached a key of another kind, instead of a copy."""
    return catalog.of_kind("p") and postgres.value(OTHER_KEY) == "t"
