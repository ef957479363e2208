-- GRANT, REVOKE and default privileges, and how the catalogs show them.
CREATE ROLE gr_ann;
CREATE ROLE gr_bo;
CREATE ROLE gr_cy;
CREATE ROLE "gr di";
CREATE SCHEMA g AUTHORIZATION gr_ann;
GRANT USAGE ON SCHEMA g TO PUBLIC;
SET search_path = g;
SET ROLE gr_ann;
CREATE TABLE t (id int PRIMARY KEY, a int, b text);
CREATE VIEW v AS SELECT a FROM t;
CREATE SEQUENCE s;
CREATE TYPE mood AS ENUM ('calm');
CREATE TYPE pair AS (x int);

-- Mistakes.
GRANT SELECT ON missing TO gr_bo;
GRANT SELECT ON t TO gr_missing;
GRANT fly ON t TO gr_bo;
GRANT USAGE ON t TO gr_bo;
GRANT CONNECT ON t TO gr_bo;
GRANT TEMPORARY ON SCHEMA g TO gr_bo;
GRANT DELETE (a) ON t TO gr_bo;
GRANT SELECT (z) ON t TO gr_bo;
GRANT USAGE (a) ON SCHEMA g TO gr_bo;
GRANT USAGE ON SEQUENCE t TO gr_bo;
GRANT INSERT ON SEQUENCE s TO gr_bo;
GRANT INSERT, SELECT ON s TO gr_bo;
GRANT SELECT ON t_pkey TO gr_bo;
GRANT SELECT ON pair TO gr_bo;
GRANT USAGE ON DOMAIN mood TO gr_bo;
GRANT USAGE ON TYPE _mood TO gr_bo;
GRANT SELECT ON t TO PUBLIC WITH GRANT OPTION;
GRANT SELECT ON t TO gr_bo GRANTED BY gr_cy;
GRANT SELECT ON t, missing TO gr_cy;
GRANT SELECT ON ALL TABLES IN SCHEMA missing TO gr_bo;
BEGIN READ ONLY;
GRANT SELECT ON t TO gr_bo;
ROLLBACK;
\dp

-- Grant options.
GRANT SELECT, UPDATE ON t TO gr_bo WITH GRANT OPTION GRANTED BY CURRENT_USER;
SET ROLE gr_cy;
GRANT SELECT ON t TO gr_cy;
SET ROLE gr_bo;
GRANT SELECT, INSERT ON t TO gr_cy WITH GRANT OPTION;
GRANT ALL ON t TO "gr di";
GRANT DELETE ON t TO gr_cy;
REVOKE DELETE ON t FROM gr_cy;
GRANT UPDATE (a), INSERT (b) ON t TO gr_cy;
SET ROLE gr_cy;
GRANT SELECT ON t TO gr_bo WITH GRANT OPTION;
GRANT SELECT ON t TO PUBLIC;
SET ROLE gr_ann;
\dp t
SELECT grantor, grantee, privilege_type, is_grantable FROM information_schema.role_table_grants
    WHERE table_name = 't' ORDER BY 1, 2, 3;
REVOKE SELECT ON t FROM gr_bo;
REVOKE GRANT OPTION FOR SELECT ON t FROM gr_bo CASCADE;
\dp t
SELECT has_table_privilege('gr_bo', 't', 'SELECT') AS may,
    has_table_privilege('gr_bo', 't', 'SELECT WITH GRANT OPTION') AS may_grant,
    has_table_privilege('gr_cy', 't', 'UPDATE') AS whole,
    has_any_column_privilege('gr_cy', 't', 'UPDATE') AS any_column,
    has_column_privilege('gr_cy', 't', 'a', 'UPDATE') AS a,
    has_column_privilege('gr_cy', 't', 'b', 'UPDATE') AS b,
    has_table_privilege('public', 't', 'SELECT') AS public;
SET ROLE gr_cy;
SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = 'g' ORDER BY 1, 2;
SELECT grantor, grantee, column_name, privilege_type FROM information_schema.column_privileges
    WHERE table_schema = 'g' ORDER BY 1, 2, 3, 4;

-- ACLs follow their object, and are transactional.
RESET ROLE;
GRANT SELECT (a, b) ON t TO gr_cy;
TRUNCATE t;
ALTER TABLE t ALTER b TYPE int USING length(b);
ALTER TABLE t RENAME b TO c;
ALTER TABLE t RENAME TO u;
ALTER TABLE u OWNER TO gr_bo;
CREATE TABLE copied (LIKE u INCLUDING ALL);
BEGIN;
GRANT ALL ON ALL TABLES IN SCHEMA g TO gr_cy;
SAVEPOINT p;
GRANT ALL ON ALL SEQUENCES IN SCHEMA g TO gr_cy;
ROLLBACK TO p;
GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA g TO gr_cy;
COMMIT;
\dp
REVOKE USAGE ON TYPE mood FROM PUBLIC;
SELECT typacl, has_type_privilege('gr_bo', oid, 'USAGE') FROM pg_type WHERE typname = 'mood';
\dn+ g

-- Default privileges.
ALTER DEFAULT PRIVILEGES GRANT SELECT (a) ON TABLES TO gr_bo;
ALTER DEFAULT PRIVILEGES GRANT USAGE ON TABLES TO gr_bo;
ALTER DEFAULT PRIVILEGES IN SCHEMA g GRANT USAGE ON SCHEMAS TO gr_bo;
SET ROLE gr_ann;
ALTER DEFAULT PRIVILEGES FOR ROLE gr_bo GRANT SELECT ON TABLES TO gr_ann;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO gr_bo;
ALTER DEFAULT PRIVILEGES GRANT USAGE ON SCHEMAS TO gr_bo;
ALTER DEFAULT PRIVILEGES REVOKE ALL ON TYPES FROM PUBLIC;
ALTER DEFAULT PRIVILEGES REVOKE ALL ON FUNCTIONS FROM PUBLIC;
ALTER DEFAULT PRIVILEGES IN SCHEMA g GRANT INSERT ON TABLES TO gr_cy, gr_bo WITH GRANT OPTION;
ALTER DEFAULT PRIVILEGES IN SCHEMA g GRANT USAGE ON SEQUENCES TO gr_cy;
\ddp
CREATE TABLE later (id serial);
CREATE VIEW later_view AS SELECT 1;
CREATE DOMAIN later_domain AS int;
\dp later*
SELECT object_name, object_type, grantee, is_grantable FROM information_schema.usage_privileges
    WHERE object_schema = 'g' ORDER BY 1, 3;
RESET ROLE;
CREATE SCHEMA g2 AUTHORIZATION gr_ann;
\dn+ g2
ALTER DEFAULT PRIVILEGES FOR ROLE gr_ann REVOKE ALL ON TABLES FROM gr_bo;
ALTER DEFAULT PRIVILEGES FOR ROLE gr_ann REVOKE ALL ON SCHEMAS FROM gr_bo;
ALTER DEFAULT PRIVILEGES FOR ROLE gr_ann GRANT ALL ON TYPES TO PUBLIC;
ALTER DEFAULT PRIVILEGES FOR ROLE gr_ann GRANT ALL ON FUNCTIONS TO PUBLIC;
SET client_min_messages = warning;
DROP SCHEMA g, g2 CASCADE;
\ddp
DROP ROLE gr_ann, gr_bo, gr_cy, "gr di";
