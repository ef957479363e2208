-- The relations of postgis, and its functions that manage columns. All else is built in
-- (expr/extension/postgis/).

-- The script runs as a superuser, so no object of the target schema may stand in for a built-in one.
-- For the same reason, views and RETURN bodies call the extension's functions with the exact types.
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

-- The authority's code decides what a row means. Nodes and sessions do not read the standard rows again.
CREATE FUNCTION @extschema@._postgis_keep_standard_system() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF EXISTS (SELECT FROM skaidb.reference_systems() s WHERE s.srid = NEW.srid
            AND (s.auth_name, s.srid) IS DISTINCT FROM (upper(NEW.auth_name), NEW.auth_srid)) THEN
        RAISE feature_not_supported USING MESSAGE = format('standard SRID %s cannot be redefined', NEW.srid),
            HINT = 'Add a system with an SRID from 910000 to 998999.';
    END IF;
    RETURN NULL;
END $$;
CREATE TRIGGER keep_standard_system AFTER INSERT OR UPDATE ON @extschema@.spatial_ref_sys FOR EACH ROW
WHEN (NEW.srid < 910000 AND (NEW.auth_srid IS DISTINCT FROM NEW.srid
    OR upper(NEW.auth_name) IS DISTINCT FROM CASE WHEN NEW.srid < 32768 THEN 'EPSG' ELSE 'ESRI' END))
EXECUTE FUNCTION @extschema@._postgis_keep_standard_system();

-- A dump has the rows with any other SRID.
SELECT pg_extension_config_dump('@extschema@.spatial_ref_sys',
    format('WHERE NOT srid OPERATOR(pg_catalog.<@) %L::pg_catalog.int4multirange',
        range_agg(int4range(srid, srid + 1))))
FROM skaidb.reference_systems();

CREATE FUNCTION @extschema@.get_proj4_from_srid(integer) RETURNS text
LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
AS 'SELECT proj4text::text FROM @extschema@.spatial_ref_sys WHERE srid = $1';

-- ---- versions ----

CREATE FUNCTION @extschema@.postgis_full_version() RETURNS text LANGUAGE sql STABLE AS $$
SELECT pg_catalog.format('POSTGIS="%s" [EXTENSION] PGSQL="%s" GEOS="%s" PROJ="%s" LIBXML="%s" '
        'LIBJSON="%s" LIBPROTOBUF="%s" WAGYU="%s"',
    @extschema@.postgis_lib_version(), pg_catalog.current_setting('server_version_num')::integer / 10000 * 10,
    @extschema@.postgis_geos_version(), @extschema@.postgis_proj_version(), @extschema@.postgis_libxml_version(),
    @extschema@.postgis_libjson_version(), @extschema@.postgis_libprotobuf_version(),
    @extschema@.postgis_wagyu_version())
$$;

CREATE FUNCTION @extschema@.postgis_extensions_upgrade(target_version text DEFAULT NULL) RETURNS text
LANGUAGE plpgsql AS $$
BEGIN
    target_version := coalesce(target_version, @extschema@.postgis_lib_version());
    EXECUTE format('ALTER EXTENSION postgis UPDATE TO %L', target_version);
    RETURN format('Upgrade to version %s completed', target_version);
END $$;

-- ---- the views of columns ----

-- Before there were type modifiers, a check constraint such as st_srid(geom) = 4326 fixed a column's
-- property. This finds the number or the kind with which the text of constraints compares that function.
CREATE FUNCTION @extschema@._postgis_checked(checks text, column_name text, property text) RETURNS text
LANGUAGE sql IMMUTABLE PARALLEL SAFE
RETURN substring(split_part(checks, property || '(' || quote_ident(column_name) || ') = ', 2)
    FROM CASE property WHEN 'geometrytype' THEN '^''(?!ST_)(\w+)' ELSE '^(\d{1,6})\)' END);

