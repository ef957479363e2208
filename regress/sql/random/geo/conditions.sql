-- The functions that the conditions in rules/ call. Only PostGIS runs them. They use
-- other methods than skaidb does, so that a wrong answer fails its condition.

-- Several testers may start at once.
select pg_advisory_xact_lock(1);

create or replace function near(x float8, y float8, tolerance float8) returns boolean
return abs(x - y) <= tolerance * greatest(1, abs(y));

-- ---- in the plane ----

-- The points, lines and polygons that are not empty.
create or replace function parts(g geometry) returns setof geometry language sql
as 'select geom from ST_Dump(g) where not ST_IsEmpty(geom)';

-- Polygons become their rings.
create or replace function edges(g geometry) returns geometry language plpgsql as $$ begin
return (select ST_Collect(case ST_Dimension(p) when 2 then ST_Boundary(p) else p end) from parts(g) p);
end $$;

create or replace function same_points(x geometry, y geometry) returns boolean language plpgsql as $$ begin
if ST_SRID(x) <> ST_SRID(y) or ST_IsEmpty(x) or ST_IsEmpty(y) then
    return ST_SRID(x) = ST_SRID(y) and ST_IsEmpty(x) and ST_IsEmpty(y);
end if;
select ST_Collect(p) into x from parts(ST_Force2D(x)) p;
select ST_Collect(p) into y from parts(ST_Force2D(y)) p;
return ST_Dimension(x) = ST_Dimension(y) and ST_HausdorffDistance(x, y) < 1e-7
    and near(ST_Area(x), ST_Area(y), 1e-7);
end $$;

-- Whether the shapes differ only in their empty members.
create or replace function same_vertices(x geometry, y geometry) returns boolean language plpgsql as $$ begin
return GeometryType(x) = GeometryType(y) and array(select ST_AsText(p, 6) from parts(x) p) = array(select ST_AsText(p, 6) from parts(y) p);
end $$;

create or replace function middle(g geometry) returns geometry
return ST_Point((ST_XMin(g) + ST_XMax(g)) / 2, (ST_YMin(g) + ST_YMax(g)) / 2);

-- PostGIS's box leaves out a hole outside its shell, and the middle of a straight arc.
create or replace function has_short_box(g geometry) returns boolean
return (select ST_XMin(g) > ST_XMin(p) or ST_XMax(g) < ST_XMax(p) or ST_YMin(g) > ST_YMin(p) or ST_YMax(g) < ST_YMax(p)
    from ST_Points(g) p);

-- The vertices, and the corners of the planar box with the first vertex's Z and M.
create or replace function extremes(g geometry) returns geometry
return coalesce((select ST_Points(ST_Collect(array[points, ST_Translate(p, ST_XMin(g) - ST_X(p), ST_YMin(g) - ST_Y(p)),
    ST_Translate(p, ST_XMax(g) - ST_X(p), ST_YMax(g) - ST_Y(p))])) from ST_Points(g) points, ST_GeometryN(points, 1) p
    where not ST_IsEmpty(g)), g);

create or replace function lies_on(point geometry, g geometry) returns boolean
return ST_DWithin(point, g, 1e-8) or ST_DWithin(point, edges(g), 1e-8);

create or replace function links(line geometry, x geometry, y geometry, length float8) returns boolean
return lies_on(ST_StartPoint(line), x) and lies_on(ST_EndPoint(line), y) and near(ST_Length(line), length, 1e-8);

create or replace function farthest(x geometry, y geometry) returns float8 language plpgsql as $$ begin
return (select max(ST_Distance(p.geom, q.geom)) from ST_DumpPoints(x) p, ST_DumpPoints(y) q);
end $$;

-- Whether a least-squares plane passes through all vertices of each polygon.
create or replace function is_flat(g geometry) returns boolean language plpgsql as $$ begin
return (select coalesce(bool_and(xx * yy - xy ^ 2 > 1e-9 * xx * yy
        and zz * (xx * yy - xy ^ 2) - yy * xz ^ 2 + 2 * xy * xz * yz - xx * yz ^ 2 <= 1e-13 * xx * yy * zz), true)
    from parts(g) p, lateral (
        select var_pop(x) xx, var_pop(y) yy, var_pop(z) zz, covar_pop(x, y) xy, covar_pop(x, z) xz, covar_pop(y, z) yz
        from ST_DumpPoints(p), ST_X(geom) x, ST_Y(geom) y, ST_Z(geom) z) v
    where ST_Dimension(p) = 2);
