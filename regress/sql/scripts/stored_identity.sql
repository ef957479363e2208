-- Stored definitions keep the fields, rows and constants that they were bound to.
\set VERBOSITY sqlstate
SET client_min_messages = warning;
CREATE SCHEMA si;
SET search_path = si;
-- Every kind of definition, while the fields of a type swap names, come and go.
CREATE TYPE span AS (spare text, lo int, hi int);
CREATE FUNCTION wide() RETURNS span IMMUTABLE LANGUAGE sql RETURN ROW('w', 1, 9)::span;
CREATE DOMAIN rising AS span CHECK ((VALUE).lo < (VALUE).hi) DEFAULT '(d,2,3)';
CREATE TABLE box (id int PRIMARY KEY, s span DEFAULT ROW('r', 4, 6) CHECK ((s).lo < 5), r rising,
    low int GENERATED ALWAYS AS ((s).lo) STORED, top int DEFAULT (wide()).hi, many span[] DEFAULT '{"(m,7,8)"}');
CREATE UNIQUE INDEX box_lo ON box (((s).lo)) WHERE (s).hi > 5;
CREATE STATISTICS box_stat ON ((s).hi) FROM box;
CREATE VIEW ends AS SELECT id, (s).lo, hi(s), w.y, w::text AS whole FROM box, wide() w (x, y, z);
CREATE MATERIALIZED VIEW kept AS SELECT s, (s).hi FROM box;
CREATE FUNCTION extent(x span, plus int DEFAULT (wide()).lo) RETURNS int LANGUAGE sql RETURN x.hi - (x).lo + plus;
CREATE PROCEDURE stretch() LANGUAGE sql BEGIN ATOMIC UPDATE box SET s.hi = (s).hi + 10; END;
CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER skip BEFORE INSERT ON box FOR EACH ROW WHEN ((new.s).lo = 0) EXECUTE FUNCTION skip();
CREATE POLICY low ON box USING ((s).lo = 4);
CREATE TABLE split (s span) PARTITION BY RANGE (((s).lo));
CREATE TABLE split_low PARTITION OF split FOR VALUES FROM (0) TO (5);
CREATE TABLE split_rest PARTITION OF split DEFAULT;
CREATE VIEW shown AS
    SELECT pg_get_constraintdef(oid) COLLATE "C" AS text FROM pg_constraint WHERE connamespace = 'si'::regnamespace AND contype = 'c'
    UNION SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef JOIN pg_class c ON c.oid = adrelid WHERE relnamespace = 'si'::regnamespace
    UNION SELECT indexdef FROM pg_indexes WHERE schemaname = 'si'
    UNION SELECT qual FROM pg_policies WHERE schemaname = 'si'
    UNION SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgname = 'skip';