CREATE FUNCTION @extschema@._postgis_checks(relation oid) RETURNS text LANGUAGE sql STABLE STRICT PARALLEL SAFE
RETURN (SELECT string_agg(pg_get_constraintdef(oid), ' ' ORDER BY conname) FROM pg_constraint
    WHERE conrelid = relation AND contype = 'c');

CREATE VIEW @extschema@.geometry_columns AS
SELECT current_database()::varchar(256) AS f_table_catalog, n.nspname AS f_table_schema,
    c.relname AS f_table_name, a.attname AS f_geometry_column,
    coalesce(nullif(@extschema@.postgis_typmod_dims(a.atttypmod), 2),
        @extschema@._postgis_checked(checks, a.attname::text, 'st_ndims'::text)::integer, 2) AS coord_dimension,
    coalesce(nullif(@extschema@.postgis_typmod_srid(a.atttypmod), 0),
        @extschema@._postgis_checked(checks, a.attname::text, 'st_srid'::text)::integer, 0) AS srid,
    coalesce(nullif(regexp_replace(upper(@extschema@.postgis_typmod_type(a.atttypmod)), 'ZM?$', ''), 'GEOMETRY'),
        @extschema@._postgis_checked(checks, a.attname::text, 'geometrytype'::text), 'GEOMETRY')::varchar(30) AS type
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute a ON a.attrelid = c.oid,
    LATERAL (SELECT string_agg(pg_get_constraintdef(oid), ' ' ORDER BY conname) FROM pg_constraint
        WHERE conrelid = c.oid AND contype = 'c' AND a.attnum = ANY (conkey)) constraints (checks)
WHERE a.atttypid = '@extschema@.geometry'::regtype AND NOT a.attisdropped
    AND c.relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT pg_is_other_temp_schema(n.oid)
    AND has_table_privilege(c.oid, 'SELECT');

CREATE VIEW @extschema@.geography_columns AS
SELECT current_database() AS f_table_catalog, n.nspname AS f_table_schema,
    c.relname AS f_table_name, a.attname AS f_geography_column,
    @extschema@.postgis_typmod_dims(a.atttypmod) AS coord_dimension,
    @extschema@.postgis_typmod_srid(a.atttypmod) AS srid,
    @extschema@.postgis_typmod_type(a.atttypmod) AS type
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute a ON a.attrelid = c.oid
WHERE a.atttypid = '@extschema@.geography'::regtype AND NOT a.attisdropped
    AND c.relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT pg_is_other_temp_schema(n.oid)
    AND has_table_privilege(c.oid, 'SELECT');

GRANT SELECT ON @extschema@.geometry_columns, @extschema@.geography_columns TO PUBLIC;

CREATE FUNCTION @extschema@.postgis_constraint_srid(geomschema text, geomtable text, geomcolumn text)
RETURNS integer LANGUAGE sql STABLE STRICT PARALLEL SAFE
RETURN @extschema@._postgis_checked(
    @extschema@._postgis_checks(to_regclass(format('%I.%I', geomschema, geomtable))::oid), geomcolumn, 'st_srid'::text)::integer;

CREATE FUNCTION @extschema@.postgis_constraint_dims(geomschema text, geomtable text, geomcolumn text)
RETURNS integer LANGUAGE sql STABLE STRICT PARALLEL SAFE
RETURN @extschema@._postgis_checked(
    @extschema@._postgis_checks(to_regclass(format('%I.%I', geomschema, geomtable))::oid), geomcolumn, 'st_ndims'::text)::integer;

CREATE FUNCTION @extschema@.postgis_constraint_type(geomschema text, geomtable text, geomcolumn text)
RETURNS varchar LANGUAGE sql STABLE STRICT PARALLEL SAFE
RETURN @extschema@._postgis_checked(
    @extschema@._postgis_checks(to_regclass(format('%I.%I', geomschema, geomtable))::oid), geomcolumn, 'geometrytype'::text)::varchar;

