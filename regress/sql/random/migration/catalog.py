"""The objects that a session sees, read from PostgreSQL's catalogs.

The generators keep no model of their own, so they need no rules for CASCADE or
ROLLBACK. The query locks no user table. Its order does not depend on OIDs.
"""
import json
from collections import namedtuple

Column = namedtuple("Column", "name type required generated")
Relation = namedtuple("Relation", "name kind columns parent strategy key")
Type = namedtuple("Type", "name kind base labels")
Function = namedtuple("Function", "name arguments result kind")
# An index, constraint, policy or the like. `owner` is its table or domain.
Part = namedtuple("Part", "kind name owner columns")

# The argument is an OID below those of the script's objects. At REPEATABLE READ, a
# session sees two versions of a catalog row that it has changed after another session.
FUNCTION = """create function public.objects(oid) returns json language plpgsql
set enable_seqscan = off set enable_bitmapscan = off
set plan_cache_mode = force_generic_plan as $$ begin return json_build_array(
array(select json_build_array(c.oid::regclass, relkind,
  array(select json_build_array(quote_ident(attname), atttypid::regtype, attnotnull,
                                attgenerated <> '' or attidentity = 'a')
        from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped
        order by attnum),
  (select min(inhparent::regclass::text) from pg_inherits where inhrelid = c.oid),
  (select partstrat from pg_partitioned_table where partrelid = c.oid limit 1),
  (select atttypid::regtype from pg_partitioned_table, pg_attribute
   where partrelid = c.oid and attrelid = c.oid and attnum = partattrs[0] limit 1))
  from pg_class c where oid > $1 and relkind in ('r', 'p', 'v', 'm', 'c', 'S')),
array(select json_build_array(t.oid::regtype, typtype, typbasetype::regtype,
  array(select enumlabel from pg_enum where enumtypid = t.oid order by enumsortorder))
  from pg_type t where oid > $1 and typtype in ('d', 'e', 'r')),
array(select json_build_array(proname, oidvectortypes(proargtypes),
                              prorettype::regtype, prokind)
  from pg_proc where oid > $1 and proname ~ '^f'),
array(select json_build_array('index', indexrelid::regclass, indrelid::regclass,
  array(select quote_ident(attname) from pg_attribute where indisunique
        and attrelid = indrelid and attnum = any (indkey) order by attnum))
  from pg_index where indexrelid > $1
    and (select relkind from pg_class where oid = indrelid limit 1) <> 't'
  union all select json_build_array(
    case contypid when 0 then 'constraint' else 'rule' end, quote_ident(conname),
    case contypid when 0 then conrelid::regclass::text else contypid::regtype::text end,
    null) from pg_constraint where oid > $1 and contype not in ('t', 'n')
    and conparentid = 0
  union all select json_build_array('policy', polname, polrelid::regclass, null)
    from pg_policy
  union all select json_build_array('trigger', tgname, tgrelid::regclass, null)
    from pg_trigger where oid > $1 and not tgisinternal
  union all select json_build_array('operator', oprname, oprleft::regtype, null)
    from pg_operator where oid > $1
  union all select json_build_array('collation', collname, '', null)
    from pg_collation where oid > $1)); end $$"""


class Catalog:
    def __init__(self, text):
        relations, types, functions, parts = (sorted(objects, key=str)
                                              for objects in json.loads(text))
        self.relations = {
            name: Relation(name, kind, [Column(*c) for c in columns], *rest)
            for name, kind, columns, *rest in relations}
        self.types = {t[0]: Type(*t) for t in types}
        self.functions = [Function(name, arguments.split(", ") if arguments else [], *f)
                          for name, arguments, *f in functions]
        self.parts = [Part(*p) for p in parts]

    def of_kind(self, kinds):
        """The relations whose relkind is one of these letters."""
        return [t for t in self.relations.values() if t.kind in kinds]

    def base(self, name):
        """The type under any domains."""
        while name in self.types and self.types[name].kind == "d":
            name = self.types[name].base
        return name
