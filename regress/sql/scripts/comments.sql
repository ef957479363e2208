-- COMMENT ON every kind of object.
CREATE SCHEMA cm;
CREATE TYPE cm.pair AS (a int, b int);
CREATE DOMAIN cm.size AS int CONSTRAINT positive CHECK (VALUE > 0);
CREATE TABLE cm.t (id serial PRIMARY KEY, u int UNIQUE, up int REFERENCES cm.t, CHECK (u > 0));
CREATE VIEW cm.v AS SELECT u FROM cm.t;
CREATE ROLE cm_role;

COMMENT ON SCHEMA cm IS 'schema';
COMMENT ON TYPE cm.pair IS 'type';
COMMENT ON COLUMN cm.pair.b IS 'field';
COMMENT ON DOMAIN cm.size IS 'domain';
COMMENT ON CONSTRAINT positive ON DOMAIN cm.size IS 'domain check';
COMMENT ON TABLE cm.t IS 'table';
COMMENT ON COLUMN cm.t.u IS 'column';
COMMENT ON SEQUENCE cm.t_id_seq IS 'sequence';
COMMENT ON INDEX cm.t_pkey IS 'key index';
COMMENT ON INDEX cm.t_u_key IS 'unique index';
COMMENT ON CONSTRAINT t_pkey ON cm.t IS 'key';
COMMENT ON CONSTRAINT t_u_key ON cm.t IS 'unique';
COMMENT ON CONSTRAINT t_up_fkey ON cm.t IS 'foreign key';
COMMENT ON CONSTRAINT t_u_check ON cm.t IS 'check';
COMMENT ON VIEW cm.v IS 'view';
COMMENT ON COLUMN cm.v.u IS 'view column';
COMMENT ON ROLE cm_role IS 'role';
CREATE VIEW cm.remarks AS
  SELECT c.relname, d.objsubid, d.description
    FROM pg_description d JOIN pg_class c ON d.objoid = c.oid AND d.classoid = 'pg_class'::regclass
    WHERE c.relnamespace = 'cm'::regnamespace
  UNION ALL SELECT conname, 0, obj_description(oid, 'pg_constraint') FROM pg_constraint
    WHERE connamespace = 'cm'::regnamespace;
SELECT obj_description('cm'::regnamespace, 'pg_namespace') AS schema,
  obj_description('cm.pair'::regtype, 'pg_type') AS type,
  obj_description('cm.size'::regtype, 'pg_type') AS domain,
  shobj_description('cm_role'::regrole, 'pg_authid') AS role;

-- Comments outlast changes of their objects.
TRUNCATE cm.t;
ALTER TABLE cm.t ALTER id TYPE bigint;
ALTER TABLE cm.t RENAME up TO above;
ALTER TABLE cm.t RENAME CONSTRAINT t_u_check TO t_check;
CREATE OR REPLACE VIEW cm.v AS SELECT u, above FROM cm.t;
BEGIN;
COMMENT ON TABLE cm.t IS 'undone';
ROLLBACK;
SELECT * FROM cm.remarks ORDER BY 1, 2, 3;
COMMENT ON TABLE cm.t IS NULL;
COMMENT ON COLUMN cm.t.u IS '';
SELECT obj_description('cm.t'::regclass) IS NULL, col_description('cm.t'::regclass, 2) IS NULL;

COMMENT ON TABLE cm.v IS 'x';
COMMENT ON TABLE cm.t_pkey IS 'x';
COMMENT ON TABLE cm.none IS 'x';
COMMENT ON TABLE cm_none.t IS 'x';
COMMENT ON VIEW cm.t IS 'x';
COMMENT ON MATERIALIZED VIEW cm.v IS 'x';
COMMENT ON INDEX cm.t IS 'x';
COMMENT ON COLUMN cm.t.none IS 'x';
COMMENT ON COLUMN cm.t_id_seq.last_value IS 'x';
COMMENT ON CONSTRAINT none ON cm.t IS 'x';
COMMENT ON DOMAIN cm.pair IS 'x';
COMMENT ON SCHEMA cm_none IS 'x';
COMMENT ON ROLE cm_none IS 'x';
COMMENT ON EXTENSION cm_none IS 'x';
COMMENT ON DATABASE cm_none IS 'x';

SET client_min_messages = warning;
DROP SCHEMA cm CASCADE;
DROP ROLE cm_role;
