-- A database whose default collation is a language's
\set home :DBNAME
create database locale_order template template0 locale 'C.UTF-8' locale_provider icu icu_locale 'en';
\c locale_order
select datlocprovider, daticulocale, datcollversion = pg_database_collation_actual_version(oid) from pg_database where datname = current_database();
alter database locale_order refresh collation version;
select 'a' < 'B', 'é' < 'f', 'a' < 'A', 'a' < 'B' collate "C", 'a' ~<~ 'B', 'b' between 'A' and 'C', greatest('a', 'B'), least('a', 'B'),
    array['a'] < array['B'], 'B' > all (array['a']), bttextcmp('a', 'B'), text_larger('a', 'B'), width_bucket('a'::text, '{B}'), 'a'::name < 'B', upper('ß'), 'É' ilike 'é';
create table word (w text primary key, v varchar(9), c char(3), n name, k int, unique (k, v));
insert into word select w, w, w, w, length(w) from unnest('{a,B,é,Z,ab,Ab,aB,Äb,_x,10,9,я,""}'::text[]) w;
select string_agg(w, ' ' order by w), string_agg(w, ' ' order by v desc), string_agg(w, ' ' order by c), string_agg(w, ' ' order by n),
    string_agg(w, ' ' order by n::text), array_agg(distinct left(w, 1)) from word;
select min(w), max(w), min(v), max(c), max(n), max(array[w]), percentile_disc(0.5) within group (order by w) from word where w > '9';
select k, min(w), max(v) from word group by k order by 3;
select w, rank() over (order by lower(w)) from word where k = 2 order by w;
select distinct on (k) k, w from word order by k, w desc;
select distinct lower(w) from word order by 1 limit 5;
select w from word where k = 1 union select 'C' order by 1 desc limit 5;
select x.w, count(*) from word x join word y on y.w < x.w and y.k = x.k group by 1 order by 2 desc, 1 limit 4;
select x.w, y.w from word x, lateral (select w from word where w > x.w order by w limit 1) y order by 1 limit 6;
-- records, and outputs that must be computed once
select row(k, w) r from word order by r limit 6;
select word from word order by word desc limit 2;
select row('a'::text, 1)::record < row('B'::text, 1)::record, (array_agg(distinct row(w)))[5] from word;
create sequence calls;
create function counted(t text) returns text language sql as $$ select t || left(nextval('calls')::text, 0) $$;
select counted(w) from word order by 1 desc limit 3;
select last_value from calls;
select distinct counted(lower(w)), k from word where k = 2 order by 1;
-- keys and indexes
create index on word (v desc);
create index on word (c);
create index on word (lower(w), k);
create index on word (k) where w > 'b';
create unique index on word (least(w, 'B'), greatest(w, 'B'));
set enable_seqscan = off;
select w from word where w > 'a' order by w limit 4;
select w from word where w <= 'Ab' and w >= '9' and w < 'Z' order by w desc;
select v from word where v < 'B' order by v desc limit 3;
select v from word where v in ('Z', 'a', 'é') order by v;
select v from word where v like 'A%' or v ~>~ 'z' order by v;
select v from word where v collate "C" > 'Z' order by v collate "C";
select c from word where c >= 'ab ' and c <= 'Äb' order by c;
select w from word where lower(w) = 'ab' order by w;
select w from word where k = 1 and w > 'b' order by w;
select k, v from word where (k, v) > (1, 'é') order by k, v limit 5;
select count(*) from word where v < repeat('b', 20000) and v <> repeat('c', 20000);
select count(*) from word where v = repeat('b', 9000);
begin;
insert into word values ('Aa', 'Aa', 'Aa', 'Aa', 2);
update word set v = 'zz' where w = 'ab';
select v from word where v > 'a' order by v limit 3;
rollback;
insert into word values ('x', 'a', null, null, 1);
insert into word values ('x', 'a', null, null, 1) on conflict (k, v) do update set c = 'new' returning w, c;
create table child (w text references word on delete cascade);
create index on child (w);
insert into child values ('é'), ('B');
delete from word where w = 'é';
select * from child;
-- the key changes
alter table child add primary key (w);
alter table child alter w type varchar(3) collate "C";
alter table child alter w type text;
alter table child drop constraint child_pkey;
alter table word alter v type text collate "sv-x-icu";
reindex table word;
select v from word where v > 'B' order by v;
select indexrelid::regclass from pg_index where indrelid in ('word'::regclass, 'child'::regclass) order by indexrelid::regclass::text;
create table twin (like word including all);
insert into twin select * from word;
truncate word cascade;
select w from twin where w < 'B' order by w desc limit 2;
reset enable_seqscan;
-- partitions
create table part (w varchar(9) primary key) partition by range (w);
create table part_1 partition of part for values from (minvalue) to ('b');
create table part_2 partition of part for values from ('b') to ('Z');
create table part_3 partition of part default;
create table part_4 partition of part for values from ('Z') to ('a');
insert into part select w from twin;
select tableoid::regclass, string_agg(w, ' ' order by w) from part group by 1 order by 1;
select w from part where w = 'B' or w in ('Äb', 'Z') or w between 'a' and 'aB' order by w;
-- citext
create extension citext;
create table account (name citext primary key);
insert into account values ('Zoe'), ('émile'), ('Fay'), ('Ärne');
insert into account values ('ÉMILE');
select name from account where name > 'ärne' order by name;
select min(name), max(name), bool_or(name ilike 'É%') from account;
-- strings and member names within jsonb
create table doc (j jsonb primary key);
insert into doc values ('"B"'), ('"a"'), ('"é\""'), ('1.0'), ('null'), ('[]'), ('["B", 1]'), ('["a", 2]'), ('{"B": 1}'), ('{"a": "Z"}'), ('{"a": "b"}');
select j from doc order by j;
select j from doc where j > '"a"' and j <= '1' order by j desc limit 5;
select greatest('"a"'::jsonb, '"B"'), '["a"]'::jsonb < '["B"]', max(array[j]), (array_agg(j order by row(j)))[4] from doc;
-- an index serves a prefix
create table street (name text);
create index on street (name desc);
insert into street values ('ab'), ('Ab'), ('abc'), ('ab-c'), ('áb'), ('ac'), ('a'), ('é'), ('éa'), ('ea'), ('ab' || chr(65535) || 'x'), ('-'), ('--');
set enable_seqscan = off;
select p, (select count(*) from street where name like p) from unnest('{ab%,a%,é%,éa%,-%,ab-%,x%}'::text[]) p;
select length(name) from street where name like 'ab%' and name > 'ab-' and name < 'abd' order by name;
\c :home
drop database locale_order;
