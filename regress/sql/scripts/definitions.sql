-- Defaults, checks, indexes and constraints as pg_get_* prints them.
\pset format unaligned
create type mood as enum ('sad', 'ok');
create type pair as (x int, y text);
create domain positive as int default 1 check (value > 0);
create domain code as varchar(5) not null check (value ~ '^[a-z]+$' and length(value) > 1);
create table d (
  id serial primary key, a varchar(9) default 'x', b text default 'it''s', c int default -1,
  e bigint default 5000000000, f numeric(6,2) default 1.50, g numeric default 0, h float8 default 1e3,
  i boolean default 't', j timestamptz default now(), k timestamp default current_timestamp(3),
  l date default '2020-1-2', m mood default 'ok'::mood, n int[] default '{ 1, 2 }', o text[] default array[]::text[],
  p jsonb default '{"b":1, "a":2}', q uuid default gen_random_uuid(), r interval default '90 min',
  s char(2) default 'ab', t positive default 3, u pair default row(1, 'a'), v int default null,
  w varchar(3) default null, x bit(2) default b'01', y bytea default 'ab', z int default 1 + 2 * 3,
  aa timestamp default (now() at time zone 'utc'), ab smallint default '7', ac varchar(4)[] default array['a']::varchar[],
  ad bigint generated always as (c * 2) stored, ae text generated always as (upper(a) || b) stored,
  af numeric default -2.5, ai interval year default '2', ag text default 'a'::varchar(3), ah real default 0.5::real);
prepare defaults as select attname, pg_get_expr(adbin, adrelid), pg_get_expr(adbin, adrelid, true)
  from pg_attrdef join pg_attribute on attrelid = adrelid and attnum = adnum
  where adrelid = $1::text::regclass order by adnum;
execute defaults('d');

create table parent (a int, b text, primary key (a, b), constraint swapped unique (b, a) deferrable initially deferred);
create table c (
  id int check (id > 0), name varchar(20), n numeric, m mood, pos positive, tags text[], "Odd" boolean, b text,
  constraint c01 check (name in ('a', 'b') or name is null),
  constraint c02 check (n between 0 and 9.5 and id not in (1, 2)),
  constraint c03 check (char_length(trim(name)) <> 0 and name not like 'x%'),
  constraint c04 check (case when "Odd" then m = 'ok' else pos > 1 end),
  constraint c05 check ((id + 1) * 2 - (id - 1) / 3 > -id),
  constraint c06 check (not (tags[1] is distinct from 'a' or tags @> array['b'])),
  constraint c07 check (coalesce(n, 0)::int % 2 = 0 and "Odd" is not false),
  constraint c08 check ((id is null) = (name is null)),
  constraint f1 foreign key (id, b) references parent match full on update cascade on delete set null (b) deferrable,
  constraint u1 unique nulls not distinct (name) include (n));
alter table c add constraint c09 check (id < 100) not valid;
create index i1 on c (lower(name), id desc, n nulls first, (id + 1), (name::text)) where m = 'sad' and "Odd";
create unique index i2 on c (b collate "C" text_pattern_ops, coalesce(n, 0)) include (id) with (fillfactor = 70);
create index i4 on c (id) where m <> 'ok'::mood;
create index i3 on c using hash (b);
prepare constraints as select conname, pg_get_constraintdef(oid), pg_get_constraintdef(oid, true)
  from pg_constraint where connamespace <> 11 and connamespace::regnamespace::text <> 'information_schema' order by 1;
prepare indexes as select pg_get_indexdef(indexrelid), pg_get_indexdef(indexrelid, 0, true),
    pg_get_indexdef(indexrelid, 1, false), pg_get_indexdef(indexrelid, 3, true), pg_get_indexdef(indexrelid, 9, true),
    pg_get_expr(indexprs, indrelid), pg_get_expr(indpred, indrelid)
  from pg_index where indrelid >= 16384 and indrelid::regclass::text !~ '^pg_' order by 1;
execute constraints;
execute indexes;
select typname, pg_get_expr(typdefaultbin, 0) from pg_type where typname in ('positive', 'code') order by 1;

-- Current names, qualified as the search path needs.
alter table c rename name to "Name";
alter table parent rename to elder;
alter table d rename c to doubled;
alter sequence d_id_seq rename to counter;
alter type mood rename value 'ok' to 'fine';
alter type mood rename value 'sad' to 'low';
alter type mood rename to feeling;
set search_path = '';
execute defaults('public.d');
execute constraints;
execute indexes;
reset search_path;

select pg_get_indexdef(0), pg_get_constraintdef(0), pg_get_viewdef(0), pg_get_viewdef('c'::regclass),
  pg_get_indexdef('c'::regclass), pg_get_ruledef(0), pg_get_triggerdef(0), pg_get_partkeydef('c'::regclass);
deallocate all;
drop table c, d, elder;
drop type feeling, pair;
drop domain positive, code;
