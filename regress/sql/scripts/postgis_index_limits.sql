-- skaidb: what spatial indexes refuse, and plans without values.
create extension postgis;
create table parcel (g geometry, exclude using gist (g with &&));
create table parcel (g geometry, exclude using gist (g with ~=));
create table parcel (g geometry, exclude using gist (g gist_geometry_ops_nd with &&&));
create table parcel (h geography, exclude using spgist (h with &&));
create table parcel (id int primary key, g geometry, h geography);
insert into parcel select i, p, p from generate_series(0, 4999) i, ST_Point(i / 50, i % 50, 4326) p;
create index on parcel using gist (g);
create index on parcel using gist (h);
analyze parcel;
explain (generic_plan, costs off) select id from parcel where g && $1;
explain (generic_plan, costs off) select id from parcel where h && $1;
explain (generic_plan, costs off) select id from parcel where ST_DWithin(h, $1, $2);
explain (generic_plan, costs off) select id from parcel order by g <-> $1 limit 3;
explain (costs off) select id from parcel order by g <-> 'SRID=4326;POINT(1 2)' limit 3;
