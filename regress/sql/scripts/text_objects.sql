-- skaidb: plans and limits of user-defined collations and text search objects.
create extension unaccent;
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create text search configuration mine (copy = simple);
create table t (name varchar collate ci primary key, body text, config regconfig);
create index fixed on t using gin (to_tsvector('mine', body));
create index by_row on t using gin (to_tsvector(config, body));
create index plain on t (unaccent(body));
insert into t values ('Ann', 'Crème', 'mine');
-- Plans contain ICU's keys, so only the index is shown.
create function index_for(condition text) returns text language plpgsql set enable_seqscan = off as $$ declare line text; begin execute 'explain select * from t where ' || condition into line; return substring(line from 'using (\w+)'); end $$;
alter text search configuration mine alter mapping for word with unaccent, simple;
create text search configuration other (copy = mine);
drop text search configuration other;
select c, index_for(c) from unnest(array[$$name = 'ANN'$$, $$name in ('a', 'b')$$, $$name > 'a'$$, $$name = 'a' collate "C"$$, $$unaccent(body) = 'Creme'$$, $$to_tsvector('mine', body) @@ 'creme'$$, $$to_tsvector(config, body) @@ 'creme'$$]) with ordinality u(c, n) order by n;
set enable_seqscan = off;
select name from t where to_tsvector('mine', body) @@ 'creme';

select mode() within group (order by name) from t;
select array_remove(array[name], 'ann') from t;
with recursive r as (select name from t union select name from r) select * from r;
create table nested (row_of t unique);
create table spread (tenant int, name text collate ci, primary key (tenant, name)) with (distribute_by = (tenant));
create timeseries table samples (name text collate ci, ts timestamptz, v float8, series key (name));
create table keyed (name text primary key);
alter table keyed alter name type text collate ci;
create text search dictionary listed (template = simple, stopwords = mine);
