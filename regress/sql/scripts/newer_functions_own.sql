-- skaidb: UUIDs as in PostgreSQL 18, and users' routines that are named like the newer functions.
\pset format unaligned
\pset tuples_only on
select uuid_extract_version(uuidv4()), uuid_extract_version(uuidv7()), uuid_extract_timestamp('017f22e2-79b0-7cc3-98c4-dc0c0c07398f');
select uuid_extract_timestamp(uuidv7()) between now() - interval '1 min' and now() + interval '1 min',
  uuid_extract_timestamp(uuidv7(shift => '-10 days')) between now() - interval '241 hours' and now() - interval '239 hours';
select uuidv7('-100 years');
select uuidv7('9000 years');
select uuidv7('infinity');
create table event (id uuid primary key default uuidv7(), n int);
insert into event (n) select generate_series(1, 2000);
select count(*), count(*) filter (where n <> place) from (select n, row_number() over (order by id) as place from event) e;
-- The user's routines are preferred, also with other argument types.
create view built_in as select any_value(n) > 0 as positive, to_bin(5) from event;
create function uuidv7() returns uuid language sql as $$ select '00000000-0000-7000-8000-000000000000'::uuid $$;
create function random(numeric, numeric) returns text language sql as $$ select 'mine' $$;
create function to_bin(int) returns text language sql as $$ select 'mine' $$;
create function keep(anyelement, anyelement) returns anyelement language sql as $$ select $2 $$;
create aggregate any_value(anyelement) (sfunc = keep, stype = anyelement);
select uuidv7(), random(1, 2), to_bin(5), any_value(n order by n), pg_catalog.any_value(n order by n), pg_catalog.to_bin(5) from event;
create view own as select uuidv7(), any_value(n order by n) from event;
select * from own, built_in;
select uuid_extract_version(uuidv7('1 day'));
drop aggregate any_value(anyelement);
-- Earlier releases stored the fields that now hold an infinity as finite.
create table span (v interval primary key);
insert into span values ('infinity'), ('-infinity'), ('2147483647 mons 2147483647 days 9223372036854775806 us'),
  ('2147483647 mons 2147483647 days 9000000000000000001 us'), ('-2147483648 mons -2147483648 days -9223372036854775807 us');
select v, isfinite(v) from span order by v;
select isfinite(interval '2147483647 mons 2147483647 days 9000000000000000000 us' + '1 us');
-- An immutable function cannot use the session's zone.
select jsonb_path_query('"2024-01-01 12:00:00+01"', '$.time_tz()');
select '$. 1_000. 0x1F'::jsonpath;
