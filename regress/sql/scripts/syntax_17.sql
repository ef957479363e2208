-- skaidb and PostgreSQL 17: COPY's newer options, and small additions to the grammar
create domain positive as int not null check (value > 0);
create table t (id int primary key, n positive default 7, name varchar(3) default 'x', bare text);
copy t (id, n, name) from stdin (on_error ignore, log_verbosity verbose);
1	1	a
two	2	b
3	-3	c
4	\N	d
5	5	long
6	6	\N
\.
copy t (id, n) from stdin (on_error ignore);
7	x
8	8	extra
\.
copy t (id, n, name) from stdin (format csv, default 'D', on_error stop);
10,D,D
11,2,"D"
\.
copy t (id, n, name) from stdin (default '\D');
12	\D	\\D
\.
copy t (id, bare) from stdin (default 'D');
13	D
\.
copy t (id, name, bare) from stdin (format csv, force_null *);
14,"",""
\.
select *, name is null from t order by id;
copy t to stdout (on_error ignore);
copy t to stdout (default 'D');
copy t to stdout (log_verbosity loud);
copy t to stdout (format binary, default 'D');
select 0x1F, 0o17, 0b101, 1_000_000, 1_0.2_5, -0x8000_0000, 0xFFFF_FFFF_FF;
select * from (select 1 as a), (values (2)), lateral (select a + column1 as b);
create view nameless as select a, b from (select 1 as a), (select 2 as b);
table nameless;
select system_user;
create table g (a int primary key, b int generated always as (a * 2) stored unique check (b < 50),
	c text storage external);
insert into g values (1), (2);
alter table g alter b set expression as (a * 10);
\set VERBOSITY sqlstate
alter table g alter b set expression as (a * 100);
alter table g alter b set expression as (0);
alter table g alter a set expression as (0);
\set VERBOSITY default
insert into g values (3);
select * from g where b >= 20 order by b;
alter table g add d text storage main;
select attname, attstorage from pg_attribute where attrelid = 'g'::regclass and attnum > 2 order by 1;
alter table g alter c set storage default, alter c set statistics default;
select attstorage from pg_attribute where attrelid = 'g'::regclass and attname = 'c';
create statistics on a, b from g;
create statistics on a, b from g;
select stxname from pg_statistic_ext order by 1;
create domain word as text;
alter domain word add not null;
select null::word;
create operator === (leftarg = int, rightarg = int, function = int4eq);
alter operator === (int, int) set (negator = !==);
create operator !== (leftarg = int, rightarg = int, function = int4ne);
alter operator === (int, int) set (commutator = ===, hashes, negator = !==);
alter operator === (int, int) set (hashes = false);
alter operator === (int, int) set (negator = <>);
select oprcom = oid, oprnegate::regoper, oprcanhash from pg_operator where oprname = '===';
vacuum (skip_database_stats, process_main, buffer_usage_limit '1MB') g;
-- PL/pgSQL: arrays of copied types, and the routine's own OID
create table shelf (label varchar(3), width positive, tags text[]);
create function inventory(sample anyelement) returns text language plpgsql as $$
declare
    labels shelf.label%type[] := array['ab   '];
    widths shelf.width%type array;
    tags shelf.tags%type[2][];
    shelves shelf%rowtype array[4] := array[row('x', 2, null)];
    samples sample%type[] := array[sample];
    own regprocedure;
begin
    get diagnostics own = pg_routine_oid;
    return concat_ws(' ', own, labels, pg_typeof(widths), pg_typeof(tags), shelves[1].width, pg_typeof(samples));
end $$;
select inventory(1.5), inventory(true);
do $$ declare o oid; begin get diagnostics o = pg_routine_oid; raise notice '%', o; end $$;
\set VERBOSITY sqlstate
do $$ declare widths shelf.width%type[] := array[-1]; begin end $$;
do $$ declare r record; rs r%type[]; begin end $$;
do $$ declare o oid; begin null; exception when others then get stacked diagnostics o = pg_routine_oid; end $$;
