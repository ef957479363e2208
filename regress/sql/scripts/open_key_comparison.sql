-- skaidb: a key of an open table is compared in one way, whatever the plan
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
create table mixed (primary key (k));
insert into mixed (k, n) values (1, 1), (1.0, 2), ('1'::text, 3), (1::float8, 4), ('1'::jsonb, 5), ('1'::char(1), 6),
    (0.1::float8 + 0.2::float8, 7), (true, 8), (date '2024-01-01', 9), ('1.0'::text, 10), (2.50, 11), (b'1', 12);
create table dated (primary key (k));
insert into dated (k, n) values (date '2024-01-01', 1);
create table timed (primary key (k));
insert into timed (k, n) values (timestamptz '2024-01-01', 1);
create function found(t text, condition text) returns text language plpgsql as $$
declare
    query text := 'select array_agg(n order by n) from ' || t || ' where ' || condition;
    by_key text;
    by_scan text;
begin
    execute query into by_key;
    execute query || ' or n = 99' into by_scan;
    return case when by_key is distinct from by_scan then concat(by_key, ' but ', by_scan) else by_key end;
end $$;
select c, found('mixed', c) from unnest(array['k = 1', 'k = 1.0', 'k = ''01''', 'k in (1, 2.5)', 'k = any (array[2.50, 1.0])',
    'k = (select 1)', 'k = 0.30000000000000004', 'k = true', 'k = ''2024-01-01''']) c;
select t, c, found(t, c) from unnest(array['dated', 'timed']) t,
    unnest(array['k = date ''2024-01-01''', 'k = timestamp ''2024-01-01''', 'k = timestamp ''2024-01-01 12:00''']) c order by 1, 2;
select array_agg(n order by n) from (values (1)) v (i) join mixed on k = i;
select array_agg(n order by n) from (select n from mixed where k = 1.0 for update) s;
-- A pinned transaction sees only the literal's type.
begin atomic partition (k = 1);
select array_agg(n order by n) from mixed where k = 1;
commit;

-- For a program of 0.5.0 a lookup also finds equal numbers.
set skaidb.compatibility_level = 11;
select array_agg(n order by n) from mixed where k = 1;
update mixed set m = 0 where k = 2.5 returning n;
reset skaidb.compatibility_level;
update mixed set m = 0 where k = 2.5 returning n;
delete from mixed where k = 1;
select array_agg(n order by n) from mixed;
