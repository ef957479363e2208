-- Case and character classes in a database with the locale C.UTF-8
\set home :DBNAME
create database locale_case template template0 locale 'C.UTF-8';
\c locale_case
select datlocprovider, datcollate, datctype, daticulocale, datcollversion from pg_database where datname = current_database();
show lc_ctype;
select lower('ÄÖ İ ΟΔΟΣ Ⱥ K'), upper('äß ǆ ÿ ı ς'), initcap('élan vital—ÉTÉ 1ère l’île');
select lower('É' collate "C"), upper('é'::name), lower('É'::varchar), lower('É'::char(3)), 'Z' < 'a', 'é' > 'z';
-- every character with case, and every class, up to Unicode 14
select md5(string_agg(lower(chr(c)) || upper(chr(c)), '' order by c)) from generate_series(1, 55295) c;
select class, count(*) filter (where chr(c) ~ ('[[:' || class || ':]]'))
    from unnest('{alnum,alpha,blank,cntrl,digit,graph,lower,print,punct,space,upper,xdigit,word}'::text[]) class,
    (select generate_series(1, 1400) union all select generate_series(8192, 8600)) g(c) group by 1 order by 1;
select 'Érable' ilike 'é%LE', 'Érable' not ilike '_RABLE', 'ÉÉx' ilike '%é_', 'K' ilike 'k', 'É'::char(2) ilike 'é ',
    'Érable' like 'é%', 'Érable' ilike 'é%' collate "C", 'Яблоко' ilike any (array['x', 'ябл%']);
select 'Érable' ~* '^éra', 'É' ~ '\w', '$' ~ '[[:punct:]]', '٣' ~ '\d', 'É' ~ '\w' collate "C", 'Ж' ~* '[а-я]', 'é' similar to '\w';
select regexp_replace('Größe, Яблоко', '\W+', '-', 'g'), regexp_split_to_array('a　b', '\s'), substring('1 été' from '\m[[:alpha:]]+'),
    regexp_count('éÉ', 'é', 1, 'i');
select regexp_matches(lower('Ж' collate "C") || ' é' collate "C", '\w', 'g');
select jsonb_path_query('["É", "e"]', '$[*] ? (@ like_regex "é" flag "i")'), '"É"'::jsonb @? '$ ? (@ like_regex "^\\w$")';
-- text search
select to_tsvector('english', 'The “fern” likes moss—the garden’s ÉTÉ… 5€ naïve-Café ＡＢ x́y ́z');
select to_tsvector('russian', 'Яблоки'), to_tsquery('russian', 'ЯБЛОКО & Груши:*'), websearch_to_tsquery('simple', 'É　Ж -«x»'),
    plainto_tsquery('simple', 'A—B'), ts_lexize('simple', 'Ⱥ'), 'Érable'::text @@ 'érable'::text;
select ts_headline('simple', 'Un “Érable” rouge', 'érable'::tsquery), to_tsvector('simple', '{"a": "É—x"}'::jsonb);
select array_agg(t) from ts_parse('default', 'é—a“1é') t;
select array_agg((alias, token, lexemes)) from ts_debug('simple', 'É’s');
create text search configuration own (copy = simple);
select to_tsvector('own', 'É—Ж');
-- on nodes and in indexes
create extension pg_trgm;
create table plant (id int primary key, name text, words tsvector generated always as (to_tsvector('own', name)) stored,
    check (name ~ '^\w'));
create unique index on plant (lower(name));
create index on plant using gin (name gin_trgm_ops);
create index on plant using gin (to_tsvector('simple', name));
insert into plant select g, 'plant ' || g from generate_series(10, 300) g;
insert into plant values (1, 'Érable'), (2, 'Яблоко “Анис”');
insert into plant values (3, 'éRABLE');
insert into plant values (3, 'éRABLE') on conflict (lower(name)) do update set name = excluded.name returning *;
set enable_seqscan = off;
select id from plant where lower(name) = lower('ÉRABLE');
select id from plant where name ilike '%ЯБЛОК%' or name ~* 'Érab' order by 1;
select id from plant where to_tsvector('simple', name) @@ 'анис';
reset enable_seqscan;
select upper(left(name, 1)), count(*) from plant group by 1 order by 1;
select pg_get_indexdef('plant_lower_idx'::regclass);
-- citext
create extension citext;
select extname from pg_extension order by 1;
select count(*), (select count(*) from pg_available_extensions where name like 'citext%') from pg_type where typname = 'citext';
create table account (name citext primary key, other citext, list citext[]);
create index on account (other desc);
create index on account (other citext_pattern_ops);
insert into account values ('Érable', 'Ⱥb', '{É}'), ('Ж', 'ⱥA', '{é}'), ('k', 'z', null);
insert into account values ('érable');
insert into account values ('K');
select name from account where name = 'ÉRABLE' and 'é' = any (list);
select other from account where other >= 'ⱥa' order by other desc;
select count(distinct list), min(other), max(name) from account;
select name like 'é%', name ~ '^é', strpos(name, 'éR'), replace(name, 'é', 'x'), translate(name, 'é', 'y'), split_part(name, 'é', 2),
    regexp_split_to_table(name, 'éR') from account where name = 'érable' order by 7;
create table member (name citext references account) partition by hash (name);
create table member_0 partition of member for values with (modulus 2, remainder 0);
create table member_1 partition of member for values with (modulus 2, remainder 1);
insert into member values ('ж'), ('Ж'), ('éRable'), ('Érable');
select tableoid::regclass, count(*) from member group by 1 order by 1;
delete from account where name = 'ж';
select pg_get_indexdef(indexrelid) from pg_index where indrelid = 'account'::regclass order by 1;
\set VERBOSITY terse
drop extension citext;
\set VERBOSITY default
-- a copy keeps the locale
\c :home
create database locale_copy template locale_case locale 'C';
create database locale_copy template locale_case;
\c locale_copy
insert into account values ('ж');
select id from plant where lower(name) = 'érable';
\c :home
drop database locale_copy;
drop database locale_case;
