-- pg_depend and DROP agree: a DROP removes exactly what pg_depend leads to.
set client_min_messages = warning;
create schema s;
create type s.mood as enum ('low', 'high');
create function s.twice(int) returns int immutable return $1 * 2;
create function s.fire() returns trigger language plpgsql as 'begin return new; end';
create sequence s.numbers;
create domain s.small as int default nextval('s.numbers') check (s.twice(value) < 100);
create type s.pair as (m s.mood, n int);
create table s.item (id int primary key, n serial, code text, m s.mood default 'low', sizes s.small[],
    a int check (s.twice(a) > 0), b int default nextval('s.numbers'), c int, d int, e int, f int);
create unique index item_code on s.item (code) include (f);
create index item_twice on s.item (s.twice(c)) where d > 0;
create table s.line (id int generated always as identity, item int references s.item,
    code text references s.item (code), n int, double int generated always as (s.twice(n)) stored);
create view s.codes as select code, m from s.item;
create view s.outer_codes as select code from s.codes;
create view s.grouped as select id, e from s.item group by id;
create view s.nested as with g as (select (select e from s.item group by id limit 1)) select 1 from g;
create materialized view s.totals as select sum(s.twice(b)) from s.item;
create function s.largest(s.mood default 'low') returns int begin atomic select max(c) from s.item; end;
create function s.takes_row(s.item) returns int language sql as 'select 1';
create trigger changed before update of a on s.item for each row when (s.twice(new.e) > 0) execute function s.fire();
create constraint trigger late after insert on s.line from s.item for each row execute function s.fire();
create policy known on s.line using (n > 0 and exists (select from s.item where d = 1));
create table s.whole (k int, v int) partition by list (s.twice(k));
create table s.piece partition of s.whole for values in (2);
create index whole_v on s.whole (v);
create trigger each_piece after update of v on s.whole for each row execute function s.fire();

create view edges as select * from pg_depend,
    pg_describe_object(classid, objid, objsubid) name,
    pg_describe_object(refclassid, refobjid, refobjsubid) needed
    where objid >= 16384 and name !~ 'toast|RI_Constraint';

-- An object takes its columns with it, and an internal part takes its owner.
create function predicted(target text) returns setof text language sql as $$
    with recursive e as materialized (select * from edges),
    steps as materialized (
        select needed cause, name effect from e
        union select name, needed from e where deptype = 'i'
        union select regexp_replace(c, '^column \w+ of (composite )?', ''), c
            from e, unnest(array[name, needed]) c where c ~ '^column'),
    gone(name) as (select target union select effect from gone join steps on cause = name)
    select name from gone where name !~ '^column' $$;

create function try(target text, command text, out dropped int, out disagree text[]) language plpgsql as $$
declare
    objects text[] := array(select distinct name from edges where name !~ '^column');
    expected text[] := array(select predicted(target));
    remaining text[];
begin
    execute command || ' cascade';
    remaining := array(select name from edges);
    select count(*) filter (where o <> all (remaining)),
        array_agg(o order by o) filter (where (o = any (remaining)) = (o = any (expected)))
        into dropped, disagree from unnest(objects) o;
end $$;

create view trials as select 'begin' b, format('select * from try(%L, %L)', target, command), 'rollback' r from (
    select t, 'drop ' || t from unnest(array['schema s', 'type s.mood', 'type s.small', 'sequence s.numbers',
        'function s.twice(integer)', 'function s.fire()', 'table s.item', 'table s.whole', 'view s.codes',
        'index s.item_code', 'index s.whole_v']) t
    union select format('column %s of table s.%s', c, t), format('alter table s.%s drop %s', t, c)
        from (values ('item', '{n,code,a,b,c,d,e,f}'::text[]), ('line', '{n}')) v(t, cs), unnest(cs) c
    union select 'constraint item_pkey on table s.item', 'alter table s.item drop constraint item_pkey'
) t(target, command) order by target;

-- Renames and TRUNCATE leave the dependencies as they are.
create table earlier as select name, needed, deptype from edges;
alter table s.item rename to article;
truncate s.article, s.line, s.whole restart identity;
alter table s.article rename to item;
select * from earlier except select name, needed, deptype from edges;

\pset format unaligned
\pset tuples_only
select * from trials \gexec

-- Lookups by key return what a scan returns.
create table scanned as select * from pg_depend where objid >= 16384;
create function found(key text, value oid) returns setof text language plpgsql as $$
begin
    return query execute format('select d::text from pg_depend d where %I = %s', key, value);
end $$;
select count(*) > 50, count(*) filter (where rows <> array(
        select r from found(key, value) r where key = 'objid' or r = any (rows) order by 1))
    from (select key, value, array_agg(s::text order by s::text) as rows
        from scanned s, lateral (values ('objid', objid), ('refobjid', refobjid)) k(key, value) group by 1, 2) t;
