-- The composite type geometry_dump, and the functions that return it.
create extension postgis;
create table shape (id int primary key, g geometry);
insert into shape values (1, 'SRID=4326;POINT(1 2 3)'), (2, 'LINESTRING(0 0,1 1,2 0)'),
  (3, 'POLYGON((0 0,4 0,4 4,0 0),(2 1,3 1,3 2,2 1))'), (4, 'MULTILINESTRING((0 0,1 1),EMPTY)'),
  (5, 'GEOMETRYCOLLECTION(POINT(1 1),GEOMETRYCOLLECTION(MULTIPOINT(5 5,6 6)),POLYGON((0 0,4 0,4 4,0 0)))'),
  (6, 'GEOMETRYCOLLECTION(POINT EMPTY)'), (7, null), (8, 'TIN(((0 0,0 1,1 0,0 0)))');
select id, d.path, ST_AsEWKT(d.geom) from shape, ST_Dump(g) d order by 1, 2;
select id, (ST_DumpPoints(g)).path, ST_AsEWKT((ST_DumpPoints(g)).geom) from shape order by 1, 2;
select id, path, ST_AsEWKT(geom) from shape, ST_DumpSegments(g) order by 1, 2;
select path, ST_AsEWKT(geom), n from shape, ST_DumpRings(g) with ordinality d (path, geom, n) where id = 3 order by n;
select (ST_Dump('COMPOUNDCURVE(CIRCULARSTRING(0 0,1 1,2 0),(2 0,0 0))')).*;
select ST_Dump('POINT(1 2)'), pg_typeof(ST_Dump('POINT(1 2)'));
select id, (d).path[1] from (select id, ST_Dump(g) d from shape) s where id > 3 order by 1, 2;

-- It is stored, built, compared and converted like any composite type.
create table kept (id int primary key, d geometry_dump, many geometry_dump[]);
insert into kept values (1, '("{1,2}","POINT(1 2)")', null), (2, row('{3}', ST_Point(3, 4)), array[(null, null)::geometry_dump]);
insert into kept select 10 + (d).path[1], d, array[d, d] from ST_Dump('MULTIPOINT(7 7,8 8)') d;
update kept set d.path = '{9}' where id = 2;
select id, (d).path, ST_AsText((d).geom), many from kept order by d;
select count(distinct d), count(*) filter (where d = many[1]) from kept;
select to_json(d) -> 'path' from kept where id = 1;
create view parts as select id, (ST_Dump(g)).geom from shape;
select count(*) from parts;
create function first_paths(g geometry) returns setof geometry_dump language plpgsql as $$
declare d geometry_dump;
begin
  for d in select * from ST_DumpPoints(g) limit 2 loop
    d.path := d.path || 0;
    return next d;
  end loop;
end $$;
select path, ST_AsText(geom) from first_paths('LINESTRING(0 0,1 1,2 0)') order by 1;
select typtype, typcategory, relkind, relnatts, reltype = t.oid, attname, atttypid::regtype
  from pg_type t join pg_class c on c.oid = typrelid join pg_attribute on attrelid = c.oid
  where typname = 'geometry_dump' and attnum > 0 order by attnum;
