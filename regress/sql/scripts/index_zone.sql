-- Indexes that read the rules of a time zone, which the gateway computes.
\set VERBOSITY terse
set timezone = 'UTC';
set enable_seqscan = off;
create function seeks(query text) returns boolean language plpgsql as $$
declare line text;
begin
	for line in execute 'explain ' || query loop
		if line ~ 'Seq Scan' then return false; end if;
	end loop;
	return true;
end $$;
create function local_day(timestamptz) returns date immutable language sql
	return ($1 at time zone 'Asia/Tokyo')::date;

create table visit (id int primary key, at timestamptz, zone text, n int);
insert into visit select g, timestamptz '2024-03-01' + g * interval '5 hours',
	'America/New_York', g from generate_series(1, 400) g;
create unique index concurrently on visit ((at at time zone 'Europe/Berlin'));
create index on visit (timezone(zone, at));
create index on visit (local_day(at));
create index on visit (n) where (at at time zone 'Europe/Berlin')::time < '06:00';
create index on visit using gist (tsrange(at at time zone 'Asia/Kolkata',
	at at time zone 'Asia/Kolkata' + interval '1 hour'));
create statistics visit_hours on (extract(hour from at at time zone 'Europe/Berlin')), n
	from visit;
analyze visit;

create table query (sql text);
insert into query select 'select id from visit where ' || c from (values
	($$at at time zone 'Europe/Berlin' = '2024-03-31 05:00'$$),
	($$at at time zone 'Europe/Berlin' between '2024-04-02' and '2024-04-02 12:00'$$),
	($$timezone(zone, at) = '2024-03-01 00:00'$$),
	($$local_day(at) = '2024-03-05'$$),
	($$(at at time zone 'Asia/Tokyo')::date = '2024-03-05'$$),
	($$n = 5 and (at at time zone 'Europe/Berlin')::time < '06:00'$$),
	($$tsrange(at at time zone 'Asia/Kolkata', at at time zone 'Asia/Kolkata'
		+ interval '1 hour') @> timestamp '2024-03-01 11:00'$$)) v (c);
create function ids(query text) returns int[] language plpgsql as $$
declare found int[];
begin
	execute 'select array(' || query || ' order by id + 0)' into found;
	return found;
end $$;
select seeks(sql), ids(sql) from query order by sql;

insert into visit values (0, '2024-03-01 05:00', 'UTC', 0);
insert into visit values (0, '2024-03-01 05:00', 'UTC', 0)
	on conflict ((at at time zone 'Europe/Berlin')) do update set n = -1 returning id, n;
insert into visit values (0, '2025-01-01', 'Nowhere', 0);
update visit set at = '2024-03-31 03:00' where id = 7;
delete from visit where id = 20;
reindex table visit;
select seeks(sql), ids(sql) from query order by sql;

create table log (id int, at timestamptz) partition by range (id);
create table log_1 partition of log for values from (0) to (10);
insert into log values (1, '2024-07-01');
create unique index on log (id, (at at time zone 'Europe/Berlin'));
create table log_2 partition of log for values from (10) to (20);
insert into log values (1, '2024-07-01'), (11, '2024-07-01'), (11, '2024-07-01')
	on conflict (id, (at at time zone 'Europe/Berlin')) do nothing;
alter table log alter at type timestamp using at at time zone 'Asia/Tokyo';
select *, at at time zone 'Europe/Berlin' from log order by id;
