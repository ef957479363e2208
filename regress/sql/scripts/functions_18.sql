-- skaidb and PostgreSQL 18: the functions and options of version 18
\set VERBOSITY sqlstate
\pset format unaligned
\pset tuples_only
select current_database() as db \gset
alter database :db set skaidb.postgres_version = 18;
\connect :db
select current_setting('server_version_num')::int / 10000;
select array_sort(array[2, null, 1]), array_sort(array[2, null, 1], true), array_sort(array[2, null, 1], false, true),
  array_sort(array[[2, 1], [1, null], [1, 9]]), array_sort('{}'::int[]), array_reverse('[2:4]={a,b,c}'::text[]);
select array_sort(array['b', 'A', 'a', 'B'] collate "C"), array_sort(array['b', 'A', 'a', 'B'] collate "und-x-icu");
select casefold('Maß' collate pg_unicode_fast), casefold('Maß' collate pg_c_utf8), casefold('ÄB' collate "C"),
  upper('maß' collate pg_unicode_fast), 'Z' < 'a' collate pg_unicode_fast;
select crc32('123456789'), crc32c('123456789'), crc32(''), reverse('\x0a0b0c'::bytea);
select 513::int2::bytea, (-1)::bytea, 1::int8::bytea, '\x80'::bytea::int2, '\x8000'::bytea::int2, ''::bytea::int;
select '\x010203'::bytea::int2;
select min(b), max(b), min((n, b)), max((n, b)) from (values (1, '\x02'::bytea), (2, '\x0103'), (null, null)) v (n, b);
select gamma(6), round(gamma(0.5)::numeric, 8), round(lgamma(20)::numeric, 8), gamma('infinity');
select gamma(-2);
select to_number('MMXXVII', 'RN'), to_number('xiv', 'rn'), extract(week from interval '-15 days');
select extract(quarter from i), date_part('qtr', i), extract(month from i) from unnest('{-1 mon,-4 mon,-12 mon,5 mon}'::interval[]) i;
select to_number('IIII', 'RN');
select 'null'::jsonb::int, 'null'::jsonb::bool, '2'::jsonb::numeric, jsonb_strip_nulls('[null, {"a": null}]', true),
  json_strip_nulls('[1, null]', strip_in_arrays => false);
select regexp_replace(string => 'a.b.', pattern => '\.', replacement => '', flags => 'g'),
  regexp_substr(string => 'a1b22', pattern => '\d+', start => 1, "N" => 2);
create collation loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
select s like 'creme%', s like '%BRUL_E', s not like 'creme', strpos(s, 'BRU'), replace(s, 'E', '3'), split_part(s, 'R', 2),
  split_part(s, 'R', -1)
from (values ('Crème brûlée' collate loose)) v (s);
do $$
declare c cursor (a int, b int) for select a - b; n int;
begin open c (b => 1, a => 3); fetch c into n; assert n = 2; end $$;
-- COPY stops at the limit of bad rows.
create table t (a int, b text);
copy t from stdin (on_error ignore, reject_limit 1, log_verbosity silent);
1	kept
x	skipped
\.
copy t from stdin (on_error ignore, reject_limit 1, log_verbosity silent);
x	skipped
y	too many
\.
table t;
-- Statistics are imported and cleared.
select pg_restore_relation_stats('schemaname', 'public', 'relname', 't', 'reltuples', 400::real);
select pg_restore_attribute_stats('schemaname', 'public', 'relname', 't', 'attname', c, 'inherited', false,
  'null_frac', 0.5::real, 'n_distinct', 2::real, 'most_common_vals', '{3,4}'::text, 'most_common_freqs', '{0.25,0.25}'::real[])
from unnest(array['a', 'b']) c;
select pg_restore_attribute_stats('schemaname', 'public', 'relname', 't', 'attname', 'a', 'inherited', false, 'nonsense', 1);
select pg_restore_relation_stats('schemaname', 'public', 'relname', 'absent');
select pg_restore_attribute_stats('schemaname', 'public', 'relname', 't', 'attname', 'b', 'inherited', false,
  'histogram_bounds', '{a,b,c}'::text);