-- An empty schema stands for any, unless the table's name has one before a dot.
CREATE FUNCTION @extschema@.find_srid(varchar, varchar, varchar) RETURNS integer
LANGUAGE plpgsql STABLE STRICT PARALLEL SAFE AS $$
DECLARE
    dot integer := CASE WHEN $1 = '' THEN strpos($2, '.') ELSE 0 END;
    in_schema text := CASE WHEN dot > 0 THEN left($2, dot - 1) ELSE $1 END;
    result integer;
BEGIN
    SELECT srid INTO result FROM @extschema@.geometry_columns
    WHERE in_schema IN ('', f_table_schema) AND f_table_name = substr($2, dot + 1) AND f_geometry_column = $3
    ORDER BY array_position(current_schemas(true), f_table_schema), f_table_schema;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'geometry_columns has no column "%" of a table "%"', $3, $2;
    END IF;
    RETURN result;
END $$;

-- ---- adding, changing and dropping columns ----
-- The argument catalog_name is ignored, and an empty schema_name stands for the search path.

-- The name of a kind in a type modifier, or else as GeometryType returns it. NULL: no such kind.
CREATE FUNCTION @extschema@.postgis_type_name(geomname varchar, coord_dimension integer, use_new_name boolean DEFAULT true)
RETURNS varchar LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE AS $$
SELECT CASE WHEN use_new_name THEN kind || suffix ELSE upper(kind || old_suffix) END
FROM unnest(ARRAY['Geometry', 'Point', 'LineString', 'Polygon', 'MultiPoint', 'MultiLineString', 'MultiPolygon',
        'GeometryCollection', 'CircularString', 'CompoundCurve', 'CurvePolygon', 'MultiCurve', 'MultiSurface',
        'PolyhedralSurface', 'Triangle', 'Tin']) kind,
    (VALUES (2, '', ''), (3, 'Z', ''), (3, 'M', 'M'), (4, 'ZM', '')) forms (dimensions, suffix, old_suffix)
WHERE dimensions = coord_dimension AND upper(geomname) IN (upper(kind || suffix), upper(kind || old_suffix))
$$;

CREATE FUNCTION @extschema@._postgis_schema_of(schema_name text, table_name text) RETURNS text
LANGUAGE plpgsql STABLE STRICT AS $$
DECLARE
    result text;
BEGIN
    SELECT nspname INTO result FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
    WHERE c.oid = to_regclass(concat_ws('.', quote_ident(nullif(schema_name, '')), quote_ident(table_name)));
    IF NOT FOUND THEN
        RAISE EXCEPTION 'table "%" does not exist', concat_ws('.', nullif(schema_name, ''), table_name);
    END IF;
    RETURN result;
END $$;

CREATE FUNCTION @extschema@._postgis_known_srid(given integer) RETURNS integer LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
    IF given < 0 THEN
        RAISE NOTICE 'SRID % is taken as 0, the unknown system', given;
    ELSIF given > 0 AND NOT EXISTS (SELECT FROM @extschema@.spatial_ref_sys WHERE srid = given) THEN
        RAISE EXCEPTION 'spatial_ref_sys has no SRID %', given;
    END IF;
    RETURN greatest(given, 0);
END $$;

-- Returns the type modifier of a geometry column, or -1.
CREATE FUNCTION @extschema@._postgis_modifier_of(relation regclass, column_name text) RETURNS integer
LANGUAGE plpgsql STABLE STRICT AS $$
DECLARE
    result integer;
BEGIN
    SELECT atttypmod INTO result FROM pg_catalog.pg_attribute
    WHERE attrelid = relation AND attname = column_name AND atttypid = '@extschema@.geometry'::regtype;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'table % has no geometry column "%"', relation, column_name;
    END IF;
    RETURN result;
END $$;

