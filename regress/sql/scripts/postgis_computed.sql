-- skaidb: indexes and generated columns whose values can differ between hosts.
\set VERBOSITY terse
create extension postgis;
set enable_seqscan = off;
create table place (id int primary key, g geometry(Point, 4326),
	margin geometry generated always as (ST_Buffer(g, 0.5, 2)) stored);
insert into place select i, ST_Point(i / 20, i % 20, 4326) from generate_series(0, 399) i;
create index on_globe on place using gist ((g::geography));
create index on_map on place using gist (ST_Transform(g, 3035));
create index by_distance on place (round(ST_DistanceSphere(g, 'SRID=4326;POINT(0 0)')));
create index near_line on place (id desc)
	where ST_Touches(ST_Buffer(g, 1, 'endcap=square'), 'SRID=4326;LINESTRING(0 3,9 3)');
create function search(rest text, out index text, out ids int[]) language plpgsql as $$
declare line text;
begin
	for line in execute 'explain select id from place ' || rest loop
		index := coalesce(index, substring(line from 'on_globe|on_map|by_distance|near_line'));
	end loop;
	execute 'select array_agg(id order by id) from (select id from place ' || rest || ') s' into ids;
end $$;
create view searches as select s.* from (values
	($$where ST_DWithin(g::geography, 'POINT(5 5)', 120000)$$),
	($$order by g::geography <-> 'POINT(7.1 7.2)' limit 2$$),
	($$where ST_Transform(g, 3035) && ST_Expand(ST_Transform(ST_Point(5, 5, 4326), 3035), 10)$$),
	($$where round(ST_DistanceSphere(g, 'SRID=4326;POINT(0 0)')) between 100000 and 120000$$),
	($$where ST_Touches(ST_Buffer(g, 1, 'endcap=square'), 'SRID=4326;LINESTRING(0 3,9 3)')
		and id < 30 order by id desc$$)) v (rest), search(rest) s;
select * from searches order by index, ids;
update place set g = ST_Point(5, 5, 4326) where id = 1;
delete from place where id = 105;
reindex table place;
select * from searches order by index, ids;
select ST_Contains(margin, ST_Point(5.1, 5.1, 4326)) from place where id = 1;
create table by_area (g geometry) partition by range (ST_Area(g::geography));
create statistics s on (ST_Area(g::geography)), id from place; analyze place;