end $$;

-- The points of a shape that may be invalid, as valid parts. A polygon is its rings, and
-- what its shell encloses an odd number of times and no hole does.
create or replace function solid(g geometry) returns geometry language plpgsql as $$
declare
    p geometry;
    ring record;
    area geometry;
    pieces geometry[];
begin
for p in select ST_Force2D(parts(g)) loop
    if ST_IsValid(p, 0) then
        pieces := pieces || p;
        continue;
    end if;
    for ring in select * from ST_DumpRings(case ST_Dimension(p) when 2 then p end) loop
        ring.geom := ST_CollectionExtract(ST_MakeValid(ring.geom), 3);
        area := case ring.path[1] when 0 then ring.geom else ST_Difference(area, ring.geom) end;
    end loop;
    pieces := pieces || array(select parts(area) where ST_Dimension(p) = 2) || array(select parts(ST_MakeValid(edges(p))));
end loop;
return coalesce(ST_Collect(pieces), ST_SetSRID('POINT EMPTY'::geometry, ST_SRID(g)));
end $$;

-- Whether no point of y is farther from x than the margin.
create or replace function reaches(x geometry, y geometry, margin float8) returns boolean language plpgsql as $$ begin
select ST_Union(ST_Buffer(p, margin, 3)) into x from parts(x) p;
return (select coalesce(bool_and(coalesce(ST_Covers(x, p), false)), true) from parts(y) p);
end $$;

-- Slivers of polygons, which are thinner than two pixels, may come and go.
create or replace function same_pixels(x geometry, y geometry) returns boolean language plpgsql as $$ begin
if greatest(ST_Dimension(x), ST_Dimension(y)) = 2 then
    return ST_IsValid(x) is not false and ST_IsPolygonCCW(x) is not false
        and reaches(x, ST_Buffer(y, -1), 1) and reaches(y, ST_Buffer(x, -1), 1);
end if;
return ST_Dimension(x) = 1 and ST_Dimension(y) = 1 and reaches(x, y, 1.5) and reaches(y, x, 1.5)
    or (x is null or y is null) and ST_Length(coalesce(x, y)) between 0.5 and 1.5;
end $$;

-- Whether the pieces are small enough, and make up the shape.
create or replace function subdivides(pieces geometry[], g geometry, vertices int) returns boolean language plpgsql as $$ begin
g := ST_CollectionExtract(ST_Force2D(g));
return (select max(ST_NPoints(p)) <= coalesce(vertices, 256) and near(sum(ST_Area(p)), ST_Area(g), 1e-7)
    and reaches(ST_Collect(ST_Force2D(p)), g, 1e-6) and reaches(g, ST_Collect(ST_Force2D(p)), 1e-6) from unnest(pieces) p);
end $$;

-- The least distance in space between a vertex of one shape and the other shape.
create or replace function vertex_distance(x geometry, y geometry) returns float8 language plpgsql as $$ begin
return least((select min(ST_3DDistance(geom, y)) from ST_DumpPoints(x)), (select min(ST_3DDistance(geom, x)) from ST_DumpPoints(y)));
end $$;

-- ---- on the sphere ----

-- PostGIS keeps a transformation only if its systems have SRIDs.
create or replace function srid_of(projection text, lon int, lat int) returns int
return 901000 + 10000 * (projection = 'gnom')::int + 20 * (lon + 180) + lat;

create or replace procedure add_systems(lon int, lat int) language sql as $$
insert into spatial_ref_sys (srid, proj4text)
select srid_of(p, lon, lat), format('+proj=%s +lon_0=%s +lat_0=%s +R=1', p, lon, lat) from unnest('{gnom,aeqd}'::text[]) p
union all values (900000, '+proj=longlat +R=1') on conflict do nothing
$$;

