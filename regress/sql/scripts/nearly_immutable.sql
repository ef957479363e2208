-- skaidb: calls that PostgreSQL 16 calls immutable, and that only gateways evaluate.
create table visit (id int primary key, at timestamptz, weight float8, raw bytea,
  day timestamptz generated always as (date_trunc('day', at, 'Europe/Berlin')) stored,
  label text generated always as ('w' || weight) stored);
insert into visit select g, '2024-05-01 23:00+00'::timestamptz + g * interval '1 day', g / 4.0, int4send(g) from generate_series(1, 300) g;
create unique index one_a_day on visit (date_trunc('day', at, 'Europe/Berlin'));
create index by_text on visit ((weight::text)) where raw::text <> '';
create index by_year on visit using gin (to_tsvector('simple', 'y ' || date_part('day', at at time zone 'UTC')::text));
create index by_age on visit (age(at, '2000-01-01 00:00+00'));
select day, label from visit where id = 1;
insert into visit values (0, '2024-05-03 08:00+00');
insert into visit values (0, '2024-05-03 08:00+00', 9.5, '')
  on conflict (date_trunc('day', at, 'Europe/Berlin')) do update set weight = excluded.weight returning id, label;
set enable_seqscan = off;
set timezone = 'Asia/Tokyo';
create function uses(query text, index text) returns boolean language plpgsql as $$
declare plan json;
begin
  execute 'explain (format json) ' || query into plan;
  return plan::text ~ index;
end $$;
select id from visit where date_trunc('day', at, 'Europe/Berlin') = '2024-05-03 22:00+00';
select uses($$select id from visit where date_trunc('day', at, 'Europe/Berlin') = '2024-05-03 22:00+00'$$, 'one_a_day');
select id from visit where weight::text = '9.5' and raw::text <> '' order by 1;
select uses($$select id from visit where weight::text = '9.5' and raw::text <> ''$$, 'by_text');
select pg_get_indexdef('one_a_day'::regclass);
-- These depend on the session in PostgreSQL too.
create index on visit (date_trunc('day', at));
create index on visit ((at::text));
create index on visit ((array[weight]::text));
create table parted (x float8) partition by list ((x::text));
