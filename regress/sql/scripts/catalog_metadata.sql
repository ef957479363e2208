-- The source of a setting follows SET, whatever the value.
create view origin as select source from pg_settings where name = 'enable_sort';
create function inside() returns text language sql set enable_sort = on as 'table origin';
select inside();
table origin;
set enable_sort = on;
select inside();
begin;
savepoint s;
reset enable_sort;
table origin;
rollback to s;
table origin;
set local enable_sort to default;
table origin;
commit;
table origin;
reset all;
begin;
set enable_sort = on;
rollback;
table origin;
begin isolation level read committed;
select name, source from pg_settings where name ~ '^transaction_[ird]' order by 1;
commit;
select source from pg_settings where name = 'transaction_isolation';
create schema parts create table part (a int);
select source from pg_settings where name = 'search_path';

-- Support functions of ranges.
select rngtypid::regtype, rngcanonical, rngsubdiff from pg_range order by rngtypid;
select int4range_subdiff(2147483647, -5), int8range_subdiff(1, 3), numrange_subdiff(1.5, 'infinity'),
    daterange_subdiff('2024-03-01', '2024-02-01'), daterange_subdiff('infinity', '2000-01-02'),
    tsrange_subdiff('2024-01-01 0:1:0.5', '2024-01-01'), tstzrange_subdiff('-infinity', '2024-01-01'),
    int4range_canonical('(1,3]'), int8range_canonical('empty'), daterange_canonical('(2024-01-01,)');
create function parts.gap(time, time) returns float8 language sql as 'select extract(epoch from $1 - $2)';
alter function parts.gap immutable;
create type hours as range (subtype = time, subtype_diff = parts.gap);
create type reals as range (subtype = float8, subtype_diff = float8mi);
alter function parts.gap rename to distance;
select rngsubdiff from pg_range where rngtypid in ('hours'::regtype, 'reals'::regtype) order by rngsubtype;
drop function parts.distance;

-- Unlogged sequences.
create view persistence as select relname, relpersistence from pg_class where relkind = 'S' order by 1;
create unlogged sequence loose;
create unlogged table scratch (a serial, b int generated always as identity);
alter table scratch add c serial;
create table lasting (like scratch including identity);
table persistence order by 1;
alter sequence loose set logged;
alter sequence lasting_b_seq set unlogged;
begin;
alter table scratch set logged;
insert into scratch default values returning *;
table persistence order by 1;
rollback;
table persistence order by 1;

-- The line width of a view's definition.
create view wide as select s.a, s.b as second, case when s.a > 1 then 2 end as third, s.c, 5 as fifth,
    (select max(x.a) from lasting x, lasting y) as most, q.b
    from scratch s, lasting l, (select a, b, c from scratch) q, lasting m join lasting n using (a), lasting z;
select w, pg_get_viewdef('wide'::regclass, w) from unnest(array[-1, 30, 200]) w order by w;
select md5(string_agg(pg_get_viewdef('wide'::regclass, w), '' order by w)) from generate_series(0, 130) w;

select obj_description('public'::regnamespace, 'pg_namespace');
select grantee, object_type, is_grantable from information_schema.usage_privileges where object_name = 'C';

-- The domains of information_schema.
select (-1)::information_schema.cardinal_number;
select 'yes'::information_schema.yes_or_no;
select array[1, -1]::information_schema.cardinal_number[];
select 0::information_schema.cardinal_number + 1, 'YES!'::information_schema.yes_or_no,
    '2024-01-01 0:0:0.126'::information_schema.time_stamp, pg_typeof(1::information_schema.cardinal_number);
create table answer (n information_schema.cardinal_number primary key, ok information_schema.yes_or_no,
    at information_schema.time_stamp);
insert into answer values (-1, 'NO');
insert into answer values (1, 'NO') returning at is not null;
update answer set ok = 'NAY' where n = 1;
update answer set n = n - 2;
select column_name, data_type, domain_schema, domain_name from information_schema.columns
    where table_name = 'answer' order by 1;
create view fewer as select (n - 2)::information_schema.cardinal_number as n from answer;
select pg_get_viewdef('fewer');
table fewer;
create domain digit as information_schema.cardinal_number check (value < 10);
select (-1)::digit;
create function less(x information_schema.cardinal_number) returns int language plpgsql
    as 'begin x := x - 1; return x; end';
select less(0);

select * from information_schema.domains order by domain_name;
select constraint_name, domain_name from information_schema.domain_constraints
    join information_schema.check_constraints using (constraint_name) where check_clause ~ 'VALUE' order by 1;

-- The value of an added column in older rows.
create type mood as enum ('calm');
create table grown (id int primary key, born int default 1);
insert into grown values (1);
alter table grown add n int2 default 7, add t varchar(5) default 'a b', add list int[] default '{1,2}',
    add m mood default 'calm', add p parts.part default row(3), add plain int, add gone int default 2;
alter table grown drop gone, alter n set default 8, alter t type text;
create view added as select attnum, atthasmissing, attmissingval::text from pg_attribute
    where attrelid = 'grown'::regclass and attnum > 0;
table added order by 1;
select attmissingval, to_json(attmissingval), to_jsonb(a) -> 'attmissingval' as field, row(attmissingval)
    from pg_attribute a where attrelid = 'grown'::regclass and attname in ('n', 't', 'm') order by attnum;
alter table grown alter born type text;
select count(*) from added where atthasmissing;
create table split (id int primary key) partition by list (id);
create table split_1 partition of split for values in (1);
alter table split add extra int default 4;
create table split_2 partition of split for values in (2);
create index on split_1 (extra);
select attrelid::regclass::text, attmissingval from pg_attribute where attname = 'extra' order by 1;

-- Sort operators of aggregates.
create aggregate top(int) (sfunc = int4larger, stype = int, sortop = >);
create aggregate bottom(int) (sfunc = int4smaller, stype = int, sortop = operator(pg_catalog.<));
create aggregate quoted_top(int) (sfunc = int4larger, stype = int, sortop = '>');
select aggfnoid::regprocedure::text, aggsortop::regoperator from pg_aggregate
    where aggfnoid::oid = any ('{top(int), bottom(int), quoted_top(int), min(text), max(anyarray), every(bool),
        sum(int)}'::regprocedure[]::oid[]) order by 1;
\! pg_dump --schema-only | grep SORTOP

-- PL/pgSQL's parameters take every spelling of a Boolean.
set plpgsql.check_asserts = false;
do $$ begin assert false; end $$;
reset plpgsql.check_asserts;
do $$ begin assert false; end $$;
set plpgsql.print_strict_params = yes;
do $$ declare k int := 5; begin select id into strict k from grown where id = k; end $$;

-- Other refused input.
select format_type('interval'::regtype, 5);
select format_type('interval[]'::regtype, 0);
select format_type('interval'::regtype, 2147418115);
set backslash_quote = off;
select 'é', E'it\'s';
select E'a\\', E'it''s', 'b\', $$E'\''$$ /* E'\'' */;
\set VERBOSITY sqlstate
do $$ begin perform E'\''; end $$;
create function quoted() returns text language sql as $$ select E'\'' $$;
reset backslash_quote;
select E'it\'s';
set client_encoding = sjis;
select E'it\'s';
