-- skaidb: literals and functions follow the version shown, and definitions keep theirs
\set home :DBNAME
create database version_rules;
\c version_rules
create view literal_15 as select ascii(E'\v') as code, 0.25 ^ 30 as small;
create function sql_15(n numeric) returns text immutable language sql
    as $$ select ascii(E'\v') || ' ' || n ^ 30 $$;
create function pl_15(n numeric) returns text immutable language plpgsql as $$
declare again int;
begin
    execute $q$ select ascii(E'\v') $q$ into again;
    return concat_ws(' ', ascii(E'\v'), again, power(n, 30));
end $$;
create function replaced() returns int language sql as $$ select ascii(E'\v') $$;
create table rate (id int primary key, r numeric, mark text default E'\v',
    g numeric generated always as (pow(r, 30)) stored) with (sharding = 'range');
create unique index rate_cube on rate ((r ^ 3));
create index rate_pl on rate (pl_15(r));
insert into rate values (1, 0.25);
create table spread (x float8) partition by list (width_bucket(x, 0, 1, 2));
create table spread_low partition of spread for values in (1);
create table spread_rest partition of spread default;
select ascii(E'\v'), 0.25 ^ 30, 2.0 ^ 70, width_bucket(0, -1e90::float8, 1, 4),
    width_bucket(1::float8, -1e308, 1e308, 4);
select to_regrole('a.b');
select 'nowhere.t'::regclass;
create collation kept (provider = icu, locale = 'de@collation=phonebook');
alter database version_rules set skaidb.postgres_version = 17;
\c version_rules
-- Statements
select ascii(E'\v'), length(E'\\v\v\'\v'), '\v' as plain, $$E'\v'$$ as quoted, ascii(substr(E'a'
'\v', 2));
select E'\v\v', missing;
do $$ begin raise notice '%', ascii(E'\v'); end $$;
select 0.25 ^ 30, power(2.0, 70), pow(3.0, -4), 1.5 ^ 2.00000000000000000000, 0.0 ^ 0, 0.0 ^ 3,
    scale(0.1 ^ 5000), 2.0 ^ 0.5;
select width_bucket(0, -1e90::float8, 1, 4), width_bucket(0, 1e90::float8, -1, 4),
    width_bucket(1::float8, -1e308, 1e308, 4), width_bucket(9e307::float8, 1e308, -1e308, 40);
-- Definitions from version 15
select * from literal_15;
select sql_15(0.25), pl_15(0.25);
create or replace function sql_15(n numeric) returns text immutable language sql
    as $$ select ascii(E'\v') || ' ' || n ^ 30 $$;
create or replace function replaced() returns int language sql as $$ select 0 + ascii(E'\v') $$;
select sql_15(0.25), replaced();
alter table rate rename r to factor;
insert into rate values (2, 0.3);
insert into rate values (3, 0.3) on conflict ((factor ^ 3)) do nothing;
select id, mark, g from rate order by id;
set enable_seqscan = off;
explain (costs off) select id from rate where factor ^ 3 = 0.027;
select id from rate where factor ^ 3 = 0.027;
select id from rate where pl_15(factor) = pl_15(0.25);
explain (costs off) select * from spread where width_bucket(x, 0, 1, 2) = 1;
drop index rate_cube;
select factor ^ 30 from rate where id = 1;
-- Definitions from version 17
create view literal_17 as select ascii(E'\v') as code, 0.25 ^ 30 as small;
create function sql_17(n numeric) returns text immutable language sql
    as $$ select ascii(E'\v') || ' ' || n ^ 30 $$;
create function standard_17(n numeric) returns text immutable return ascii(E'\v') || ' ' || n ^ 30;
create function pl_17(n numeric) returns text immutable language plpgsql as $$
declare again int;
begin
    execute $q$ select ascii(E'\v') $q$ into again;
    return concat_ws(' ', ascii(E'\v'), again, power(n, 30));
end $$;
create table dose (d numeric check (d ^ 30 > 0), mark text default E'\v', stamp text);
create index dose_power on dose (power(d, 30));
create function stamp() returns trigger language plpgsql as $$
begin new.stamp := ascii(E'\v') || ' ' || new.d ^ 30; return new; end $$;
create trigger stamp before insert on dose for each row execute function stamp();
select pg_get_indexdef('dose_power'::regclass), prosrc from pg_proc where proname = 'sql_17';
-- Names of objects, and ICU locales
select to_regrole('a.b'), to_regnamespace('a.b');
select t, i.message, i.sql_error_code
from unnest('{regclass,regproc,regoper,regtype}'::text[]) t, pg_input_error_info('nowhere.t', t) i;
create collation book (provider = icu, locale = 'de@collation=phonebook');
create collation mistyped (provider = icu, locale = 'german');
set icu_validation_level = error;
create collation refused (provider = icu, locale = 'german');
set icu_validation_level = disabled;
create collation silent (provider = icu, locale = 'german');
select collname, colllocale, 'Ärger' < 'Affe' collate book from pg_collation
where collname in ('kept', 'book') order by 1;
create view serialized as select xmlserialize(content 'a' as text) as plain,
    xmlserialize(document '<a/>' as varchar indent) as indented;
select pg_get_viewdef('serialized');
select array['1 2'::int2vector], array(select '3'::oidvector);
select jsonb_path_query('"10:20:30.25"', '$.time(7)');
-- SQL/JSON results have the collation of their domain.
create collation folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create domain word as text collate folded;
select json_value('"UP"', '$' returning word) = 'up', json_value('{}', '$.a' returning word default 'UP' on empty) = 'up',
    json_value('"UP"', '$' returning text) = 'up';
-- A program for an earlier release
set skaidb.compatibility_level = 10;
select ascii(E'\v'), 0.25 ^ 30, sql_17(0.25);
alter database version_rules set skaidb.postgres_version = 15;
\c version_rules
select * from literal_17;
select sql_17(0.25), standard_17(0.25), pl_17(0.25);
insert into dose select 0.25 from generate_series(1, 100);
select distinct ascii(mark), stamp from dose;
set enable_seqscan = off;
explain (costs off) select d from dose where power(d, 30) > 0;
select count(*) from dose where power(d, 30) > 0;
\c :home
drop database version_rules;