select null_frac, histogram_bounds from pg_stats where tablename = 't' and attname = 'b';
select pg_clear_attribute_stats('public', 't', 'b', false);
alter table t add primary key (b);
select attname, null_frac, n_distinct, most_common_vals from pg_stats where tablename = 't';
vacuum (analyze) only t;
create sequence s;
select nextval('s');
select * from pg_get_sequence_data('s');
alter default privileges grant select on large objects to public;
select lo_create(7000);
select has_largeobject_privilege('public', 7000, 'select'), has_largeobject_privilege('public', 7000, 'update'),
  has_largeobject_privilege(7001, 'select'), pg_get_acl('pg_class'::regclass, 't'::regclass, 0);
-- A deferred trigger runs as the role that caused it.
create role functions_18_writer;
create table seen (role text);
grant insert on t, seen to functions_18_writer;
create function note() returns trigger language plpgsql as $$ begin insert into seen values (current_user); return null; end $$;
create constraint trigger notes after insert on t initially deferred for each row execute function note();
begin;
set role functions_18_writer;
insert into t values (2, 'new');
reset role;
commit;
table seen;
set role functions_18_writer;
select pg_clear_relation_stats('public', 't');
reset role;
drop owned by functions_18_writer;
drop role functions_18_writer;
create table line (s text);
\copy line from program 'printf "a\\n\\\\.\\nb\\n"' csv
select count(*) from line;
-- pg_unicode_fast has its own words and classes of characters.
select initcap(s collate pg_unicode_fast)
from unnest(array['ǆa ßx don''t a_b 1a a.b ﬁx ٣a İİ a²b éA', 'ΑΣ ΑΣ. ΑΣ''Α ΑΣΑ Σ 1Σ', '']) s;
select class, string_agg(to_hex(ascii(c)), ' ' order by n)
from unnest(array['alnum', 'alpha', 'digit', 'graph', 'lower', 'print', 'punct', 'space', 'upper', 'word']) class,
     string_to_table(U&'a$_\0663\2167\00AA\24B6\00A0\0345\00B2\0085\200B\00BF\E000\0378\001C', null) with ordinality t (c, n)
where c ~ ('[[:' || class || ':]]') collate pg_unicode_fast group by 1 order by 1;
create table word (s text collate pg_unicode_fast);
create index on word (regexp_replace(s, '\w', 'x'), initcap(s));
insert into word values (U&'\2167 don''t');
select initcap(s), regexp_split_to_array(s, '\W'), s similar to '[[:upper:]]%' from word where regexp_replace(s, '\w', 'x') = 'x don''t';
-- The functions of a materialized view do not see the session's search path.
create function path() returns text language plpgsql as $$ begin return current_setting('search_path'); end $$;
create function lines() returns bigint language sql stable as 'select count(*) from line';
create function inlined() returns text language sql as 'select path()';
create materialized view paths as select path(), 'line'::regclass::text;
table paths;
begin;
set local search_path = public;
refresh materialized view paths;
show search_path;
commit;
table paths;
show search_path;
create materialized view counted as select lines();
create materialized view counted as select inlined();
create materialized view counted as select lines() with no data;
refresh materialized view counted;
alter function lines set search_path = public;
refresh materialized view counted;
table counted;
-- ANALYZE reaches inheritance children, and a partitioned table is logged.
create table elder (a int) with (autovacuum_enabled = off);
create table younger () inherits (elder) with (autovacuum_enabled = off);
create table youngest () inherits (younger) with (autovacuum_enabled = off);
insert into younger values (1);
insert into youngest values (1);
analyze only elder;
select tablename from pg_stats where tablename like 'young%' and not inherited order by 1;
analyze elder (a);
select tablename from pg_stats where tablename like 'young%' and not inherited order by 1;
create unlogged table sliced (a int) partition by list (a);
create table sliced (a int) partition by list (a);
alter table sliced set unlogged;
alter table sliced set logged;
