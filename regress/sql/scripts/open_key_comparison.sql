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

-- A key of char(n) is compared with a text without its padding.
create table padded (primary key (k));
insert into padded (k) values ('a'::char(3)), ('b'::char(3)), ('c'::char(3));
select count(*) from padded where k = 'a'::text;
select count(*) from padded where k = 'a'::text or k = 'b'::text;
select count(*) from padded where k = any (array['a', 'b']::text[]);
select count(*) from padded where k in (select 'a'::name union all select 'b'::name);

-- Several numbers can equal one float.
create table rounded (primary key (k));
create index on rounded (i);
insert into rounded (k, i) values (0.1, 9007199254740992), (0.10000000000000000001, 9007199254740993), (2.0, 2);
select count(*) from rounded where k = 0.1::float8;
select count(*) from rounded where k = any (array[0.1, 2]::float8[]);
select count(*) from rounded where i = 9007199254740992::float8;
set skaidb.compatibility_level = 11;
select count(*) from rounded where k = 0.1::float8 or k = 2::float8;
select count(*) from rounded where k = 0.1::float8 or k > 1;
select count(*) from rounded where k in (select 0.1::float4 union all select 2::float4);
explain (costs off) select * from rounded where k = 2::float8;
reset skaidb.compatibility_level;

-- An OR on one column must not turn the condition on a mixed one into a lookup.
create table pair (primary key (a, b));
insert into pair (a, b) values (1, 1);
insert into pair (a, b) values (1, 1.0);
set skaidb.compatibility_level = 11;
select count(*) from pair where (a = 1 or a = 2) and b = 1;
reset skaidb.compatibility_level;
