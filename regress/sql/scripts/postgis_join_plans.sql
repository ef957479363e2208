-- skaidb: where spatial joins run. postgis_joins compares their answers with PostgreSQL's.
create extension postgis;
create table spot (id int primary key, p point, g geometry);
insert into spot select i, point(i / 100, i % 100), ST_Point(i / 100, i % 100) from generate_series(0, 9999) i;
create table zone (id int primary key, p box, g geometry);
insert into zone
select i, box(point(x, y), point(x + 5, y + 5)), ST_Segmentize(ST_MakeEnvelope(x, y, x + 5, y + 5), 0.0625)
from (select i, i / 15 * 6.0::float8 + 0.5 x, i % 15 * 6.0::float8 + 0.5 y from generate_series(0, 199) i) s;
analyze spot, zone;
create function method(query text, out steps text) language plpgsql as $$
declare
    line text;
begin
    for line in execute 'explain (analyze, costs off, timing off) ' || query loop
        steps := concat_ws(', ', steps, substring(line from '(\w+ Join|Passes: \d+|Joined At Gateway.*)(?: \(|$)'));
        steps := nullif(steps, '');
    end loop;
end $$;
-- The nodes join and count. The polygons need two requests.
select method('select count(*) from zone z join spot s on s.p <@ z.p');
select count(*) from zone z join spot s on s.p <@ z.p;
select method('select count(*) from zone z join spot s on ST_Contains(z.g, s.g)');
select count(*), sum(z.id) from zone z join spot s on ST_Contains(z.g, s.g);
-- A node cannot widen its own rows by a distance.
select method('select count(*) from zone z join spot s on ST_DWithin(z.g, s.g, s.id % 2)');
-- One row meets more rectangles than a node accepts, so the gateway takes over.
create table heap (id int primary key, p box);
insert into heap select i, '((0,0),(0.5,0.5))' from generate_series(1, 4200) i;
analyze heap;
select count(*) from heap h join spot s on s.p <@ h.p;
-- With an index, few rows are looked up, and each pass searches for its rectangles.
create index on spot using gist (g);
analyze spot;
select method('select s.id from zone z join spot s on ST_Contains(z.g, s.g) where z.id = 7');
set enable_seqscan = off;
select method('select count(*) from zone z join spot s on ST_DWithin(z.g, s.g, z.id % 2 * 0.6) where z.id >= 0');
select count(*) from zone z join spot s on ST_DWithin(z.g, s.g, z.id % 2 * 0.6) where z.id >= 0;
