-- A value of type name has the collation "C", unless it declares or derives the default.
\set VERBOSITY terse
\pset format unaligned
\set home :DBNAME
create database name_collation template template0 locale_provider icu icu_locale 'de' locale 'C';
\c name_collation
create domain label as name;
create domain word as name collate "default";
create domain noun as word check (upper(value) <> 'Ö');
create type pair as (c name, d name collate "default");
create table t (x text, c name, d name collate "default" primary key, l label, w word, n noun,
    a name[] collate "default", p pair, g text generated always as (upper(d)) stored);
insert into t select x, x, x, x, x, x, array[x], (x, x)::pair from unnest('{ä,b,Z}'::text[]) x;
select upper(c), upper(d), upper(l), upper(w), upper(n), upper(a[1]), upper((p).c), upper((p).d), g from t order by d;
select min(d), max(d), min(c), count(*) filter (where d < 'c') from t;
select d from t where d > 'a' order by d limit 2;
select d, d < 'c'::text, d between 'a' and 'c', d < any ('{c}'), least(d, 'c'), d ilike 'Ä', upper(d || ''), (p).d < 'c' from t order by d;
select d from t where d > 'a'::text order by d limit 2;
prepare below as select d from t where d < $1 order by d;
execute below('c');
create index on t (w);
select w from t where w < 'c' order by w desc;
select upper('ä'::word), upper('ä'::label), upper(c::word), upper(d::label), upper(d || c), upper(coalesce(d, 'x')) from t where x = 'ä';
select 'ö'::noun;

-- Queries pass it on.
create view v as select x::name, c, d, c collate "default" e, 'ä'::name k, x::label l, (p).d f, (p).c h from t where x = 'ä';
create table copied as table v;
select upper(x), upper(c), upper(d), upper(e), upper(k), upper(l), upper(f), upper(h) from v;
select upper(x), upper(c), upper(d), upper(e), upper(k), upper(l), upper(f), upper(h) from copied;
select upper(d), upper(x) from (select d, x from v union select d, c from v) u;
with q as materialized (select d from v group by d) select upper(d), upper((select d from v)) from q join t using (d);
select upper(u), upper(q.d), upper(q.c) from t, unnest(a) u, unnest(array[p]) q where x = 'ä';
select upper(d), upper(c) from json_to_record('{"c":"ä","d":"ä"}') r(c name, d name collate "default");
create table child () inherits (copied);
create table alike (like copied);
alter table alike alter d type name, alter c type name collate "default";
select attrelid::regclass::text, array_agg(attcollation order by attnum) from pg_attribute
    where attrelid = any ('{t,v,copied,child,alike,pair,t_w_idx}'::regclass[]) and attnum > 0 group by 1 order by 1;
select typname, typcollation from pg_type where typname in ('label', 'word', '_word', 'noun') order by 1;
create table ranges (d name collate "default") partition by range (d);
create table early partition of ranges for values from ('a') to ('c');
create table late partition of ranges default;
insert into ranges select x from t;
insert into late values ('ä');
select tableoid::regclass, * from ranges where d < 'c' order by d;

-- So do calls.
create function numbered(name) returns text language sql as 'select upper($1)';
create function named(n name) returns text language sql as 'select upper(n)';
create function standard(n name) returns text return upper(n);
create function nested(n name) returns setof text stable language sql as 'select upper(m) from (select n m) s';
create function of_domain(word) returns text language sql as 'select upper($1)';
create function procedural(n name) returns text language plpgsql as 'begin return upper($1) || upper(n); end';
select numbered(x), numbered(c), numbered(d), numbered('ä'), named(x), named(c), named(d), named('ä'), standard(d) from t where x = 'ä';
select of_domain(x), of_domain(w), of_domain(c), of_domain('ä'), procedural(x), procedural(c), procedural(d), procedural('ä') from t where x = 'ä';
select i, j, k from t, nested(d) i, nested(c) j, nested('ä') k where x = 'ä';
do $$declare r record; s t; e t.d%type := 'ä'; o name collate "default" := 'ä'; begin
    select c, d into r from v;
    select * into s from t where x = 'ä';
    raise info '%', (select upper(i) || upper(j) || upper(k) || upper(l) || upper(m) from (select r.c, r.d, s.d, e, o) q(i, j, k, l, m));
end$$;

-- A variable has the collation of the call, or else that of its type.
create function local(int, out o name, out r text) language plpgsql as $$declare n name := 'ä'; l label := n; w word := n; e t.c%type := n; begin
    o := n; r := upper(n) || upper(l) || upper(w) || upper(e) || upper(o);
end$$;
create domain bytes as text collate "C";
create function local(text) returns text language plpgsql as $$declare n name := 'ä'; l label := n; b bytes := n; e t.c%type := n; begin
    return upper(n) || upper(l) || upper(b) || upper(e) || (select upper(m) from (select n m) s);
end$$;
select local(1), local('x'), local('x' collate "C");

-- A literal that becomes a name has "C".
select x::name < 'c', upper(coalesce(x::name, 'x')), upper(coalesce(x, d, 'x')), upper(nullif(x::name, '')), least(x::name, 'c'),
    upper(case x when '' then 'x' else d end), upper(case when x > '' then d when x = '' then 'x' else x end) from t order by x;

-- Records order their names by the fields' collations.
create type entry as (d name collate "default", a name[] collate "default");
select array_agg(x order by row(d, 1)), array_agg(x order by row(c, 1)), array_agg(x order by row(row(x::name), x)),
    array_agg(x order by ('', a)::entry), max(array[(c, a)::entry]) from t;
select e, e < '(c,)'::entry, greatest(e, '(c,)') from (select (c, a)::entry e from t) s order by e;
select s from (select d, x from t) s order by s;
-- One record can have names of both kinds.
create type nest as (gone int, e entry, p pair[], c name);
alter type nest drop attribute gone;
create table both_kinds as select c, d from unnest('{ä,b,B}'::text[]) c, unnest('{ä,b,B}'::text[]) d;
alter table both_kinds alter c type name, alter d type name collate "default";
select array_agg(c || d collate "C" order by row(c, d)), array_agg(c || d collate "C" order by row(1, d, c)),
    array_agg(c || d collate "C" order by row(row(d), row(c, d))), array_agg(c || d collate "C" order by (c, d)::pair),
    array_agg(c || d collate "C" order by (null, array[(c, d)::pair], '')::nest), max(array[(c, d)::pair]) from both_kinds;
select b, b < '(b,b)'::both_kinds, least(b, '(b,b)') from both_kinds b order by b desc;
select r from (select row(d, c) r from both_kinds where c < 'c' union all select row(d, c) from both_kinds where c > 'c') s order by r;
\c :home
drop database name_collation;
