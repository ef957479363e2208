-- Calls of a polymorphic function differ by the domains of their arguments.
CREATE DOMAIN amount AS int;
CREATE TABLE paid (id int PRIMARY KEY, a amount);
INSERT INTO paid VALUES (1, 5);
CREATE FUNCTION type_sql(anyelement) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT pg_typeof($1)::text';
CREATE FUNCTION type_pl(anyelement) RETURNS text LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN pg_typeof($1); END';
SELECT max(type_sql(a)), max(type_sql(a::int)), max(type_pl(a)), max(type_pl(a::int)) FROM paid;
SELECT max(type_pl(a::int)) OVER (), max(type_pl(a)) OVER () FROM paid;
SELECT type_pl(a), type_pl(a::int), type_sql(a) FROM paid GROUP BY 1, 2, 3;
SELECT type_pl(a), type_pl(a::int) FROM paid GROUP BY a;
SELECT type_pl(a), type_pl(a::int) FROM (SELECT a FROM paid) s;

-- A strict call with a NULL constant does not evaluate a set in its arguments.
SELECT generate_series(1, 2) + NULL;
SELECT generate_series(1, 0) + NULL;
SELECT generate_series(1, 3) + NULL, generate_series(1, 2);
SELECT abs(generate_series(1, a) + NULL::int) FROM paid ORDER BY 1;
SELECT count(*) FROM (SELECT generate_series(1, 2) + nullif(1, 1)) s;
SELECT count(*) FROM (SELECT generate_series(1, 2) + nullif(id, 1) FROM paid) s;
SELECT count(*) FROM (SELECT generate_series(1, 2) + (SELECT NULL::int)) s;
SELECT (SELECT count(*) FROM (SELECT generate_series(1, 2) + nullif(id, 1)) s) FROM paid;
SELECT count(*) FROM (SELECT generate_series(1, NULL::int)) s;
CREATE VIEW nothing AS SELECT generate_series(1, id) + NULL AS n FROM paid;
SELECT n, pg_get_viewdef('nothing') FROM nothing;
ALTER TABLE paid ALTER id TYPE bigint;
SELECT concat(generate_series(1, 2), NULL);

-- Redundant updates of tables with computed columns.
CREATE FUNCTION twice(int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN FOR i IN 1..2 LOOP END LOOP; RETURN $1 * 2; END';
CREATE TABLE indexed (a int);
CREATE INDEX ON indexed (twice(a));
CREATE TABLE derived (a int, b int GENERATED ALWAYS AS (a * 2) STORED);
CREATE TRIGGER z BEFORE UPDATE ON indexed FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
CREATE TRIGGER z BEFORE UPDATE ON derived FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
INSERT INTO indexed VALUES (1);
INSERT INTO derived VALUES (1), (NULL);
UPDATE indexed SET a = 1 RETURNING a;
UPDATE indexed SET a = 2 RETURNING a;
UPDATE derived SET a = a RETURNING a;

-- An exclusion constraint is dropped with a column only if that is a key.
CREATE TABLE booked (a int, b int, c int, d int, e int, f int,
	CONSTRAINT by_expr EXCLUDE USING gist (int4range(a, b) WITH &&),
	CONSTRAINT by_where EXCLUDE (c WITH =) WHERE (d > 0),
	CONSTRAINT by_both EXCLUDE (e WITH =, (e + 1) WITH =),
	CONSTRAINT by_call EXCLUDE (twice(f) WITH =));
ALTER TABLE booked DROP COLUMN a;
ALTER TABLE booked DROP COLUMN d;
ALTER TABLE booked DROP COLUMN e;
ALTER TABLE booked DROP COLUMN f;
SELECT conname FROM pg_constraint WHERE conrelid = 'booked'::regclass ORDER BY 1;
ALTER TABLE booked DROP COLUMN a CASCADE;
ALTER TABLE booked DROP COLUMN c;
ALTER TABLE booked DROP COLUMN f CASCADE;
SELECT conname FROM pg_constraint WHERE conrelid = 'booked'::regclass ORDER BY 1;

-- DISABLE TRIGGER ALL reaches the foreign keys of partitions.
CREATE TABLE line (k int, paid int REFERENCES paid) PARTITION BY LIST (k);
CREATE TABLE line1 PARTITION OF line FOR VALUES IN (1);
CREATE TABLE line2 PARTITION OF line FOR VALUES IN (2) PARTITION BY LIST (k);
CREATE TABLE line21 PARTITION OF line2 DEFAULT;
ALTER TABLE ONLY line DISABLE TRIGGER ALL;
INSERT INTO line VALUES (1, 7);
ALTER TABLE line DISABLE TRIGGER ALL;
INSERT INTO line VALUES (1, 7), (2, 7);
INSERT INTO line21 VALUES (2, 8);
CREATE TABLE line3 PARTITION OF line FOR VALUES IN (3);
INSERT INTO line VALUES (3, 7);
ALTER TABLE line ENABLE TRIGGER ALL;
INSERT INTO line VALUES (1, 9);
INSERT INTO line VALUES (2, 9);
ALTER TABLE line1 ADD CONSTRAINT own FOREIGN KEY (k) REFERENCES paid NOT VALID;
ALTER TABLE line3 ADD CONSTRAINT own FOREIGN KEY (k) REFERENCES paid NOT VALID;
BEGIN;
ALTER TABLE line DISABLE TRIGGER ALL;
INSERT INTO line VALUES (2, 9);
INSERT INTO line VALUES (3, 1);
ROLLBACK;
INSERT INTO line VALUES (2, 9);

-- A positional parameter of a domain keeps the domain and its column name.
CREATE FUNCTION positional(amount) RETURNS text LANGUAGE plpgsql AS $$
DECLARE r record;
BEGIN
  $1 := $1 + 1;
  SELECT $1, pg_typeof($1) INTO r;
  RETURN to_json(r);
END $$;
SELECT positional(1);
