create table word (id int primary key, plain text, de text collate "de-x-icu", sv varchar(9) collate "sv-x-icu", fixed char(3) collate "en-US-x-icu", c text collate "C");
insert into word select id, w, w, w, w, w from (values (1, 'z'), (2, 'Ä'), (3, 'a'), (4, 'B'), (5, 'ä'), (6, 'A'), (7, null)) v (id, w);
create index on word (de);
-- Sorting
select plain from word order by plain;
select plain from word order by plain collate "und-x-icu" desc nulls last;
select de from word order by de limit 3;
select sv from word order by 1;
select de from word order by de collate "C";
select de from word order by de using ~<~;
select distinct lower(de) from word order by 1;
select distinct on (upper(de)) upper(de), id from word order by upper(de), id;
select de, count(*) from word group by de order by de;
select x from (select sv || '!' from word) s (x) order by x;
with w as materialized (select de from word) select de from w order by de;
select de from word union select 'b' order by 1;
select x from (values ('B' collate "en-x-icu"), ('a')) v (x) order by x;
select array[de] from word where id < 6 order by 1;
select de, rank() over (order by de), max(de) over (order by id) from word order by id;
-- Comparisons
select 'a' < 'B', 'a' < 'B' collate "en-US-x-icu", 'ä' collate "sv-x-icu" < 'z', 'a' collate "und-x-icu" = 'A', U&'\00e4' = U&'a\0308' collate "de-x-icu";
select id from word where de < 'b' order by id;
select id from word where de between 'A' and 'b' or de = 'z' order by id;
select id from word where fixed >= 'B ' order by id;
select id from word where plain > (select de from word where id = 5) order by id;
select id from word where (de, id) < ('A', 9) or de > all (array['b', 'y']) order by id;
select id from word where sv > any (select 'z') order by id;
select greatest('a', 'B' collate "en-x-icu"), least(de, 'b'), greatest(sv, null, 'z') from word where id = 2;
-- Aggregates
select min(de), max(de), max(sv), max(fixed), max(plain), min(plain collate "de-x-icu") from word;
select string_agg(plain, '' order by de), string_agg(distinct sv, '' order by sv desc), percentile_disc(0.5) within group (order by de), rank('b') within group (order by de) from word;
-- Case and classes
select upper(plain), upper(de), lower(sv), initcap(de || 'Ö ü'), upper('ß' collate "de-x-icu"), upper('i' collate "tr-x-icu") from word where id = 5;
select plain ilike 'Ä', de ilike 'Ä', fixed ilike 'Ä  ', plain ~* 'Ä', de ~* 'Ä', de ~ '^\w$', regexp_replace(de, '[[:lower:]]', '_') from word where id = 5;
-- Derivation
select collation for (plain), collation for (de), collation for (plain || sv), collation for (de || sv), collation for (de collate "POSIX" || sv), collation for (case when sv = 'a' then de end), collation for (length(de)::text) from word where id = 1;
select de || sv, de < sv collate "C", de < plain from word where id = 1;
select de < sv from word;
select de < c from word;
select lower(de || sv) from word;
select de from word order by de || sv;
select de from word union select sv from word;
select 'a' collate "C" < 'b' collate "de-x-icu";
select 1 collate "C";
select 'a' collate "xx-x-icu";
select 'a' collate "de-at-x-icu";
-- Types, views and new tables keep a collation.
create domain swedish as text collate "sv-x-icu";
create type entry as (word swedish, other text collate "de-x-icu");
create view shown as select sv from word;
create table copied as select de from word;
select 'ä'::swedish > 'z', 'B'::swedish > 'a', (('B', 'B')::entry).other > 'a' is not null;
select (w).de from word w where id < 5 order by 1;
select collation for (sv), collation for (de) from shown, copied limit 1;
drop view shown;
drop type entry;
drop domain swedish;
drop table word, copied;
-- DISTINCT in an aggregate sorts by the collation
select string_agg(distinct s, ','), array_agg(distinct s), array_agg(distinct s order by s desc),
  json_object_agg(distinct s, s), count(distinct s), max(distinct s)
from (select t collate "de-x-icu" from (values ('Zoe'), ('bo'), ('Ärne'), ('bo')) v(t)) w(s);
-- COLLATE leaves the type of a literal open.
select 'a'::char(3) = 'a ' collate "C", 'a ' collate "C" = 'a'::char(3), 'a' collate "C" < 'B';
select pg_typeof(x), pg_collation_for(x) from (select 'a' collate "POSIX") s (x);
select 'a' collate "C" = 'a' collate "POSIX";
select ('a' collate "C") collate "POSIX" = 'a' collate "POSIX", null collate "C" is null;
select pg_collation_for(coalesce('a' collate "POSIX", 'b')), pg_collation_for('a' collate "POSIX");
select distinct pg_collation_for(x) from (select 'a' collate "POSIX" union select 'b') s (x);
select pg_collation_for(mode() within group (order by x)), percentile_disc(1) within group (order by x) < 'b'
  from (values ('Z' collate "de-x-icu"), ('a')) v (x);