INSERT INTO box (id) VALUES (1);
INSERT INTO split VALUES ('(a,1,7)');
REFRESH MATERIALIZED VIEW kept;
BEGIN;
ALTER TYPE span RENAME ATTRIBUTE lo TO was;
ALTER TYPE span RENAME ATTRIBUTE hi TO lo;
ALTER TYPE span RENAME ATTRIBUTE was TO hi;
COMMIT;
ALTER TYPE span ADD ATTRIBUTE id int;
ALTER TYPE span DROP ATTRIBUTE spare;
ALTER TYPE span DROP ATTRIBUTE lo;
INSERT INTO box (id) VALUES (2);
INSERT INTO box (id, s) VALUES (2, '(1,7,)'), (3, '(0,1,)');
INSERT INTO box (id, s) VALUES (4, '(7,1,)');
SELECT '(2,1,)'::rising;
INSERT INTO split VALUES ('(7,1,)');
CALL stretch();
SELECT *, extent(s) FROM box ORDER BY id;
SELECT * FROM ends ORDER BY id;
SELECT * FROM kept ORDER BY hi;
REFRESH MATERIALIZED VIEW kept;
SELECT * FROM kept ORDER BY hi;
SELECT tableoid::regclass, * FROM split WHERE (s).lo = 7 ORDER BY 1;
SELECT * FROM shown ORDER BY 1;
SELECT pg_get_partkeydef('split'::regclass), pg_get_function_arguments('extent'::regproc);
SELECT pg_get_function_sqlbody(oid) FROM pg_proc WHERE proname IN ('wide', 'extent', 'stretch') AND pronamespace = 'si'::regnamespace ORDER BY proname;
ALTER TYPE span DROP ATTRIBUTE lo CASCADE;
SELECT * FROM shown ORDER BY 1;
SELECT to_regclass('ends'), to_regclass('kept'), to_regproc('stretch'), * FROM box ORDER BY id;
DROP TABLE box, split;
DROP TYPE span CASCADE;
-- The row type of a table, through functions, arrays and other views.
CREATE TABLE seat (spare int, team int, level int);
INSERT INTO seat VALUES (0, 1, 2);
CREATE FUNCTION seats() RETURNS SETOF seat STABLE LANGUAGE sql AS 'SELECT * FROM si.seat';
CREATE VIEW mine AS SELECT team FROM generate_series(1, 3) team WHERE team IN (SELECT team FROM seats());
CREATE VIEW packed AS SELECT seat AS one, to_jsonb(seat) AS doc FROM seat;
CREATE VIEW unpacked AS SELECT (one).team, u.level FROM packed, unnest(ARRAY[one]) u;
CREATE VIEW aliased AS SELECT b, c FROM seat s (a, b, c);
CREATE TABLE old_seat AS SELECT seat FROM seat;
ALTER TABLE seat DROP spare;
CREATE VIEW starred AS SELECT q.team FROM (SELECT (one).* FROM packed) q NATURAL JOIN json_populate_record(NULL::seat, '{"rank":2,"level":1}');
ALTER TABLE seat RENAME level TO rank;
ALTER TABLE seat RENAME team TO level;
ALTER TABLE seat ADD team int;
SELECT * FROM mine, unpacked, aliased, starred, old_seat ORDER BY 1;
SELECT (one).level, * FROM packed ORDER BY 1;
UPDATE aliased SET c = 3 RETURNING *;
ALTER TABLE seat DROP rank;
DROP TABLE seat, old_seat CASCADE;
-- Expressions of a table's own row.
CREATE TABLE item (spare int, a int, b int, other int, CHECK ((item).a < b(item)));
CREATE FUNCTION total(item) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1.other';
CREATE FUNCTION code(item) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1.other % 10; END';
ALTER TABLE item ADD CONSTRAINT whole CHECK (total(item) > 0), ADD CONSTRAINT dotted CHECK (item.total < 100);
INSERT INTO item VALUES (0, 1, 2, 3);
ALTER TABLE item ALTER spare TYPE text;
CREATE UNIQUE INDEX item_total ON item (total(item));
CREATE UNIQUE INDEX item_code ON item (code(item));
CREATE INDEX item_sum ON item ((item.a + 1));
CREATE TRIGGER skip BEFORE INSERT ON item FOR EACH ROW WHEN ((new).a = 0 OR new.total = 50) EXECUTE FUNCTION skip();
ALTER TABLE item DROP spare;
ALTER TABLE item ADD CONSTRAINT filled CHECK (ROW(item.*) IS NOT NULL);
ALTER TABLE item ADD item int, ADD total int DEFAULT 500 + 0 * random();
ALTER TABLE item RENAME a TO was;
ALTER TABLE item RENAME b TO a;
ALTER TABLE item RENAME TO part;
INSERT INTO part VALUES (1, 2, 4), (0, 1, 5), (1, 2, 50);
INSERT INTO part VALUES (2, 1, 6);
INSERT INTO part VALUES (1, 2, -1);
INSERT INTO part VALUES (1, 2, 101);
INSERT INTO part VALUES (1, 2, 13);
DROP INDEX item_code;
INSERT INTO part VALUES (1, 2, 3);
SELECT * FROM part ORDER BY other;
SELECT * FROM shown ORDER BY 1;
DROP TABLE part CASCADE;
-- Constants of the reg* types.
CREATE SCHEMA si_far;
CREATE TABLE target (id int PRIMARY KEY, u int CONSTRAINT target_u UNIQUE);
CREATE TYPE mood AS ENUM ('ok');
CREATE FUNCTION near(int, int) RETURNS bool IMMUTABLE LANGUAGE sql RETURN $1 = $2;
CREATE OPERATOR === (FUNCTION = near, LEFTARG = int, RIGHTARG = int);
CREATE TABLE names (c regclass DEFAULT 'target', k regclass DEFAULT 'target_pkey', t regtype DEFAULT 'mood[]',
    p regproc DEFAULT 'near', o regoperator DEFAULT '===(int,int)', n regnamespace DEFAULT 'si_far',
    l regclass[] DEFAULT '{target}', CHECK (t::oid <> 'mood'::regtype::oid));
