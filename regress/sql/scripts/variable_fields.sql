-- skaidb: the expected output is from PostgreSQL 17, because 15 refuses two of the cases.
-- The variables and loops of a routine follow a change of their type's fields.
\pset format unaligned
create type size as (w int, h int, d int);
create table crate (k int primary key, s size);
insert into crate select i, (i, i * 10, i * 100)::size from generate_series(1, 3) i;
create function run(command text) returns int language plpgsql as 'begin execute command; return 1; end';
begin;
do $$
declare
    v size := (1, 2, 3);
    many size[] := array[v, null];
    named record := v;
    copied record := named;
    nested record;
    whole crate;
begin
    select * into nested from crate where k = 1;
    select * into whole from crate where k = 2;
    alter type size drop attribute w;
    raise info '% % % % % %', v, many, named, copied, nested, whole;
    raise info '% % % % %', v.h, many[1].h, named.h, (nested.s).h, to_json(whole);
    raise info 'still there: % %', v.w, named.w;
    v.h := 20;
    named.w := 7;
    named.d := 30;
    alter type size add attribute label text;
    alter type size rename attribute d to depth;
    raise info '% % % %', to_json(v), to_json(named), named.w, named.d;
    insert into crate values (4, v), (5, many[1]);
end $$;
select * from crate order by k;
rollback;

-- A rollback brings a field back.
do $$
declare
    v size := (1, 2, 3);
    many size[] := array[v];
    later size;
begin
    begin
        alter type size drop attribute w, add attribute x text;
        v.d := 30;
        later := (5, 6, 'x');
        raise exception 'undo';
    exception when raise_exception then
        raise info '% % %', v, many, later;
    end;
end $$;

-- Loops, and a change by another routine.
begin;
do $$
declare
    r record;
    v size;
    n int;
begin
    for r in select k, s from crate order by k loop
        n := run(case r.k when 1 then 'alter type size drop attribute w' else 'select' end);
        raise info '% %', r, to_json(r.s);
    end loop;
    for r in select i, (i, random() * 0)::size s from generate_series(1, 12) i loop
        if r.i = 1 then alter type size add attribute x int; end if;
        if r.i in (2, 12) then raise info '%', r; end if;
    end loop;
    foreach v in array array(select s from crate order by k) loop
        if n = 1 then alter type size drop attribute h; end if;
        n := n + 1;
        raise info '% %', v, v.d;
    end loop;
    execute 'alter type size drop attribute d; select $1::text as t' into r using v;
    raise info '%', r;
end $$;
rollback;

-- Arguments and results.
create function narrowed(s size) returns size[] language plpgsql as $$
begin alter type size drop attribute w; return array[s]; end $$;
create function around(s size) returns table (n int, item size) language plpgsql as $$
begin item := s; n := 1; return next; alter type size drop attribute w; n := 2; return next; end $$;
create function in_sql(s size) returns text language sql as $$
alter type size drop attribute w; select s::text || s.h $$;
create procedure widen(inout s size) language plpgsql as $$
begin alter type size drop attribute w, add attribute x int; s := '(7,8,9)'; end $$;
begin; select narrowed((1, 2, 3)); rollback;
begin; select (narrowed((1, 2, 3)))[1].h; rollback;
begin; select *, (item).h from around((1, 2, 3)); rollback;
begin; select in_sql((1, 2, 3)); rollback;
begin; call widen((1, 2, 3)); rollback;
begin;
do $$ declare a size := (1, 2, 3); b size[]; begin b := a || narrowed(a); raise info '% %', a, b; end $$;
rollback;

-- The row type of a table, also if its primary key changes.
create table note (a int, b int, c text);
do $$
declare
    v note := (1, 2, 'c');
begin
    alter table note add primary key (b);
    alter table note drop a, add d int;
    insert into note values (v.*);
    alter table note drop constraint note_pkey;
    raise info '% %', v, v.c;
end $$;
table note;

