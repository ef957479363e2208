-- What every kind of catalog object gets from its descriptor.
CREATE ROLE kinds_owner;
CREATE ROLE kinds_reader;
CREATE ROLE kinds_heir;
CREATE SCHEMA s AUTHORIZATION kinds_owner;
SET ROLE kinds_owner;
CREATE TABLE s.t (id int PRIMARY KEY, up int CONSTRAINT fk REFERENCES s.t, n int);
CREATE INDEX i ON s.t (n);
CREATE SEQUENCE s.q;
CREATE VIEW s.v AS SELECT id FROM s.t;
CREATE TYPE s.y AS (a int);
CREATE FUNCTION s.f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER g INSTEAD OF INSERT ON s.v FOR EACH ROW EXECUTE FUNCTION s.f();
CREATE POLICY p ON s.t TO kinds_reader USING (n > 0);
CREATE STATISTICS s.x ON id, up FROM s.t;
GRANT SELECT (id) ON s.v TO kinds_reader;
GRANT USAGE ON ALL SEQUENCES IN SCHEMA s TO kinds_reader;
GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA s TO kinds_reader;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO kinds_reader;
RESET ROLE;

COMMENT ON SCHEMA s IS 'kind: schema';
COMMENT ON TABLE s.t IS 'kind: table';
COMMENT ON CONSTRAINT fk ON s.t IS 'kind: key';
COMMENT ON INDEX s.i IS 'kind: index';
COMMENT ON SEQUENCE s.q IS 'kind: sequence';
COMMENT ON VIEW s.v IS 'kind: view';
COMMENT ON TYPE s.y IS 'kind: type';
COMMENT ON FUNCTION s.f IS 'kind: function';
COMMENT ON TRIGGER g ON s.v IS 'kind: trigger';
COMMENT ON POLICY p ON s.t IS 'kind: policy';
COMMENT ON STATISTICS s.x IS 'kind: statistics';
TRUNCATE s.t;
SELECT classoid::regclass, pg_describe_object(classoid, objoid, 0),
       obj_description(objoid, classoid::regclass::name)
  FROM pg_description WHERE description LIKE 'kind: %' ORDER BY description;
ALTER TABLE s.t ALTER n TYPE bigint;
ALTER VIEW s.v RENAME TO y;
ALTER TYPE s.y RENAME TO y2;
DROP MATERIALIZED VIEW s.i;
DROP INDEX s.v;

DROP ROLE kinds_reader;
DROP ROLE kinds_owner;
REASSIGN OWNED BY kinds_reader, kinds_owner TO kinds_heir;
DROP OWNED BY kinds_reader, kinds_owner;
DROP ROLE kinds_reader, kinds_owner;
DROP ROLE kinds_heir;
DROP OWNED BY kinds_heir;
DROP ROLE kinds_heir;