-- The clause of ALTER TABLE that fixes a property ('srid', 'dims' or 'geotype') by a constraint.
CREATE FUNCTION @extschema@._postgis_enforce(column_name text, property text, value text) RETURNS text
LANGUAGE sql IMMUTABLE STRICT AS $$
SELECT format('ADD CONSTRAINT %I CHECK (%s.', 'enforce_' || property || '_' || column_name, '@extschema@')
    || format(CASE property WHEN 'srid' THEN 'st_srid(%I) = %s)' WHEN 'dims' THEN 'st_ndims(%I) = %s)'
        ELSE 'geometrytype(%I) = %L OR %1$I IS NULL)' END, column_name, value)
$$;

CREATE FUNCTION @extschema@.addgeometrycolumn(catalog_name varchar, schema_name varchar, table_name varchar,
    column_name varchar, new_srid_in integer, new_type varchar, new_dim integer, use_typmod boolean DEFAULT true)
RETURNS text LANGUAGE plpgsql STRICT AS $$
DECLARE
    kind text := @extschema@.postgis_type_name(new_type, new_dim, use_typmod);
    srid integer;
BEGIN
    IF kind IS NULL THEN
        RAISE EXCEPTION 'there is no geometry type "%" with % dimensions', new_type, new_dim;
    END IF;
    srid := @extschema@._postgis_known_srid(new_srid_in);
    schema_name := @extschema@._postgis_schema_of(schema_name, table_name);
    EXECUTE format('ALTER TABLE %I.%I ADD COLUMN %I %s.geometry', schema_name, table_name, column_name, '@extschema@')
        || CASE WHEN use_typmod THEN format('(%s, %s)', kind, srid) ELSE concat_ws(', ', '',
            @extschema@._postgis_enforce(column_name, 'srid', srid::text),
            @extschema@._postgis_enforce(column_name, 'dims', new_dim::text),
            @extschema@._postgis_enforce(column_name, 'geotype', nullif(kind, 'GEOMETRY'))) END;
    RETURN format('%s.%s.%s SRID:%s TYPE:%s DIMS:%s ', schema_name, table_name, column_name, srid, new_type, new_dim);
END $$;

CREATE FUNCTION @extschema@.addgeometrycolumn(schema_name varchar, table_name varchar, column_name varchar,
    new_srid integer, new_type varchar, new_dim integer, use_typmod boolean DEFAULT true)
RETURNS text LANGUAGE sql STRICT
AS $$ SELECT @extschema@.addgeometrycolumn(''::varchar, $1, $2, $3, $4, $5, $6, $7) $$;

CREATE FUNCTION @extschema@.addgeometrycolumn(table_name varchar, column_name varchar,
    new_srid integer, new_type varchar, new_dim integer, use_typmod boolean DEFAULT true)
RETURNS text LANGUAGE sql STRICT
AS $$ SELECT @extschema@.addgeometrycolumn(''::varchar, ''::varchar, $1, $2, $3, $4, $5, $6) $$;

CREATE FUNCTION @extschema@.dropgeometrycolumn(catalog_name varchar, schema_name varchar, table_name varchar,
    column_name varchar)
RETURNS text LANGUAGE plpgsql STRICT AS $$
BEGIN
    schema_name := @extschema@._postgis_schema_of(schema_name, table_name);
    PERFORM @extschema@._postgis_modifier_of(format('%I.%I', schema_name, table_name)::regclass, column_name);
    EXECUTE format('ALTER TABLE %I.%I DROP COLUMN %I', schema_name, table_name, column_name);
    RETURN format('%s.%s.%s effectively removed.', schema_name, table_name, column_name);
END $$;

CREATE FUNCTION @extschema@.dropgeometrycolumn(schema_name varchar, table_name varchar, column_name varchar)
RETURNS text LANGUAGE sql STRICT AS $$ SELECT @extschema@.dropgeometrycolumn('', $1, $2, $3) $$;

CREATE FUNCTION @extschema@.dropgeometrycolumn(table_name varchar, column_name varchar)
RETURNS text LANGUAGE sql STRICT AS $$ SELECT @extschema@.dropgeometrycolumn('', '', $1, $2) $$;

