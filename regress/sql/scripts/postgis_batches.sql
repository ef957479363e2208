create extension postgis;
-- Calls of GEOS and PROJ for many rows give what single calls give, and raise no error for a row that is not reached.
create table spot (id int primary key, g geometry);
insert into spot select i, ST_Point(i / 1000.0 - 2, case when i = 2900 then 200 else 52 end, 4326) from generate_series(1, 3000) i;
update spot set g = null where id % 97 = 0;
create function moved(g geometry, srid int) returns geometry language plpgsql volatile as 'begin return ST_Transform(g, srid); end';
select count(*), count(*) filter (where ST_AsEWKB(ST_Transform(g, 27700)) = ST_AsEWKB(moved(g, 27700))) from spot where id < 1500;
-- Calls that depend on each other, and several systems in one batch.
select count(*), max(ST_Distance(g, ST_Transform(ST_PointOnSurface(ST_Transform(g, (array[27700, 2154, 3035])[id % 3 + 1])), 4326))) < 1e-6
from spot where id < 2500;
select sum(ST_NPoints(ST_Buffer(g, 1, id % 3 + 1))), count(*) filter (where ST_Touches(ST_MakeEnvelope(-1.5, 52, 0.5, 53, 4326), ST_MakeLine(g, ST_Translate(g, 0, -1))))
from (select * from spot order by id offset 0) s;
-- Row 2900 has no projection.
select count(m) from (select ST_Transform(g, 27700) m from (select * from spot order by id offset 0) s limit 2899) t;
select id from (select * from spot order by id offset 0) s where ST_X(ST_Transform(g, 27700)) * 0 + id > 2897 limit 2;
select count(case when id <> 2900 then ST_Transform(g, 27700) end), count(ST_Transform(g, 27700)) filter (where id <> 2900) from spot;
-- Effects stop at the row that fails.
create sequence reached;
do $$ begin
	perform nextval('reached'), ST_Transform(g, 27700) from (select * from spot order by id offset 0) s;
exception when others then null;
end $$;
select currval('reached');
-- An error of the input follows the rows before it.
select count(m) from (select ST_Transform(g, 27700) m from (select g, 1 / (id - 700) x from (select * from spot order by id offset 0) s offset 0) t
	where x < 9 limit 699) u;
create table moved_spot (id int primary key, g geometry);
insert into moved_spot select id, ST_Transform(g, 27700) from spot where id < 2000;
update moved_spot set g = ST_Transform(g, 4326) where id % 2 = 0;
select ST_SRID(m.g), count(*), max(ST_Distance(ST_Transform(m.g, 4326), s.g)) < 1e-6 from moved_spot m join spot s using (id) group by 1 order by 1;
-- Beside a subquery.
select count(*) from spot s where id < 500 and ST_X(ST_Transform(g, 27700)) > 0 and (select max(id) from moved_spot m where m.id = s.id + 1) % 2 = 0;
-- A subquery that calls a library first runs for a late row.
select count(ST_Transform(g, 27700)), sum(case when id > 300 then ST_SRID(ST_Transform(g, (select ST_SRID(ST_Transform(g, 2154)) from spot where id = 5))) end)
from spot where id < 900;
