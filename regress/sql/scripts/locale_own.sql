-- skaidb: the options for a database's locale, and plans under a language's collation
\set home :DBNAME
create database locale_own locale 'xx_YY.UTF-8';
create database locale_own lc_ctype 'en_US.ISO-8859-1';
create database locale_own locale_provider other;
create database locale_own locale_provider icu;
create database locale_own icu_locale 'de';
create database locale_own builtin_locale 'C';
create database locale_own locale_provider builtin locale 'en_US.UTF-8';
create database locale_own locale_provider builtin builtin_locale 'C.UTF8';
\c locale_own
select lower('Ж'), 'a' < 'B', datlocprovider, datctype from pg_database where datname = current_database();
alter database locale_own set skaidb.postgres_version = 17;
\c locale_own
select datlocprovider, datlocale from pg_database where datname = current_database();
select json_exists('"É"', '$ ? (@ like_regex "é" flag "i")'), x
    from json_table('["É", "e"]', '$[*] ? (@ like_regex "é" flag "i")' columns (x text path '$'));
\c :home
drop database locale_own;
create database locale_own lc_collate 'C' lc_ctype 'tr_TR.utf8';
\c locale_own
select lower('I'), 'I' ilike 'ı', 'a' < 'B';
\c :home
drop database locale_own;
create database locale_own locale 'en_US.UTF-8';
\c locale_own
set skaidb.network_costs = off;
show lc_collate;
select upper('ß'), 'a' < 'B';
create extension citext_utf8;
create type span as range (subtype = text);
select row(w collate "C") r from (values ('a')) v(w) order by r;
create table person (id text primary key, name varchar(40), code text, team int, unique (team, name));
create index on person (name);
create index on person (code text_pattern_ops);
insert into person select md5(g::text), initcap(md5(g::text)), g, g % 10 from generate_series(1, 3000) g;
analyze person;
explain (costs off) select * from person where id > 'c' order by id limit 5;
explain (costs off) select * from person where id = 'c';
explain (costs off) select * from person where name <= 'c' order by name desc limit 5;
explain (costs off) select * from person where name in ('a', 'B');
explain (costs off) select * from person where (team, name) > (3, 'c') order by team, name limit 5;
explain (costs off) select * from person where name > 'ffe';
explain (costs off) select * from person where name between '1' and 'f';
explain (costs off) select max(name) from person;
explain (costs off) select * from person where code like '12%';
explain (costs off) select * from person where name like 'C4c%';
explain (costs off) select * from person where lower(code) > 'x' order by code limit 5;
create table part (w varchar(9)) partition by range (w);
create table part_1 partition of part for values from (minvalue) to ('b');
create table part_2 partition of part for values from ('b') to (maxvalue);
explain (costs off) select * from part where w = 'B';
explain (costs off) select * from part where w in ('A', 'ä');
explain (costs off) select * from part where w < 'Ä';
\c :home
select * from locale_own.person;
drop database locale_own;
-- After a change of the order, a row may lie outside the bounds of its partition.
create database locale_own locale 'sv_SE.UTF-8' collation_version 'old';
\! psql -X -d locale_own -c '' 2>&1 | sed 's/provides [0-9.]*/provides X/'
\! PGOPTIONS='-c client_min_messages=error' psql -X -Atq -d locale_own -c "create table part (w text) partition by range (w); create table part_1 partition of part for values from (minvalue) to ('b'); create table part_2 partition of part default" -c "explain select * from part where w = 'a'" 2>/dev/null | grep -c 'on part_'
set client_min_messages = warning;
alter database locale_own refresh collation version;
\! psql -X -At -d locale_own -c "explain select * from part where w = 'a'" 2>&1 | grep -c 'on part_\|WARNING'
drop database locale_own;