-- Here an empty schema_name stands for the current schema alone.
CREATE FUNCTION @extschema@.dropgeometrytable(catalog_name varchar, schema_name varchar, table_name varchar)
RETURNS text LANGUAGE plpgsql STRICT AS $$
BEGIN
    schema_name := coalesce(nullif(schema_name, ''), current_schema()::varchar);
    EXECUTE format('DROP TABLE IF EXISTS %I.%I', schema_name, table_name);
    RETURN format('%s.%s dropped.', schema_name, table_name);
END $$;

CREATE FUNCTION @extschema@.dropgeometrytable(schema_name varchar, table_name varchar)
RETURNS text LANGUAGE sql STRICT AS $$ SELECT @extschema@.dropgeometrytable('', $1, $2) $$;

CREATE FUNCTION @extschema@.dropgeometrytable(table_name varchar)
RETURNS text LANGUAGE sql STRICT AS $$ SELECT @extschema@.dropgeometrytable('', '', $1) $$;

-- It relabels the values, and transforms no coordinates.
CREATE FUNCTION @extschema@.updategeometrysrid(catalogn_name varchar, schema_name varchar, table_name varchar,
    column_name varchar, new_srid_in integer)
RETURNS text LANGUAGE plpgsql STRICT AS $$
DECLARE
    in_schema text := @extschema@._postgis_schema_of(schema_name, table_name);
    relation text := format('%I.%I', in_schema, table_name);
    modifier integer := @extschema@._postgis_modifier_of(relation::regclass, column_name);
    srid integer := @extschema@._postgis_known_srid(new_srid_in);
    relabelled text := format('%s.st_setsrid(%I, %s)', '@extschema@', column_name, srid);
BEGIN
    IF @extschema@.postgis_constraint_srid(in_schema, table_name, column_name) IS NULL THEN
        EXECUTE format('ALTER TABLE %s ALTER COLUMN %I TYPE %s.geometry(%s, %s) USING %s',
            relation, column_name, '@extschema@', @extschema@.postgis_typmod_type(modifier), srid, relabelled);
    ELSE
        EXECUTE format('ALTER TABLE %s DROP CONSTRAINT %I', relation, 'enforce_srid_' || column_name);
        EXECUTE format('UPDATE %s SET %I = %s', relation, column_name, relabelled);
        EXECUTE format('ALTER TABLE %s %s', relation, @extschema@._postgis_enforce(column_name, 'srid', srid::text));
    END IF;
    RETURN format('%s.%s.%s SRID changed to %s', in_schema, table_name, column_name, srid);
END $$;

CREATE FUNCTION @extschema@.updategeometrysrid(varchar, varchar, varchar, integer)
RETURNS text LANGUAGE sql STRICT AS $$ SELECT @extschema@.updategeometrysrid('', $1, $2, $3, $4) $$;

CREATE FUNCTION @extschema@.updategeometrysrid(varchar, varchar, integer)
RETURNS text LANGUAGE sql STRICT AS $$ SELECT @extschema@.updategeometrysrid('', '', $1, $2, $3) $$;

-- Restricts each unrestricted geometry column of a table to what its first value is. A column whose other
-- values differ stays as it is, with a warning. Returns the number of changed columns.
CREATE FUNCTION @extschema@.populate_geometry_columns(tbl_oid oid, use_typmod boolean DEFAULT true)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
    column_name text;
    sample @extschema@.geometry;
    changed integer := 0;
