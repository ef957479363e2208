-- skaidb: behaviour of PostgreSQL 17 that differs from that of 15
\set VERBOSITY terse
select current_database() as db \gset
create database additions template template0 locale 'C.UTF-8';
alter database additions set skaidb.postgres_version = 17;
\c additions
-- A DEFAULT of SQL/JSON is computed only when it is needed.
create sequence s;
create table doc (id int primary key, j jsonb);
insert into doc values (1, '{"a": 10}'), (2, '{}'), (3, '{"a": 30}'), (4, '{"a": "x"}');
select json_value(j, '$.a' returning int default nextval('s') on empty default -nextval('s') on error)
  from (select j from doc order by id) d;
select * from json_table('[{}, {"a": 0}, {}]', '$[*]' columns (a int default nextval('s') on empty)) order by a;
create domain positive as int check (value > 0);
select json_value('1', '$' returning int default 0::positive + 0 on empty);
select json_value('{}', '$.a' returning int default 0::positive + 0 on empty);
select json_value('{}', '$.a' returning int
  default -json_value('{}', '$.b' returning int default nextval('s') on empty) on empty);
create function pick(jsonb, int) returns int language sql immutable
  return json_value($1, '$.b ? (@ > $n)' passing $2 + 1 as n returning int default 7 on empty);
select id from doc where pick(j, id) between 7 and id + 4 order by id;
create index on doc (json_value(j, '$.a' returning int default abs(-5) on error));
select id from doc where json_value(j, '$.a' returning int default abs(-5) on error) = 5;
select json_scalar();
create type mood as enum ('glad');
create function mood_json(mood) returns json language sql return json_object('is': $1::text);
create cast (mood as json) with function mood_json;
select json_array('glad'::mood);
-- Names of zones in .datetime()
select jsonb_path_query('["2020-01-02T03:04:05Z", "2020-01-02T03:04:05EST", "03:04:05+02:30"]', '$[*].datetime()');
select jsonb '"2020-01-02T03:04:05Z"' @? '$ ? (@.datetime() > "2020-01-01T00:00:00+00".datetime())' as later;
-- The fields of an infinity make no finite interval.
select interval '2147483647 months 2147483647 days 9223372036854775807 us';
select interval '2147483646 months 2147483647 days 9223372036854775807 us' + interval '1 month';
-- A headline has the shortest cover.
select ts_headline('simple', 'cat a b c d cat dog e f', 'cat & dog', 'MinWords=1, MaxWords=9');
select ts_headline('simple', 'fish cat b dog c cat dog e fish', '(cat <-> dog) & (fish | bird) & !eel',
  'MinWords=1, MaxWords=4, MaxFragments=2');
-- INDENT
select xmlserialize(document '<a x="1">  <b>é</b><c><d/></c></a>' as text indent);
select xmlserialize(document '<?xml version="1.0"?><a>t<b/></a>' as text indent);
select xmlserialize(content 'text<a><b/></a><!--c--><d/>' as text indent);
select xmlserialize(content '' as text indent) = '' as empty;
select xmlserialize(document '<a/><b/>' as text indent);
create view indented as select xmlserialize(content '<a><b/></a>' as varchar indent) as x;
select x, pg_get_viewdef('indented') ~ 'varying INDENT' as printed from indented;
-- A printed definition qualifies a hidden built-in function.
create view lowered as select lower(j::text), upper(j::text) from doc;
create function public.lower(text) returns text language sql return 'mine';
set search_path = public, pg_catalog;
select pg_get_viewdef('lowered');
reset search_path;
select pg_get_viewdef('lowered');
-- EXPLAIN (SERIALIZE)
create function last_line(query text) returns text language plpgsql as $$
declare line text;
begin
  for line in execute query loop end loop;
  return regexp_replace(line, 'time=\S+ ms +', '');
end $$;
select last_line('explain (analyze, summary off, serialize) select g, repeat(''x'', 1000) from generate_series(1, 10) g');
select last_line('explain (analyze, summary off, serialize binary) select g::bigint from generate_series(1, 1000) g');
select last_line('explain (analyze, timing off, serialize, format json) select 1')::jsonb -> 0 -> 'Serialization' as json;
explain (serialize) select 1;
explain (analyze, serialize nonsense) select 1;
-- COPY
copy doc to stdout (format csv, force_null *);
copy lowered from stdin;
select 'this line is data';
\.
-- An owner can lose MAINTAIN.
create role u_additions;
alter table doc owner to u_additions;
set role u_additions;
revoke maintain on doc from u_additions;
select relacl, has_table_privilege(oid, 'maintain') from pg_class where relname = 'doc';
reindex table doc;
analyze doc;
grant select on doc to public;
select relacl, has_table_privilege(oid, 'maintain') from pg_class where relname = 'doc';
revoke all on doc from u_additions;
select relacl, has_table_privilege(oid, 'maintain') from pg_class where relname = 'doc';
grant maintain on doc to u_additions;
reindex table doc;
grant all on doc to u_additions;
select relacl, has_table_privilege(oid, 'maintain') from pg_class where relname = 'doc';
-- A role may not end a superuser's session, even if it runs in that session.
select pg_terminate_backend(pg_backend_pid());
reset role;
drop owned by u_additions cascade;
drop role u_additions;
select '{{},{}}'::int[], '{{{}}}'::text[];
select '{{},{1}}'::int[];
-- Under the locale C, immutable functions keep the results that indexes may hold.
create database additions_c template template0 locale 'C';
\c additions_c
select jsonb_path_query('"2020-01-02T03:04:05Z"', '$.datetime()');
select jsonb_path_query_tz('"2020-01-02T03:04:05Z"', '$.datetime()');
select ts_headline('simple', 'cat a b c d cat dog e f', 'cat & dog', 'MinWords=1, MaxWords=9');
\c :db
drop database additions_c;
drop database additions;
