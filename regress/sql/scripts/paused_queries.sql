-- Queries whose reader runs other statements between their rows.
\set VERBOSITY sqlstate
\pset format unaligned
\pset tuples_only on
create sequence s;
create table t (id int primary key, tag text, at timestamptz);
insert into t select g, 'a', '2020-01-01 00:00+00' from generate_series(1, 30) g;
-- An SQL function in a select list computes only the rows that are read.
create function draws(n int) returns setof bigint language sql
    as $$ select setval('s', 1, false); select nextval('s') from generate_series(1, n) $$;
select draws(9) limit 2;
select currval('s');
select * from draws(9) limit 1;
select currval('s');
select draws(g), currval('s') from generate_series(0, 2) g;
create function endless() returns table (n int, word text) language sql stable set app.tag = 'own' as $$
    with recursive r (n) as (select 1 union all select n + 1 from r) select n, current_setting('app.tag') from r $$;
set app.tag = 'a';
select endless(), current_setting('app.tag') limit 2;
create function fails() returns setof int language sql as 'select 6 / (3 - g) from generate_series(1, 4) g';
select fails() limit 2;
select fails();
create function touch() returns setof int language sql as 'update t set at = at returning nextval(''s'')::int * 0';
select touch() limit 1;
select currval('s');
create function ids() returns setof int language sql as 'select id from t order by id';
begin;
insert into t select ids() + 100;
declare c cursor with hold for select ids();
declare d cursor for select draws(5);
fetch c;
fetch d;
savepoint p;
fetch c;
fetch d;
rollback to p;
select nextval('s');
fetch d;
delete from t where id > 100;
create table side ();
commit;
move 56 in c;
fetch all from c;
close c;
create function wipe() returns int language plpgsql as 'begin truncate t; return 1; end';
select ids() + wipe();
-- Cursors see the parameters of each fetch, and key ranges those of the first.
begin;
set local app.id = 1;
declare c cursor for select tag from t where tag = current_setting('app.tag');
declare k cursor for select id from t where id = current_setting('app.id')::int;
declare n cursor for select count(*) from t where tag = current_setting('app.tag');
declare m scroll cursor for select at::text from t order by 1;
declare h cursor with hold for select at::text from t;
fetch c;
set local app.tag = 'b';
set local app.id = 7;
set local timezone = 'Asia/Tokyo';
fetch c;
fetch k;
fetch n;
fetch absolute 2 from m;
commit;
fetch h;
close h;
-- So do loops, which read ten rows ahead in a function.
create function walk(query text, action text) returns text language plpgsql as $$
declare
    v text;
    seen text := '';
begin
    for v in execute query loop
        seen := seen || v;
        execute action;
    end loop;
    raise 'undo';
exception when raise_exception then
    return seen;
end $$;
select walk($$select current_setting('app.tag') from t$$, 'set app.tag = b');
select walk($$select tag from t where tag = current_setting('app.tag')$$, 'set app.tag = b');
select walk($$select tag from (table t offset 0) v where tag = current_setting('app.tag')$$, 'set app.tag = b');
select walk($$select tag from (table t union all table t) v where tag = current_setting('app.tag')$$, 'set app.tag = b');
select walk('select extract(hour from at) from t', 'set timezone = ''Asia/Tokyo''');
select walk('select tag from t for update', 'delete from t');
select walk('select t.tag from t join t u using (id) for update of t', 'delete from t');
do $$
declare
    c cursor for select extract(hour from at) as h from t limit 2;
begin
    for r in c loop
        raise notice '%', r.h;
        set local timezone = 'Asia/Tokyo';
    end loop;
end $$;
-- A filter sees what the triggers of earlier rows have set.
create function retag() returns trigger language plpgsql as 'begin set local app.tag = b; return new; end';
create trigger retag before update on t for each row execute function retag();
update t set at = null where tag = current_setting('app.tag') returning tag;
-- The same holds for a trigger that only a partition has.
\set VERBOSITY terse
create table whole (id int primary key, tag text) partition by range (id);
create table middle partition of whole default partition by range (id);
create table leaf partition of middle default;
insert into whole select id, tag from t;
create trigger retag before update on leaf for each row execute function retag();
update whole set tag = tag where tag = current_setting('app.tag') returning tag;
do $$
declare
    v text;
begin
    for v in select current_setting('app.tag') from t limit 2 loop
        raise notice '%', v;
        update whole set tag = tag where id = 1;
    end loop;
end $$;