create or replace function projected(g geometry, projection text, lon int, lat int) returns geometry
return ST_SetSRID(ST_Transform(ST_SetSRID(ST_Force2D(g), 900000), srid_of(projection, lon, lat)), 0);

create or replace function north(g geography) returns float8
return ST_YMax(ST_Segmentize(g, 1e4)::geometry);

create or replace function south(g geography) returns float8
return ST_YMin(ST_Segmentize(g, 1e4)::geometry);

-- In this projection, great circles are straight lines.
create or replace function gnomonic(g geography, lon int, lat int) returns geometry
return projected(g::geometry, 'gnom', lon, lat);

create or replace function covers(x geometry, y geometry) returns boolean
return not ST_IsEmpty(y) and reaches(solid(x), solid(y), 1e-11);

create or replace function touches_place(g geography, place geometry, lon int, lat int) returns boolean
return ST_DWithin(solid(gnomonic(g, lon, lat)), gnomonic(place::geography, lon, lat), 1e-9);

-- How far the edges of a shape can bend in a projection that is centred nearby.
create or replace function bend(g geometry) returns float8
return (select size ^ 2 * (0.3 + size) / 8 + 1e-9 from ST_Length(ST_BoundingDiagonal(g)) size);

-- Whether the shapes are too large for one zone of a projection, or close to its border.
create or replace function lacks_zone(x geography, y geography) returns boolean language plpgsql as $$
declare
    size float8 := (select max(ST_DistanceSphere(p.geom, q.geom)) / 111000
        from ST_DumpPoints(ST_Collect(ST_Force2D(x::geometry), ST_Force2D(y::geometry))) p,
            lateral (select ST_GeometryN(ST_Points(x::geometry), 1) geom) q);
begin
return size > 3 or (select min(srid) <> max(srid) from unnest(array[-1, 1]) way, abs(1e-3 + size / 2) step,
    _ST_BestSRID(ST_Translate(x::geometry, way * step, way * step), ST_Translate(y::geometry, way * step, way * step)) srid);
end $$;

create or replace function is_intersection(answer geometry, x geometry, y geometry) returns boolean language plpgsql as $$
declare
    margin float8 := bend(ST_Collect(x, y));
begin
answer := solid(answer);
x := solid(x);
y := solid(y);
return reaches(x, answer, margin) and reaches(y, answer, margin) and reaches(answer, (
    select ST_Collect(ST_Collect(ST_Intersection(ST_Buffer(p, -margin), q), ST_Intersection(p, ST_Buffer(q, -margin))))
    from parts(x) p, parts(y) q), margin);
end $$;

create or replace function is_buffer(answer geometry, g geometry, metres float8, style text, lon int, lat int)
returns boolean language plpgsql as $$
declare
    radius float8 := metres / 6371008.8;
    margin float8;
begin
answer := solid(projected(answer, 'aeqd', lon, lat));
g := projected(g, 'aeqd', lon, lat);
-- Which lobes of an invalid polygon GEOS keeps depends on the projection.
if not ST_IsValid(g, 0) and radius <= 0 then
    return reaches(ST_ConvexHull(g), answer, bend(g) + abs(radius));
end if;
g := ST_Buffer(g, radius, case when style ~ '^-?\d' then 'quad_segs=' || style else coalesce(style, '') end);
-- The scale grows away from the centre, and corners and caps turn with the grid.
margin := abs(radius) * (0.01 + 0.1 * coalesce(farthest(ST_Envelope(g), ST_Point(0, 0)), 0) ^ 2 + case when style in ('-1', '0', '1') then 0.3 when style <> '' then 0.15 else 0 end)
    + coalesce(bend(ST_Collect(g, answer)), 0);
return reaches(g, ST_Buffer(answer, -margin), margin) and reaches(answer, ST_Buffer(g, -margin), margin);
end $$;