CREATE INDEX ON names (k) WHERE c = 'target'::regclass;
CREATE VIEW named AS SELECT 'mood'::regtype, 'near(int,int)'::regprocedure;
CREATE PROCEDURE put() LANGUAGE sql BEGIN ATOMIC INSERT INTO target VALUES (1, 1), (2, 1) ON CONFLICT ON CONSTRAINT target_u DO NOTHING; END;
TRUNCATE target;
ALTER TABLE target RENAME CONSTRAINT target_u TO aim_u;
ALTER TABLE target RENAME TO aim;
ALTER TABLE aim SET SCHEMA si_far;
ALTER TYPE mood RENAME TO humour;
ALTER FUNCTION near RENAME TO close;
ALTER OPERATOR === (int, int) SET SCHEMA si_far;
ALTER SCHEMA si_far RENAME TO si_moved;
CREATE TABLE target (id int PRIMARY KEY);
CREATE TYPE mood AS ENUM ('bad');
INSERT INTO names DEFAULT VALUES RETURNING *;
SELECT * FROM named ORDER BY 1;
SELECT * FROM shown ORDER BY 1;
CALL put();
DROP PROCEDURE put;
DROP TABLE si_moved.aim;
DROP TYPE humour;
DROP TABLE names;
-- Two tables of one name, whose schemas change.
CREATE TABLE aim AS SELECT 5 AS id;
CREATE VIEW both_aims AS SELECT si.aim.id AS here, si_moved.aim.id AS there FROM aim, si_moved.aim;
ALTER TABLE si_moved.aim RENAME TO goal;
DROP TABLE target;
ALTER TABLE si_moved.goal SET SCHEMA si;
SELECT * FROM both_aims ORDER BY 1;
ALTER TABLE aim SET SCHEMA si_moved;
SELECT * FROM both_aims ORDER BY 1;
DROP TABLE goal CASCADE;
-- Constants and casts keep their types when a column changes its own.
SET timezone = 'UTC';
CREATE TABLE typed (at timestamp CHECK (at >= '2020-06-01'), n numeric CHECK (n / 2 > 0), v varchar(9) CHECK (v < '5'));
CREATE UNIQUE INDEX ON typed ((n / 2));
SET timezone = 'Asia/Tokyo';
ALTER TABLE typed ALTER at TYPE timestamptz, ALTER n TYPE int, ALTER v TYPE int USING v::int;
INSERT INTO typed VALUES ('2020-06-01 01:00', 1, 10), (NULL, 2, NULL), (NULL, 3, NULL);
SELECT * FROM shown ORDER BY 1;
-- ATTACH PARTITION compares what definitions mean.
CREATE TYPE duo AS (a int, b int);
CREATE TABLE top (k int, d duo CONSTRAINT c CHECK ((d).a > 0), g int GENERATED ALWAYS AS ((d).a) STORED) PARTITION BY LIST (k);
ALTER TYPE duo RENAME ATTRIBUTE a TO z;
ALTER TYPE duo RENAME ATTRIBUTE b TO a;
CREATE TABLE leaf (d duo CONSTRAINT c CHECK ((d).a > 0), g int GENERATED ALWAYS AS ((d).z) STORED, k int);
ALTER TABLE top ATTACH PARTITION leaf DEFAULT;
ALTER TABLE leaf DROP CONSTRAINT c, ADD CONSTRAINT c CHECK ((d).z > 0);
ALTER TABLE top ATTACH PARTITION leaf DEFAULT;
-- A policy on the whole row outlasts a column.
CREATE TABLE pair (a int, b int);
CREATE POLICY other ON pair USING (pair <> '(1,2)'::pair);
ALTER TABLE pair DROP a CASCADE;
SELECT qual FROM pg_policies WHERE schemaname = 'si' ORDER BY 1;
-- A literal is not tested against a later field's domain.
CREATE DOMAIN required AS int NOT NULL;
CREATE TYPE solo AS (a int);
CREATE VIEW literal AS SELECT '(1)'::solo;
ALTER TYPE solo ADD ATTRIBUTE b required;
SELECT * FROM literal ORDER BY 1;
DROP SCHEMA si, si_moved CASCADE;
