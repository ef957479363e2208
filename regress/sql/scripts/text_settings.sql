-- array_nulls applies to input, but not to the literals of existing definitions.
create table list (id int primary key, t text, a text[] default '{NULL}', b int[] default '{NULL}'::int[]);
create view absent as select '{NULL}'::text[] as a;
create function word() returns text[] language sql set array_nulls = off as $$select '{NULL}'::text[]$$;
select word(), '{a,NULL}'::text[];
set array_nulls = off;
select word(), '{a,NULL}'::text[];
select '{1,NULL}'::int[];
insert into list (id, t) values (1, '{null}');
select * from list, absent where (t::text[])[1] = 'null';
update list set a = t::text[] where id = 1;
select a from list;
reset array_nulls;

-- quote_all_identifiers applies to every name that is shown.
create type mood as enum ('calm');
create table item (id serial primary key, name text collate "C" check (length(name) > 1), m mood,
    c char(2) default 'x', at date, parent int references item);
create unique index item_name on item (quote_ident(name)) where m = 'calm';
create view named as select i.id, upper(name) as loud, count(*) over w, coalesce(at, current_date) as day
    from item i where c = 'x' window w as (order by id);
create function shout(t text, n int default 1) returns text return repeat(t, n);
insert into item (name) values ('ab');
set quote_all_identifiers = on;
select quote_ident('a'), format('%I', 'b'), 'item'::regclass, 'mood[]'::regtype, 'public'::regnamespace,
    'shout'::regproc::regprocedure, pg_get_serial_sequence('item', 'id');
select id from item where quote_ident(name) = '"ab"';
select format_type(t, -1) from unnest('{16,18,23,25,114,1009,1042,1043,1082,1186,1560,1700}'::oid[]) t order by t::int;
select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'item'::regclass order by conname;
select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'item'::regclass order by adnum;
select pg_get_indexdef('item_name'::regclass);
select pg_get_viewdef('named');
select pg_get_functiondef('shout'::regproc);
reset quote_all_identifiers;

-- format_type takes any OID and any modifier.
select t::regtype, format_type(t, null), format_type(t, -1), format_type(t, 0), format_type(t, 7)
from unnest('{0,1,23,25,71,143,603,1006,1014,1043,1561,1700,2276}'::oid[]) t order by t::int;

-- The elements of an array literal are read before the modifier applies.
select '{1,2:30}'::interval hour[], '{1:02.56}'::interval minute to second(1)[], '1'::interval hour;
