-- skaidb: the collations of PostgreSQL 17, and ICU rules
\set home :DBNAME
create database locale_17 template template0 locale 'C' icu_rules '&a < z';
create database locale_17 template template0 locale 'C' locale_provider icu icu_locale 'de' icu_rules '&a <';
create database locale_17 template template0 locale 'C' locale_provider icu icu_locale 'de' icu_rules '&a < z';
alter database locale_17 set skaidb.postgres_version = 17;
\c locale_17
select datlocale, daticurules from pg_database where datname = current_database();
create table word (w text primary key, u text collate unicode, c text collate pg_c_utf8);
create index on word (u);
insert into word select w, w, w from unnest('{a,B,z,ß,É}'::text[]) w;
select string_agg(w, ' ' order by w), string_agg(w, ' ' order by u), string_agg(w, ' ' order by c) from word;
select w, upper(u), upper(c), c ilike 'é', c ~ '^\w$' from word where w > 'z' order by w limit 4;
select pg_collation_for(u), pg_collation_for(c) from word limit 1;
select upper(u || c) from word;
create collation plain (provider = builtin, locale = 'C');
create collation letters (provider = builtin, locale = 'C.UTF8');
create collation copied from pg_c_utf8;
select upper('éß' collate plain), upper('éß' collate letters), upper('éß' collate copied), 'a' < 'B' collate letters;
create collation bad (provider = builtin, locale = 'en_US');
create collation bad (provider = builtin, lc_collate = 'C', lc_ctype = 'C');
create collation bad (provider = builtin, locale = 'C', deterministic = false);
create collation bad (provider = builtin, locale = 'C', rules = '&a < z');
create collation bad (locale = 'unicode');
create collation backwards (provider = icu, locale = 'und', rules = $$& 9 <* s-z < 'B' # it's a comment
    <* a-r$$);
create collation alike (provider = icu, locale = 'und', rules = '&a = z', deterministic = false);
select string_agg(w, ' ' order by w collate backwards), count(distinct w collate alike) from word;
select collname, collprovider, colllocale, collctype, left(collicurules, 6) from pg_collation
    where collname in ('unicode', 'pg_c_utf8') or collnamespace = 'public'::regnamespace order by 1;
-- What follows differs from PostgreSQL.
create collation bad (provider = icu, locale = 'und', rules = '[import zh]');
create collation bad (provider = icu, locale = 'und', rules = '&a <* 一-龥');
create collation bad (provider = icu, locale = 'und', rules = '&a < ÅÅÅÅ');
create collation bad (provider = icu, locale = 'ja', rules = '&a < z');
create collation unicode (provider = builtin, locale = 'C');
select 'a' < 'B' collate unicode, 'a' < 'B' collate pg_catalog.unicode;
\c :home
drop database locale_17;