-- The rows of a deferred trigger.
create function show() returns trigger language plpgsql as $$
begin raise info '% % %', old, new, (new.s).h; return null; end $$;
create constraint trigger show after update on crate initially deferred for each row execute function show();
begin;
update crate set s.h = 0 where k = 1;
alter type size drop attribute w;
commit;
-- A field that was assigned before its type changed is cast when it is stored. PostgreSQL refuses that.
create type reading as (amount text);
do $$
declare
    good reading := row('12');
    bad reading[] := array[row('twelve')];
begin
    alter type reading alter attribute amount type int;
    create table readings (r reading, rs reading[]);
    insert into readings (r) values (good);
    begin
        insert into readings (rs) values (bad);
    exception when invalid_text_representation then
        raise notice '%', sqlerrm;
    end;
end $$;
select (r).amount + 1, rs from readings;
-- So it is if another routine stores it, or if it comes from an older cursor.
create type gauge as (amount text);
set check_function_bodies = off;
create function keep_sql(k int, x gauge) returns int language sql as 'insert into gauges values (k, x) returning 1';
create function keep_pl(k int, x gauge) returns int language plpgsql as 'begin insert into gauges values (k, x); return 1; end';
begin;
declare older cursor for select row('3')::gauge g;
do $$
declare
    g gauge := row('1');
    n int;
begin
    alter type gauge alter attribute amount type int;
    create table gauges (k int, g gauge);
    n := keep_sql(1, g);
    perform keep_pl(2, g);
    n := keep_pl(3, g);
end $$;
do $$
declare
    c refcursor := 'older';
    r record;
begin
    fetch c into r;
    insert into gauges values (4, r.g);
end $$;
commit;
select k, (g).amount + 1 from gauges order by k;

-- The cast does not depend on the value's route, or on the kind of write.
create type dial as (x int, y varchar(9));
create function migrate() returns int language plpgsql as $$
begin
    alter type dial alter attribute x type text;
    create table dials (k int primary key, d dial);
    create table parted_dials (k int, d dial) partition by list (k);
    create table all_dials partition of parted_dials default;
    return 1;
end $$;
create function put(v dial, k int) returns void language plpgsql as $$
begin
    insert into dials values (k, v), (2, null);
    update dials set d = v where dials.k = 2;
    insert into dials values (3, null);
    insert into dials values (3, v) on conflict on constraint dials_pkey do update set d = excluded.d;
    insert into parted_dials values (4, v), (5, null);
    update parted_dials set d = v where d is null;
end $$;
declare held cursor with hold for select (34, 'b')::dial v from generate_series(1, 1);
select put((12, 'a'), migrate());
create function from_held() returns dial language plpgsql as $$
    declare c refcursor := 'held'; r record; begin fetch c into r; return r.v; end $$;
update dials set d = from_held() where k = 1;
select k, (d).x || '!', d = ('12', 'a')::dial from (table dials union all table parted_dials) d order by k;
create type tag as (name varchar(9), weight numeric);
do $$
declare
    fits tag := ('ab', 1.26);
    long tag := ('abcdefgh', 1);
begin
    alter type tag alter attribute name type varchar(2), alter attribute weight type numeric(3, 1);
    create table tags (t tag);
    insert into tags values (fits);
    begin
        insert into tags values (long);
    exception when string_data_right_truncation then
        raise notice '%', sqlerrm;
    end;
end $$;
table tags;
create type level as (n int);
declare levels scroll cursor with hold for select row(5)::level v from generate_series(1, 1);
alter type level alter attribute n type text;
create function old_level() returns level language plpgsql as $$
    declare c refcursor := 'levels'; r record; begin fetch first from c into r; return r.v; end $$;
create function stable_level() returns level stable language plpgsql as 'begin return old_level(); end';
create table tanks as select old_level() a, 1 b;
alter table tanks alter b type level using old_level(), add c level default old_level();
alter table tanks add d level default stable_level();
select (a).n || (b).n || (c).n || (d).n from tanks;
