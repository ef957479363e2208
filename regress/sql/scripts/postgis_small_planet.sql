-- skaidb
-- PostGIS's index assumes the size of the earth, and misses rows here.
CREATE EXTENSION postgis;
INSERT INTO spatial_ref_sys (srid, proj4text) VALUES (910014, '+proj=longlat +R=1000');

-- On a small planet, a distance spans many more degrees than on the earth.
CREATE TABLE crater (id int PRIMARY KEY, spot geography(Point, 910014));
INSERT INTO crater SELECT i, ST_Point(i % 60, i / 60, 910014) FROM generate_series(0, 2999) i;
CREATE INDEX ON crater USING gist (spot);
ANALYZE crater;
SELECT count(*) FROM crater WHERE ST_DWithin(spot, 'SRID=910014;POINT(10 10)', 100);
SELECT count(*) FROM crater WHERE ST_DWithin(spot, ST_Point(10, 10, 910014)::geography, 100);
SELECT round(max(ST_Distance(spot, 'SRID=910014;POINT(0 0)'))) FROM crater;
SELECT id FROM crater ORDER BY spot <-> 'SRID=910014;POINT(10.1 10.3)' LIMIT 2;
SELECT count(*) FROM crater p, crater q WHERE p.id < 3 AND ST_DWithin(p.spot, q.spot, 20);
SELECT count(*) FROM crater WHERE ST_Distance(spot, 'SRID=910014;POINT(10 10)') <= 100;
