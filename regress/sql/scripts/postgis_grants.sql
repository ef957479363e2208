-- skaidb
-- A dump of PostGIS names functions that skaidb lacks. Only those are skipped.
\set VERBOSITY terse
GRANT ALL ON FUNCTION public.st_wrapx(integer) TO PUBLIC;
CREATE EXTENSION postgis;
CREATE SCHEMA other;
GRANT ALL ON FUNCTION public.st_wrapx(geom public.geometry, wrap double precision, move double precision) TO PUBLIC;
REVOKE ALL ON FUNCTION public.overlaps_2d(public.box2df, public.box2df) FROM PUBLIC;
GRANT ALL ON FUNCTION public.geometry(path) TO PUBLIC;
GRANT ALL ON FUNCTION other.st_wrapx(integer) TO PUBLIC;
GRANT ALL ON FUNCTION public.st_nothing(integer) TO PUBLIC;
GRANT ALL ON FUNCTION public.st_area(integer) TO PUBLIC;
-- A user's function of such a name is treated as any other.
CREATE FUNCTION _postgis_mine() RETURNS int RETURN 1;
CREATE FUNCTION st_wrapx(int) RETURNS int RETURN 1;
REVOKE ALL ON FUNCTION public.st_wrapx(int) FROM PUBLIC;
SELECT has_function_privilege('public', 'st_wrapx(int)', 'execute');
REVOKE ALL ON ALL FUNCTIONS IN SCHEMA public FROM PUBLIC;
SELECT proname, has_function_privilege('public', oid, 'execute'), pg_get_function_identity_arguments(oid)
FROM pg_proc WHERE proname IN ('_postgis_mine', '_postgis_checks', 'st_3ddwithin') ORDER BY 1;
SELECT 'POINT(0 0)'::geometry |=| 'POINT(0 0)'::geometry;
-- Both forms of ST_ClusterKMeans have the same privileges.
CREATE ROLE postgis_grants_guest;
CREATE TABLE spot AS SELECT 'POINT(0 0)'::geometry g;
GRANT SELECT ON spot TO PUBLIC;
SET ROLE postgis_grants_guest;
SELECT ST_ClusterKMeans(g, 1) OVER () FROM spot;
RESET ROLE;
GRANT EXECUTE ON FUNCTION st_clusterkmeans(geometry, int, float8) TO PUBLIC;
SET ROLE postgis_grants_guest;
SELECT ST_ClusterKMeans(g, 1) OVER () FROM spot;
RESET ROLE;
REVOKE EXECUTE ON FUNCTION st_clusterkmeans(geometry, int) FROM PUBLIC;
SELECT pronargs, proacl, has_function_privilege('public', oid, 'execute') FROM pg_proc WHERE proname = 'st_clusterkmeans' ORDER BY 1;
DROP ROLE postgis_grants_guest;
