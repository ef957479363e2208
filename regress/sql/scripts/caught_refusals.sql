-- Refusals that schemas catch by their SQLSTATE.
\set VERBOSITY sqlstate
TRUNCATE tenant.invoice;
ALTER TABLE tenant.invoice ADD note text;
ALTER TABLE tenant.invoice RENAME TO bill;
ALTER SEQUENCE tenant.number RESTART;
ANALYZE tenant.invoice;
REINDEX TABLE tenant.invoice;
COMMENT ON TABLE tenant.invoice IS '';
CREATE INDEX ON tenant.invoice (id);
CREATE TABLE part PARTITION OF tenant.invoice DEFAULT;
CREATE TABLE copied (LIKE tenant.invoice);
CREATE TABLE line (invoice int REFERENCES tenant.invoice);
CREATE SEQUENCE number OWNED BY tenant.invoice.id;
CREATE TRIGGER t AFTER INSERT ON tenant.invoice EXECUTE FUNCTION f();
COPY tenant.invoice TO STDOUT;
REFRESH MATERIALIZED VIEW tenant.summary;
DROP TABLE tenant.invoice;
DROP INDEX tenant.by_id;
DROP TABLE IF EXISTS tenant.invoice;
BEGIN;
LOCK tenant.invoice;
ROLLBACK;
SELECT FROM tenant.invoice;
TRUNCATE public.invoice;
ALTER TABLE IF EXISTS tenant.invoice ADD note text;

GRANT CREATE ON SCHEMA public TO pg_monitor;
SET ROLE pg_monitor;
CREATE FUNCTION fast(int) RETURNS int LANGUAGE c AS 'absent', 'fast';
CREATE FUNCTION fast(int) RETURNS int LANGUAGE internal AS 'int4abs';
RESET ROLE;
