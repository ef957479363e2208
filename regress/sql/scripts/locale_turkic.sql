-- skaidb and PostgreSQL 17 with the locale tr_TR: the dotless i in citext and text search
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
\set home :DBNAME
create database locale_turkic template template0 locale 'tr_TR.UTF-8';
\c locale_turkic
create extension citext;
select 'IŞIK'::citext = 'ışık', 'I'::citext = 'i', 'İ'::citext = 'i', 'I'::citext < 'i', citext_hash('I') = citext_hash('ı');
select 'KIR'::citext like 'kı_', 'KIR'::citext ilike 'ki%', 'kır'::citext not like 'KI%', 'KIR'::citext ~ 'ı', 'kır'::citext ~ 'I';
select strpos('kirKIR'::citext, 'ı'), translate('iİıI'::citext, 'i', 'x'), replace('iİıI'::citext, 'ı', 'x');
create table t (k citext primary key, u citext unique, body text,
  words tsvector generated always as (to_tsvector('simple', body)) stored);
create text search configuration own (copy = simple);
create index on t using gin (to_tsvector('own', body));
insert into t values ('KIR', 'I', 'ILIK su'), ('kir', 'İ', 'İLİK');
insert into t values ('kır', 'x');
insert into t values ('x', 'i');
select * from t order by k;
select k from t where k = 'KİR';
select k from t where u < 'i';
select count(distinct x), min(x) = 'ı' from unnest('{I,ı,i,İ}'::citext[]) x;
select to_tsvector('turkish', 'IŞIKLAR ISPARTA'), to_tsquery('simple', 'I:* & İ'), ts_lexize('simple', 'III'),
  to_tsvector('simple', '["I"]'::jsonb), ts_headline('simple', 'ILIK ilik', 'ılık'::tsquery), 'ILIK' @@ 'ılık'::text;
select lexemes from ts_debug('simple', 'I');
\c :home
create database locale_turkic_copy template locale_turkic;
\c locale_turkic_copy
set enable_seqscan = off;
select k from t where to_tsvector('own', body) @@ plainto_tsquery('own', 'ılık');
select k from t where k = 'kır';
\c :home
drop database locale_turkic_copy;
drop database locale_turkic;
-- Text search follows LC_CTYPE, and citext the provider.
create database locale_turkic template template0 locale 'C.UTF-8' locale_provider icu icu_locale 'az';
\c locale_turkic
create extension citext;
select 'I'::citext = 'ı', 'İ'::citext = 'i', 'I'::citext like 'ı', to_tsvector('simple', 'I');
\c :home
drop database locale_turkic;