BEGIN
    FOR column_name IN
        SELECT attname FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_class c ON c.oid = attrelid
        WHERE c.oid = tbl_oid AND relkind IN ('r', 'p') AND atttypid = '@extschema@.geometry'::regtype
            AND atttypmod < 0 AND attinhcount = 0
            AND (use_typmod OR @extschema@._postgis_checked(@extschema@._postgis_checks(attrelid), attname, 'st_srid') IS NULL)
        ORDER BY attnum
    LOOP
        EXECUTE format('SELECT %I FROM %s WHERE %1$I IS NOT NULL LIMIT 1', column_name, tbl_oid::regclass) INTO sample;
        IF sample IS NULL THEN
            RAISE WARNING 'column "%" of % has no value from which to take a type', column_name, tbl_oid::regclass;
            CONTINUE;
        END IF;
        BEGIN
            EXECUTE format('ALTER TABLE %s ', tbl_oid::regclass) || CASE WHEN use_typmod
                THEN format('ALTER COLUMN %I TYPE %s.geometry(%s%s, %s)', column_name, '@extschema@',
                    substr(@extschema@.st_geometrytype(sample), length('ST_') + 1),
                    (ARRAY['', 'M', 'Z', 'ZM'])[@extschema@.st_zmflag(sample) + 1], @extschema@.st_srid(sample))
                ELSE concat_ws(', ',
                    @extschema@._postgis_enforce(column_name, 'srid', @extschema@.st_srid(sample)::text),
                    @extschema@._postgis_enforce(column_name, 'dims', @extschema@.st_ndims(sample)::text),
                    @extschema@._postgis_enforce(column_name, 'geotype', @extschema@.geometrytype(sample))) END;
            changed := changed + 1;
        EXCEPTION WHEN data_exception OR check_violation OR feature_not_supported OR duplicate_object THEN
            RAISE WARNING 'could not restrict column "%" of %: %', column_name, tbl_oid::regclass, SQLERRM;
        END;
    END LOOP;
    RETURN changed;
END $$;

CREATE FUNCTION @extschema@.populate_geometry_columns(use_typmod boolean DEFAULT true)
RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    relation oid;
    probed integer := 0;
    changed integer := 0;
BEGIN
    FOR relation IN
        SELECT DISTINCT c.oid FROM pg_catalog.pg_class c JOIN pg_catalog.pg_attribute ON attrelid = c.oid
        WHERE atttypid = '@extschema@.geometry'::regtype AND relkind IN ('r', 'p', 'v') AND relpersistence <> 't'
        ORDER BY 1
    LOOP
        probed := probed + 1;
        changed := changed + @extschema@.populate_geometry_columns(relation, use_typmod);
    END LOOP;
    RETURN format('probed:%s inserted:%s', probed, changed);
END $$;

-- ---- estimates ----

-- The statistics leave out large values, so this reads a sample of about 30,000 rows, with the caller's
-- privileges. A geography gives longitudes and latitudes.
CREATE FUNCTION @extschema@.st_estimatedextent(text, text, text, boolean) RETURNS @extschema@.box2d
LANGUAGE plpgsql STABLE STRICT AS $$
DECLARE
    relation regclass := concat_ws('.', quote_ident(nullif($1, '')), quote_ident($2));
    kind "char";
    total float8;
    result @extschema@.box2d;
BEGIN
    SELECT relkind, reltuples INTO kind, total FROM pg_catalog.pg_class WHERE oid = relation;
    IF kind IN ('r', 'p', 'm') THEN
        EXECUTE format('SELECT %s.st_extent(%I::%1$s.geometry) FROM %3$s %s TABLESAMPLE SYSTEM (%s) REPEATABLE (0)',
            '@extschema@', $3, CASE WHEN $4 AND kind <> 'p' THEN 'ONLY' END, relation,
            100 * 30000 / greatest(total, 30000)) INTO result;
    END IF;
    IF result IS NULL THEN
        RAISE WARNING 'there is no estimate for column "%" of %', $3, relation;
    END IF;
    RETURN result;
END $$;

CREATE FUNCTION @extschema@.st_estimatedextent(text, text, text) RETURNS @extschema@.box2d
LANGUAGE sql STABLE STRICT AS $$ SELECT @extschema@.st_estimatedextent($1, $2, $3, false) $$;

CREATE FUNCTION @extschema@.st_estimatedextent(text, text) RETURNS @extschema@.box2d
LANGUAGE sql STABLE STRICT AS $$ SELECT @extschema@.st_estimatedextent('', $1, $2, false) $$;
