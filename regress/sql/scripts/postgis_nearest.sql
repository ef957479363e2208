-- Nearest neighbours and distance searches through an index.
create extension postgis;
create table place (id int primary key, kind int, g geometry, h geography);
insert into place select i, i % 7, p, p from generate_series(0, 4049) i, ST_Point(i / 45 * 4 - 179 + i % 7 * 0.01, i % 45 * 4 - 88 + i % 11 * 0.01, 4326) p;
insert into place values (-1, 9, null, null), (-2, 9, 'SRID=4326;POINT EMPTY', 'POINT EMPTY'),
  (-3, 9, 'SRID=4326;LINESTRING(178 1,179 3)', 'LINESTRING(179 2,-179.5 2)');
create index by_g on place using gist (g);
create index by_h on place using gist (h);
analyze place;
create function uses(query text) returns bool language plpgsql as $$
declare line text;
begin
  for line in execute 'explain ' || query loop
    if line ~ 'by_[gh]' then return true; end if;
  end loop;
  return false;
end $$;
select uses($$select id from place order by g <-> ST_Point(1, 2, 4326) limit 3$$),
       uses($$select id from place order by 'POINT(1 2)' <-> h limit 3$$),
       uses($$select id from place where ST_DWithin('POINT(1 2)', h, 1000)$$),
       uses($$select id from place where h && 'POLYGON((1 2,3 2,3 4,1 2))'$$);

select id from place order by g <-> ST_Point(10.3, 20.2, 4326) limit 3;
select id from place where kind = 3 order by g <-> ST_Point(-900, 20.2, 4326) limit 3;
select id from place order by g <#> ST_MakeEnvelope(10.3, 21, 10.4, 21.5, 4326) limit 2;
select id, round(h <-> 'POINT(-179.9 1.5)') from place order by h <-> 'POINT(-179.9 1.5)' limit 4;
select id from place order by h <-> 'POINT(30 89.9)' limit 3;
select id from place where ST_DWithin(h, 'POINT(180 0)', 350000) order by h <-> 'POINT(180 0)' limit 9;
select count(*) from place where ST_DWithin(h, 'POINT(0 -90)', 300000);
select count(*) from place where h && 'POLYGON((0 80,120 80,-120 80,0 80))';
select id from place where h && 'POLYGON((175 -3,-177 -3,-177 5,175 5,175 -3))' order by 1;
select id from place order by g <-> (select g from place where id = 2000) limit 3;

-- Values without a distance come last.
select g <-> ST_Point(178, 0, 4326) from place where kind = 9 order by 1 limit 3;
select h <-> 'POINT(0 0)' is null from place where kind = 9 order by h <-> 'POINT(0 0)' limit 3;
select count(*) from (select from place order by g <-> 'SRID=4326;POINT EMPTY' limit 3) s;

-- For each outer row, with parameters, and with a distance from another table.
select a.id, b.id from place a, lateral (select id from place where id <> a.id order by g <-> a.g limit 1) b
where a.id between 100 and 105 order by 1;
select a.id, array(select id from place b where kind < 3 order by b.h <-> a.h, id limit 2) from place a
where a.id between 4020 and 4025 order by 1;
prepare near(geography, float8) as select id from place where ST_DWithin(h, $1, $2) order by 1;
execute near('POINT(1 0)', 450000);
execute near(null, 450000);
create table reach (metres float8);
insert into reach values (1), (50000), (450000);
select metres, count(id) from reach left join place on ST_DWithin(h, 'POINT(1 0)', metres) group by 1 order by 1;

-- A transaction's own writes, and a cursor.
begin;
insert into place values (5000, 0, ST_Point(10.3, 20.25, 4326), 'POINT(180 1.5)');
delete from place where id = 2142;
select id from place order by g <-> ST_Point(10.3, 20.2, 4326) limit 3;
declare c cursor for select id from place order by h <-> 'POINT(-179.9 1.5)';
fetch 3 from c;
rollback;

-- A cursor goes on from searches to rings with a radius, and ends with the values that have no distance.
create function walk(origin geometry, writes bool, out n int, out in_order bool) language plpgsql as $$
declare
  c cursor for select g <-> origin from place order by g <-> origin;
  d float8;
  before float8 = 0;
begin
  n = 0;
  in_order = true;
  open c;
  loop
    fetch c into d;
    exit when not found;
    n = n + 1;
    in_order = in_order and coalesce(d, 'inf') >= before;
    before = coalesce(d, 'inf');
    if writes and n = 20 then update place set kind = kind where id = 1; end if;
  end loop;
  close c;
end $$;
select * from walk(ST_Point(10.3, 20.2, 4326), false);
select * from walk(ST_Point(-900, 20.2, 4326), true);
select p.id from place p join reach on metres = p.kind order by g <-> ST_Point(-900, 20.2, 4326) limit 3;