-- The edges of all rings, in radians. `ring` is 0 for a shell.
create or replace function ring_edges(g geometry, out part bigint, out ring int, out x1 float8, out y1 float8, out x2 float8, out y2 float8)
returns setof record language sql as $$
select n, r.path[1], radians(ST_X(p)), radians(ST_Y(p)), radians(ST_X(q)), radians(ST_Y(q))
from parts(g) with ordinality v (polygon, n), ST_DumpRings(case ST_Dimension(polygon) when 2 then polygon end) r,
    ST_ExteriorRing(r.geom) line, generate_series(2, ST_NPoints(line)) i, ST_PointN(line, i - 1) p, ST_PointN(line, i) q
$$;

-- A ring's area is the sum of the areas between its edges and the equator.
create or replace function sphere_area(g geometry) returns float8 language plpgsql as $$ begin
return (select 6371008.771415059 ^ 2 * sum(area) from (
    select case ring when 0 then 2 else -2 end
        * abs(sum(atan(tan((x2 - x1) / 2) * sin((y1 + y2) / 2) / cos((y1 - y2) / 2)))) area
    from ring_edges(g) group by part, ring) v);
end $$;

-- The integral of the position over a ring's area is half the sum of its edges' normals, each
-- as long as its edge. Lines and points count only if there is no area.
create or replace function is_centroid(answer geometry, g geometry) returns boolean language plpgsql as $$
declare
    wanted geometry;
    area float8;
    size float8 := (select max(ST_DistanceSphere(geom, answer)) from ST_DumpPoints(g));
begin
select ST_Point(degrees(atan2(sum(y * sign), sum(x * sign))), degrees(atan2(sum(z * sign), sqrt(sum(x * sign) ^ 2 + sum(y * sign) ^ 2))), 4326),
    6371008.8 ^ 2 * sqrt(sum(x * sign) ^ 2 + sum(y * sign) ^ 2 + sum(z * sign) ^ 2) / 2 * sign(sum(sign * outward))
into wanted, area
from (select ring, sum(nx * weight) x, sum(ny * weight) y, sum(nz * weight) z
    from ring_edges(g), lateral (values (cos(y1) * sin(x1) * sin(y2) - sin(y1) * cos(y2) * sin(x2),
            sin(y1) * cos(y2) * cos(x2) - cos(y1) * cos(x1) * sin(y2), cos(y1) * cos(y2) * sin(x2 - x1))) n (nx, ny, nz),
        sqrt(nx ^ 2 + ny ^ 2 + nz ^ 2) sine, coalesce(asin(sine) / nullif(sine, 0), 0) weight
    group by part, ring) rings,
    lateral (select x * cosd(ST_Y(answer)) * cosd(ST_X(answer)) + y * cosd(ST_Y(answer)) * sind(ST_X(answer)) + z * sind(ST_Y(answer)) outward) o,
    sign(case ring when 0 then outward else -outward end);
if coalesce(abs(area), 0) < 1e-9 * size ^ 2 + 1e-2 then
    wanted := ST_Centroid(case when ST_Length(edges(g)) > 0 then ST_CollectionExtract(edges(g), 2) else ST_Points(g) end::geography)::geometry;
    area := size ^ 2 / 30;
elsif area < 0 then
    wanted := ST_Point(ST_X(wanted) - 180 * sign(ST_X(wanted)), -ST_Y(wanted), 4326);
end if;
-- The less area the rings leave, the more the flattening and the method matter.
return ST_DistanceSphere(answer, wanted) <= size * (1e-4 + 0.05 * size / 6371008.8) * greatest(1, size ^ 2 / nullif(abs(area), 0)) + 1e-3;
end $$;

-- Geographies with different first vertices sort as these points do.
create or replace function sorts_by_vertex(x geography, y geography, answer int) returns boolean language plpgsql as $$
declare
    p geometry := ST_Force2D(ST_GeometryN(ST_Points(x::geometry), 1));
    q geometry := ST_Force2D(ST_GeometryN(ST_Points(y::geometry), 1));
begin
if p is null or q is null or ST_DWithin(p, q, 1e-4) then
    return x::text <> y::text and answer <> 0 and (p is null = (q is null) or (answer < 0) = (p is null));
end if;
return sign(answer) = sign(geometry_cmp(p, q));
end $$;
