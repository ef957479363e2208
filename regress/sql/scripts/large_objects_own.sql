-- skaidb: a user's function hides a function of large objects
CREATE FUNCTION lo_get(oid) RETURNS bytea LANGUAGE sql RETURN 'a'::bytea;
SELECT lo_get(id) AS mine, pg_catalog.lo_get(id) AS real FROM lo_from_bytea(0, 'b') id;
