-- The old server of migration.py. It uses what its version and extensions allow.
\set ON_ERROR_STOP on
\encoding UTF8
SELECT current_setting('server_version_num')::int >= 170000 AS has_17,
  EXISTS (SELECT FROM pg_available_extensions WHERE name = 'vector') AS has_vector \gset

-- The first superuser has another name, as in many containers.
CREATE ROLE helper SUPERUSER LOGIN;
\connect - helper
ALTER ROLE postgres RENAME TO founder;
CREATE ROLE postgres SUPERUSER LOGIN;
\connect - postgres
DROP ROLE helper;

CREATE ROLE staff;
CREATE ROLE "Gärtnerei" CREATEDB CONNECTION LIMIT 7;
CREATE ROLE gardener LOGIN PASSWORD 'grün' VALID UNTIL '2999-01-01 00:00+00';
CREATE ROLE manager LOGIN CREATEROLE NOINHERIT REPLICATION BYPASSRLS;
SET password_encryption = md5;
CREATE ROLE visitor LOGIN PASSWORD 'grün';
COMMENT ON ROLE staff IS 'Gärtner';
ALTER ROLE gardener SET search_path = garden, public;
ALTER ROLE manager SET wal_sender_timeout = 0;
ALTER ROLE manager SET logical_decoding_work_mem = '1GB';
ALTER ROLE manager SET log_statement_sample_rate = 0.5;
ALTER ROLE manager SET vacuum_cost_page_miss = 5;
GRANT staff TO manager WITH ADMIN OPTION;
GRANT pg_monitor, pg_read_all_data, pg_checkpoint TO manager;
SET ROLE manager;
GRANT staff TO gardener;
CREATE ROLE apprentice;
GRANT apprentice TO visitor WITH ADMIN OPTION;
RESET ROLE;
\if :has_17
GRANT staff TO gardener WITH INHERIT FALSE, SET FALSE;
GRANT "Gärtnerei" TO gardener WITH ADMIN TRUE, INHERIT FALSE;
GRANT pg_maintain, pg_use_reserved_connections TO manager WITH INHERIT TRUE;
ALTER ROLE manager SET createrole_self_grant = 'set, inherit';
\endif

CREATE DATABASE shop OWNER "Gärtnerei";
COMMENT ON DATABASE shop IS 'Pflanzen';
ALTER DATABASE shop SET work_mem = '8MB';
ALTER ROLE visitor IN DATABASE shop SET default_transaction_read_only = on;
REVOKE ALL ON DATABASE shop FROM PUBLIC;
GRANT CONNECT ON DATABASE shop TO staff, visitor;
\connect shop

CREATE EXTENSION citext;
CREATE TABLE plant (name text PRIMARY KEY, code citext UNIQUE, note jsonb);
CREATE INDEX ON plant (lower(name));
CREATE TABLE orders (
  tenant int, id serial, plant text REFERENCES plant ON UPDATE CASCADE ON DELETE SET NULL,
  PRIMARY KEY (tenant, id));
CREATE TABLE label (word varchar(20) PRIMARY KEY) PARTITION BY RANGE (word);
CREATE TABLE label_early PARTITION OF label FOR VALUES FROM (MINVALUE) TO ('m');
CREATE TABLE label_late PARTITION OF label FOR VALUES FROM ('m') TO (MAXVALUE);
CREATE VIEW catalogue AS SELECT name, code FROM plant;
INSERT INTO plant SELECT n, upper(n), jsonb_build_object('größe', length(n))
  FROM unnest('{Zinnia,Érable,fern,樹}'::text[]) n;
INSERT INTO orders (tenant, plant) SELECT length(name), name FROM plant;
INSERT INTO label SELECT name FROM plant;

ALTER TABLE plant OWNER TO "Gärtnerei";
GRANT ALL ON plant TO staff;
GRANT SELECT (name) ON plant TO visitor WITH GRANT OPTION;
GRANT ALL ON orders TO gardener WITH GRANT OPTION;
REVOKE TRUNCATE ON orders FROM gardener;
SET ROLE gardener;
GRANT SELECT ON orders TO visitor;
RESET ROLE;
ALTER DEFAULT PRIVILEGES FOR ROLE "Gärtnerei" GRANT ALL ON TABLES TO staff;
\if :has_17
GRANT MAINTAIN ON label TO visitor;
ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT, MAINTAIN ON TABLES TO manager;
\endif

\if :has_vector
CREATE EXTENSION vector;
ALTER TABLE plant ADD shape vector(3) DEFAULT '[1,0.5,-2e-7]', ADD colour halfvec(2);
ALTER TABLE plant ALTER shape SET STORAGE EXTENDED;
UPDATE plant SET colour = ARRAY[length(name), 0.1];
CREATE INDEX ON plant USING hnsw (shape vector_cosine_ops) WITH (m = 8);
CREATE INDEX ON plant USING ivfflat (colour halfvec_l2_ops) WITH (lists = 1);
\endif
