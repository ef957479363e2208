-- ST_Transform, and the systems that users define.
create extension postgis;

select srid, ST_AsEWKT(ST_Transform(g, srid), 3), ST_AsText(ST_Transform(ST_Transform(g, srid), 4326), 6)
from (select 'SRID=4326;LINESTRING(13.4 52.5 7,-2 -10 8)'::geometry g) s,
    unnest(array[4326, 3857, 25832, 32633, 32733, 3035, 3395, 4978]) srid order by 1;
select ST_AsText(ST_Transform('SRID=4326;MULTIPOINT M (190 51 3,-180 0 4)'::geometry, 3857), 3),
    ST_AsText(ST_Transform('SRID=3857;POINT(3e7 3e7)'::geometry, 4326), 9),
    ST_AsEWKT(ST_Transform('SRID=4326;POLYGON EMPTY'::geometry, 25832));
select ST_AsEWKT(ST_Transform(g, '+proj=utm +zone=32 +datum=WGS84'), 3), ST_AsEWKT(ST_Transform(g, 'EPSG:4326', 'EPSG:3035'), 3),
    ST_AsEWKT(ST_Transform(g, '+proj=longlat +datum=WGS84', 32632), 3), ST_Transform(g, 'EPSG:4326', 99)
from (select ST_Point(9, 50, 4326) g) s;

-- A zone of UTM equals the general projection with its parameters, near the zone and far from it.
select count(*), max(ST_Distance(ST_Translate(ST_SetSRID(ST_Transform(g, 32732), 0), 1, 0), ST_Transform(g, tmerc))) < 1e-7,
    max(ST_Distance(ST_Transform(ST_Transform(g, 32732), 4326), g)) < 1e-9
from (select ST_Point(x, y, 4326) g from generate_series(-21, 39, 5) x, generate_series(-88, 88, 11) y) s,
    (select '+proj=tmerc +lon_0=9 +k=0.9996 +x_0=500001 +y_0=10000000 +datum=WGS84'::text tmerc) p;

-- A new row works at once.
begin;
insert into spatial_ref_sys values (910001, null, null, null, '+proj=tmerc +lat_0=50 +lon_0=10 +datum=WGS84'),
    (910002, 'own', 7, null, '+proj=longlat +ellps=bessel');
select ST_AsEWKT(ST_Transform(ST_Point(10.01, 50.01, 4326), 910001), 3);
commit;
select ST_AsEWKT('SRID=910002;POINT(1 2)'::geography);

-- Indexes, generated columns, checks and conversions.
create table t (id int primary key, g geometry(Point, 4326),
    local geometry generated always as (ST_Transform(g, 910001)) stored, check (ST_X(ST_Transform(g, 25832)) > 0));
insert into t (id, g) select i, ST_Point(9 + i / 100.0, 50, 4326) from generate_series(1, 200) i;
insert into t (id, g) values (0, ST_Point(-20, 50, 4326));
create index on t (round(ST_X(ST_Transform(g, 3035))));
update t set g = ST_Point(10, 51, 4326) where id = 7;
select id, ST_AsText(local, 3) from t where round(ST_X(ST_Transform(g, 3035))) = 4321000 order by id;
select count(*), round(avg(ST_X(ST_Transform(g, 25832)))) from t where ST_Y(ST_Transform(g, 3857)) < 6.5e6;
create table u (id int primary key, g geometry(Point, 4326));
insert into u select id, g from t;
alter table u alter g type geometry(Point, 910001) using ST_Transform(g, 910001);
select count(*) from t join u using (id) where t.local = u.g;
delete from u where ST_X(ST_Transform(g, 4326)) > 10.005;
select count(*) from u;
