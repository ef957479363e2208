-- Spatial joins give the same rows by every method: searched at the gateway, looked up
-- in an index, and broadcast to the nodes in one pass or several.
set client_min_messages = warning;
create extension postgis;
create table spot (id int primary key, kind int, reach float8, p point, g geometry, h geography);
insert into spot
select i, i % 7, i % 3 * 0.6, point(x, y), ST_Point(x, y), ST_Point(x + 160 - 360 * (x > 20)::int, y * 2 + 10)
from (select i, i * 37 % 401 / 10.0::float8 x, i * 91 % 397 / 10.0::float8 y from generate_series(1, 3000) i) s;
insert into spot values (-1, 0, 1, null, null, null), (-2, 0, null, '(1,1)', 'POINT EMPTY', 'POINT EMPTY');
create table zone (id int primary key, kind int, reach float8, p polygon, g geometry, h geography);
-- Together these exceed one request.
insert into zone
select i, i % 7, i % 4 * 0.5, polygon(box(point(x, y), point(x + 2, y + 1))),
       ST_Segmentize(ST_MakeEnvelope(x, y, x + 2, y + 1), 0.03125),
       ST_MakeLine(ST_Point(x + 159.03, y * 2 + 9.03), ST_Point(x + 161.03, y * 2 + 10.03))
from (select i, (i % 20)::float8 x, (i * 7 % 39)::float8 y from generate_series(1, 300) i) s;
insert into zone values (-1, 0, 1, null, null, null), (-2, 0, null, '((0,0),(9,9),(0,9))', 'POLYGON EMPTY', 'POINT EMPTY');
create table conditions (n serial, cond text);
insert into conditions (cond) values
    ('z.g && s.g'), ('ST_Contains(z.g, s.g)'), ('ST_Intersects(s.g, z.g) and s.kind = z.kind'),
    ('ST_DWithin(s.g, z.g, 0.25)'), ('ST_DWithin(s.g, z.g, z.reach)'), ('ST_DWithin(z.g, s.g, s.reach)'),
    ('0.25 > z.g <-> s.g'), ('ST_DWithin(s.h, z.h, 30000) and z.id < 100'),
    ('ST_Touches(z.g, s.g) or z.id = s.id'), ('z.g && s.g and ST_DWithin(z.h, s.h, 90000)'),
    ('z.p @> s.p'), ('s.p <-> z.p <= z.reach');
create function answers(cond text, out pairs text, out outer_rows bigint, out spots bigint, out lonely bigint)
language plpgsql as $$
begin
    execute 'select count(*) || '' '' || sum(s.id * z.id) from zone z join spot s on ' || cond into pairs;
    execute 'select count(*) from spot s left join zone z on z.id < 9 and (' || cond || ')' into outer_rows;
    execute 'select count(*) from spot s where exists (select from zone z where z.id < 9 and (' || cond || '))' into spots;
    execute 'select count(*) from zone z where z.id < 9 and not exists (select from spot s where ' || cond || ')' into lonely;
end $$;
analyze spot, zone;
create table unindexed as select n, (a).* from conditions, answers(cond) a;
select cond, pairs, outer_rows, spots, lonely from unindexed join conditions using (n) order by n;
create view differences as select n, (a).* from conditions, answers(cond) a except table unindexed;
create index on spot using gist (g);
create index on spot using gist (h);
create index on spot using gist (p);
analyze spot;
table differences;
set enable_hashjoin = off;
table differences;
reset enable_hashjoin;
-- Each pass sees the transaction's own writes once.
begin;
update spot set g = ST_Translate(g, 1, 1) where id % 100 = 0;
delete from spot where id % 100 = 1;
insert into spot (id, g) values (5000, 'POINT(1.5 7.5)');
select count(*), sum(s.id * z.id) from zone z join spot s on ST_Contains(z.g, s.g);
select z.id, count(*) from zone z join spot s on ST_Contains(z.g, s.g) group by 1 order by 2 desc, 1 limit 3;
rollback;
