-- skaidb: definitions and databases that were created for an earlier release keep their meaning
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
\set home :DBNAME
set skaidb.compatibility_level = 10;
create domain label as name;
create domain plain as text;
create domain days as interval day;
create domain price as numeric(4, 1);
create type prices as range (subtype = price);
create type state as enum ('old');
create table t (s state, g text generated always as (s) stored);
insert into t values ('old');
alter type state rename value 'old' to 'new';
update t set g = default returning g;
create table words (w text collate "de-x-icu", d days[] check (d <> '{3}')) partition by list (upper(w::label));
create table capital partition of words for values in ('Ä');
create function early(x plain) returns text immutable language sql as 'select upper(x)';
create type term as (many interval day[]);
create function early() returns text immutable language plpgsql as
    $$declare d interval day; begin d := '3'; return d || ' ' || '({3})'::term; end$$;
create view terms as select '({3})'::term;
create view wide as select '[,12345)'::prices;
create table copied as select coalesce(null, 1::numeric(3));
create database former_turkic template template0 locale 'tr_TR.UTF-8';
reset skaidb.compatibility_level;
alter table words rename w to word;
create or replace function early(x plain) returns text immutable language sql as 'select upper(x)';
insert into words values ('ä', '{3 days}') returning early(word);
table wide;
create function late() returns text immutable language plpgsql as
    $$declare d interval day; begin d := '3'; return d || ' ' || '({3})'::term; end$$;
create view late_terms as select '({3})'::term;
select early(), late(), *, '{3}'::days[], '[1.26,)'::prices from terms, late_terms;
set skaidb.compatibility_level = 10;
select early(), late(), * from terms, late_terms;
reset skaidb.compatibility_level;
insert into copied values (12345.6) returning *;
\c former_turkic
set skaidb.compatibility_level = 10;
create view names as select upper(n) from (select 'ä'::text::name n) s;
create table early (n name collate "default");
reset skaidb.compatibility_level;
table names;
create or replace view names as select upper(n) from (select 'ä'::text::name n) s;
table names;
create table late (n name collate "default") partition by range (n);
alter table late attach partition early for values from ('a') to ('b');
insert into early values ('ä') returning upper(n);
create extension citext;
create table t (k citext primary key);
insert into t values ('I');
\c :home
create database former_turkic_copy template former_turkic;
\c former_turkic_copy
select k, to_tsvector('simple', k) from t where k = 'i';
\c :home
drop database former_turkic_copy;
drop database former_turkic;
