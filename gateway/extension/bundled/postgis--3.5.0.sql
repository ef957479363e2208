-- The relations of postgis, and its functions that manage columns. All else is built in
-- (expr/extension/postgis/).

-- The script runs as a superuser, so no object of the target schema may stand in for a built-in one.
SET LOCAL search_path = pg_catalog, pg_temp;

CREATE TABLE @extschema@.spatial_ref_sys (
    srid integer PRIMARY KEY CHECK (srid > 0 AND srid <= 998999),
    auth_name varchar(256),
    auth_srid integer,
    srtext varchar(2048),
    proj4text varchar(2048)
);
INSERT INTO @extschema@.spatial_ref_sys
SELECT srid, auth_name, srid, srtext, proj4text FROM skaidb.reference_systems();

GRANT SELECT ON @extschema@.spatial_ref_sys TO PUBLIC;
GRANT INSERT, UPDATE, DELETE ON @extschema@.spatial_ref_sys TO @extowner@;

-- A dump has the rows with any other SRID.
SELECT pg_extension_config_dump('@extschema@.spatial_ref_sys',
    format('WHERE NOT srid OPERATOR(pg_catalog.<@) %L::pg_catalog.int4multirange',
        range_agg(int4range(srid, srid + 1))))
FROM skaidb.reference_systems();
