-- An open cursor returns the fields that its transaction has given a type.
\pset format unaligned
create type size as (w int, h int);
create type parcel as (sizes size[]);
create table crate (k int primary key, s size);
insert into crate select i, (i, i * 10)::size from generate_series(1, 6) i;
create function height(s size) returns int language plpgsql as 'begin return s.h; end';
create function cube(n int) returns size language plpgsql as $$
begin return json_populate_record(null::size, json_build_object('w', n, 'h', n, 'd', n)); end $$;
begin;
declare c scroll cursor for
    select s, row(array[s])::parcel, row(k, s), (s).h, height(s), to_json(s) -> 'h' as json from crate order by k;
declare unread cursor for select (k, 0)::size, cube(k) from crate order by k;
declare held cursor with hold for select s from crate order by k;
fetch c;
alter type size add attribute d int;
fetch c;
fetch unread;
savepoint three;
alter type size drop attribute w;
fetch c;
fetch prior from c;
rollback to three;
fetch 2 from c;
commit;
fetch held;
close held;
do $$
declare
    c cursor for select k, s from crate where k < 3 order by k;
    r record;
begin
    open c;
    alter type size drop attribute w;
    fetch c into r;
    raise info '%', to_json(r);
    close c;
    for r in c loop
        raise info '%', to_json(r);
        execute format('alter type size add attribute x%s int', r.k);
    end loop;
end $$;

-- So it does for the stored rows of another table.
create table shape (a int, b int);
create table drawing as select (1, 2)::shape;
begin;
declare c cursor for table drawing;
alter table shape drop a, add c text;
fetch c;
commit;

-- Its expressions see them too. A dropped field is NULL.
create extension hstore;
create type span as (lo int, mid text, hi int);
create table spans (k int primary key, s span, t span, j json);
insert into spans select i, (i, 'm', 9)::span, (null, 'm', 9)::span, '{"lo": 1, "hi": 2, "step": 3}' from generate_series(1, 5) i;
create function same(s span) returns span language plpgsql as 'begin return s; end';
create function top(s span) returns int language sql as 'select 1; select s.hi';
begin;
declare shown cursor for select s::text, array[s]::text, format('%s', row(k, s)), to_jsonb(s), hstore(s) from spans order by k;
declare tested cursor for select (s).lo, (s).hi, t is not null, s = t, s is distinct from t, array[s] @> array[t] from spans order by k;
declare called cursor for select same(s), (same(s)).hi, same(s) = s, top(s) from spans order by k;
declare built cursor for select json_populate_record(s, j), (s::text::span).hi, s #= 'hi=>4' from spans order by k;
declare grouped cursor for select s, count(*) from spans group by s;
declare filtered cursor for select count(*) from spans where (s).lo is null and s = t;
declare summed cursor for select sum((s).lo), sum((s).hi) from spans;
declare begun cursor for select k from spans where (s).lo > 0;
move begun;
alter type span drop attribute lo;
move all begun;
\echo :ROW_COUNT
fetch shown; fetch tested; fetch 2 from called; fetch all from grouped; fetch filtered; fetch summed;
alter type span add attribute step int;
alter type span rename attribute mid to middle;
fetch shown; fetch tested; fetch built;
rollback;

-- A statement's own function changes the type.
create function run(command text) returns int language plpgsql as 'begin execute command; return 1; end';
begin;
select s::text, run('alter type span drop attribute if exists lo'), s::text, (s).hi, s, top(s) from spans where k = 1;
rollback;

-- A held cursor follows the changes of other sessions.
create type extent as (w int, h int);
create temp table own_extents as select (g, -g)::extent e from generate_series(1, 2) g;
create table extents as table own_extents;
declare own cursor with hold for select e, array[e] from own_extents order by 1;
declare shared cursor with hold for select e from extents order by 1;
\! psql -Xqc 'alter type extent drop attribute w'
fetch own; fetch shared;
\! psql -Xqc 'alter type extent add attribute d int'
fetch own; fetch shared;
