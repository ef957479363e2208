-- Rows that a user adds to spatial_ref_sys: their names in GeoJSON and GML, and their ellipsoids.
CREATE EXTENSION postgis;
INSERT INTO spatial_ref_sys VALUES (910010, 'ACME', 910010, NULL, '+proj=longlat +ellps=GRS80'),
    (910011, 'ACME', 7, NULL, '+proj=longlat +a=3396190 +b=3376200'), (910012, NULL, NULL, NULL, '+proj=longlat +datum=NAD27'),
    (910013, NULL, NULL, 'GEOGCS["a",DATUM["b",SPHEROID["c",6000000,200]],PRIMEM["Greenwich",0],UNIT["degree",0.0174532925199433]]', NULL),
    (910014, NULL, NULL, NULL, '+proj=longlat +R=1000');

CREATE TABLE message (id int PRIMARY KEY, json text, gml text);
INSERT INTO message SELECT srid + 100 * options, ST_AsGeoJSON(ST_Point(1, 2, srid), 9, options),
    format('<Point srsName="EPSG:%s"><coordinates>1,2</coordinates></Point>', srid)
FROM generate_series(910010, 910011) srid, unnest('{2,4}'::int[]) options;
SELECT json, ST_SRID(ST_GeomFromGeoJSON(json)), ST_AsEWKT(ST_GeomFromGML(gml)) FROM message ORDER BY id;
SELECT count(*) FROM message WHERE ST_SRID(ST_GeomFromGeoJSON(json)) = 910011 AND ST_SRID(ST_GeomFromGML(gml)) = 910011;
SELECT ST_SRID(ST_GeomFromGeoJSON('{"type":"Point","crs":{"type":"name","properties":{"name":"ACME:8"}},"coordinates":[1,2]}'));

SELECT srid, round(ST_Distance(ST_Point(0, 0, srid)::geography, ST_Point(1, 1, srid)::geography)::numeric, 2)
FROM generate_series(910010, 910014) srid;

-- The PROJ text of a standard system has the shift of its datum.
SELECT srid, ST_Distance(ST_Transform(p, srid), ST_SetSRID(ST_Transform(p, proj4text), srid)) < 10
FROM (VALUES (2056, ST_Point(8.5, 47.3, 4326)), (27700, ST_Point(-1, 52, 4326)), (28992, ST_Point(5, 52, 4326)),
    (27572, ST_Point(2, 47, 4326)), (31370, ST_Point(4, 51, 4326))) v (srid, p) JOIN spatial_ref_sys USING (srid) ORDER BY 1;
-- An added system among the numbers of EPSG keeps its own authority.
INSERT INTO spatial_ref_sys VALUES (15000, 'ACME', 15, NULL, '+proj=longlat +ellps=GRS80');
SELECT ST_AsGeoJSON(ST_Point(1, 2, 15000));
