-- Declarative partitioning: routing, reads, changes and the catalogs.
CREATE TABLE m (id int, day date, note text DEFAULT 'none', n int CHECK (n >= 0),
    PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
CREATE TABLE m_old PARTITION OF m FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
CREATE TABLE m_2020 PARTITION OF m (note DEFAULT 'own')
    FOR VALUES FROM ('2020-01-01') TO ('2021-01-01');
CREATE TABLE m_bad PARTITION OF m FOR VALUES FROM ('2020-06-01') TO ('2022-01-01');
CREATE TABLE m_bad PARTITION OF m FOR VALUES FROM ('2023-01-01') TO ('2022-01-01');
CREATE TABLE m_bad PARTITION OF m FOR VALUES IN ('2023-01-01');
CREATE TABLE bad (a int PRIMARY KEY, b int) PARTITION BY LIST (b);
CREATE TABLE bad (a int) PARTITION BY LIST (c);
CREATE TABLE bad (a int) PARTITION BY RANGE ((random()));
SELECT count(*) FROM pg_class WHERE relname IN ('bad', 'm_bad');

INSERT INTO m (id, day, n) VALUES (1, '2019-05-05', 1), (2, '2020-05-05', 2),
    (3, '2020-01-01', 3) RETURNING tableoid::regclass, *;
INSERT INTO m VALUES (4, '2019-01-01'), (5, '2021-01-01');
INSERT INTO m VALUES (4, '2019-01-01'), (2, '2020-05-05');
INSERT INTO m VALUES (4, '2019-01-01'), (4, '2019-01-01');
INSERT INTO m VALUES (4, '2019-01-01', '', -1);
INSERT INTO m_2020 VALUES (4, '2019-01-01');
INSERT INTO m_2020 VALUES (4, '2020-02-02');
UPDATE m_2020 SET day = '2019-01-01' WHERE id = 4 AND day = '2020-02-02';
SELECT tableoid::regclass, * FROM m ORDER BY id;
SELECT count(*) FROM ONLY m;

-- Columns in another order, and a second level.
CREATE TABLE m_2021 (n int CONSTRAINT m_n_check CHECK (n >= 0), gone int, note text,
    day date NOT NULL, id int NOT NULL) PARTITION BY LIST (id);
ALTER TABLE m_2021 DROP gone;
CREATE TABLE m_2021_a PARTITION OF m_2021 FOR VALUES IN (1, 2, 3);
CREATE TABLE m_2021_rest PARTITION OF m_2021 DEFAULT;
INSERT INTO m_2021 VALUES (7, 'early', '2020-12-31', 7);
ALTER TABLE m ATTACH PARTITION m_2021 FOR VALUES FROM ('2021-01-01') TO ('2022-01-01');
UPDATE m_2021 SET day = day + 1;
ALTER TABLE m ATTACH PARTITION m_2021 FOR VALUES FROM ('2021-01-01') TO ('2022-01-01');
CREATE TABLE m_2021_b PARTITION OF m_2021 FOR VALUES IN (7);
INSERT INTO m_2021_rest VALUES (0, '', '2021-03-03', 1);
INSERT INTO m_2021 VALUES (0, '', '2020-03-03', 1);
COPY m FROM stdin;
2	2021-02-02	copied	0
9	2018-02-02	copied	0
\.
COPY m TO stdout;

-- Changes.
UPDATE m SET day = day + 366, n = n + 10 WHERE id = 3 RETURNING tableoid::regclass, *;
UPDATE m SET day = day + 366 WHERE id IN (1, 7);
UPDATE m SET n = v.n FROM (VALUES (2, 20), (7, 70)) v(id, n) WHERE m.id = v.id;
INSERT INTO m VALUES (7, '2021-01-01', 'x', 1), (8, '2020-08-08', 'y', 8)
    ON CONFLICT (id, day) DO UPDATE SET n = m.n + excluded.n RETURNING *;
INSERT INTO m VALUES (7, '2021-01-01') ON CONFLICT (id, day) DO UPDATE SET id = 1;
INSERT INTO m VALUES (7, '2021-01-01'), (1, '2019-05-05') ON CONFLICT DO NOTHING;
MERGE INTO m USING (VALUES (8), (9), (10)) v(id) ON m.id = v.id
    WHEN MATCHED AND m.id = 8 THEN UPDATE SET day = '2021-08-08'
    WHEN MATCHED THEN DELETE
    WHEN NOT MATCHED THEN INSERT VALUES (v.id, '2020-10-10');
DELETE FROM m WHERE id = 4 RETURNING *;
DELETE FROM ONLY m;
BEGIN;
SELECT id, day FROM m WHERE id = 2 ORDER BY day FOR UPDATE;
DECLARE c CURSOR FOR SELECT id FROM m WHERE id + 0 = 10 FOR UPDATE;
FETCH c;
UPDATE m SET note = 'current' WHERE CURRENT OF c;
COMMIT;
SELECT tableoid::regclass, * FROM m ORDER BY id, day;
SELECT tableoid::regclass::text, count(*), min(day) FROM m GROUP BY tableoid ORDER BY 1;
SELECT v.id, m.tableoid::regclass FROM (VALUES (1), (99)) v(id) LEFT JOIN m USING (id) ORDER BY 1;

-- Conditions that prune.
PREPARE between_days(date, date) AS
    SELECT array_agg(id ORDER BY id) FROM m WHERE day >= $1 AND day <= $2;
EXECUTE between_days('2020-01-01', '2021-01-01');
EXECUTE between_days('2019-01-01', '2019-12-31');
SELECT id FROM m WHERE day < '2020-01-01' OR (day > '2020-12-31' AND id IN (2, 8)) ORDER BY 1;
CREATE TABLE grid (a int, b text) PARTITION BY RANGE (a, lower(b));
CREATE TABLE grid1 PARTITION OF grid FOR VALUES FROM (1, MINVALUE) TO (2, 'm');
CREATE TABLE grid2 PARTITION OF grid FOR VALUES FROM (2, 'm') TO (3, MAXVALUE);
CREATE TABLE grid3 PARTITION OF grid DEFAULT;
INSERT INTO grid VALUES (1, 'Z'), (2, 'A'), (2, 'M'), (3, 'z'), (4, 'a'), (2, NULL);
SELECT tableoid::regclass, * FROM grid WHERE a >= 2 AND a <= 3::bigint ORDER BY a, b;
SELECT tableoid::regclass, * FROM grid WHERE a = 2 AND lower(b) = 'm' OR b IS NULL ORDER BY b;
CREATE TABLE h (a bigint, b text) PARTITION BY HASH (a, b);
CREATE TABLE h0 PARTITION OF h FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE h1 PARTITION OF h FOR VALUES WITH (MODULUS 4, REMAINDER 1);
CREATE TABLE h3 PARTITION OF h FOR VALUES WITH (MODULUS 4, REMAINDER 2);
CREATE TABLE h3 PARTITION OF h FOR VALUES WITH (MODULUS 4, REMAINDER 3);
INSERT INTO h SELECT i * 3000000000, repeat('x', i + 5) FROM generate_series(-5, 30) i;
SELECT tableoid::regclass::text, count(*), sum(a) FROM h GROUP BY 1 ORDER BY 1;
SELECT count(*) FROM h WHERE a = 0 AND b = 'xxxxx';
DROP TABLE h;

-- Definitions reach the partitions.
CREATE TABLE kinds (n int PRIMARY KEY);
INSERT INTO kinds SELECT DISTINCT n FROM m WHERE n IS NOT NULL;
CREATE INDEX m_note ON m (lower(note));
CREATE UNIQUE INDEX ON m (n);
ALTER TABLE m ADD UNIQUE (day, id, n), ADD extra int DEFAULT 5 CHECK (extra > 0);
ALTER TABLE m ADD CONSTRAINT m_kind FOREIGN KEY (n) REFERENCES kinds ON DELETE CASCADE;
ALTER TABLE m RENAME day TO at;
ALTER TABLE m ALTER extra TYPE bigint;
ALTER TABLE m ADD CHECK (id < 10);
ALTER TABLE m DROP at;
ALTER TABLE m_old DROP extra;
ALTER TABLE m_old ADD other int;
ALTER TABLE m_old DROP CONSTRAINT m_kind;
DROP INDEX m_old_lower_idx;
CREATE TABLE m_rest PARTITION OF m DEFAULT;
INSERT INTO m VALUES (1, '2030-01-01', '', 999);
INSERT INTO m VALUES (1, '2030-01-01', '', 1, 0);
DELETE FROM kinds WHERE n = 20;
SELECT * FROM m ORDER BY id, at;
SELECT c.relname, c.relkind, i.inhparent::regclass, pg_get_expr(c.relpartbound, c.oid),
    pg_get_partkeydef(c.oid)
    FROM pg_class c JOIN pg_inherits i ON i.inhrelid = c.oid
    WHERE c.relname ~ '^(m_|grid)' AND c.relname !~ 'rest.*key' ORDER BY c.relname COLLATE "C";
SELECT relid::text, parentrelid, isleaf, level, pg_partition_root(relid),
    pg_get_partition_constraintdef(relid) FROM pg_partition_tree('m') ORDER BY 1;
SELECT pg_get_partition_constraintdef('grid1'::regclass), pg_get_partkeydef('grid'::regclass);
SELECT * FROM pg_partition_ancestors('m_2021_a') WITH ORDINALITY ORDER BY 2;
ALTER TABLE m DROP CONSTRAINT m_day_id_n_key, DROP extra;
ALTER TABLE m DETACH PARTITION m_old;
ALTER TABLE m DROP CONSTRAINT m_kind;
DROP INDEX m_note;
SELECT conrelid::regclass::text, conname, conislocal FROM pg_constraint
    WHERE conrelid IN ('m_old'::regclass, 'm_2021_a'::regclass) ORDER BY 1, 2;
INSERT INTO m_old VALUES (1, '2040-01-01');

-- Keys and indexes as pg_dump adds them.
CREATE TABLE d (a int NOT NULL, b int) PARTITION BY LIST (a);
CREATE TABLE d1 (a int NOT NULL, b int);
ALTER TABLE ONLY d ATTACH PARTITION d1 FOR VALUES IN (1, NULL);
INSERT INTO d VALUES (1, 1);
ALTER TABLE ONLY d ADD CONSTRAINT d_pkey PRIMARY KEY (a);
ALTER TABLE ONLY d1 ADD CONSTRAINT d1_pkey PRIMARY KEY (a);
CREATE INDEX d_b ON ONLY d (b);
CREATE INDEX d1_b ON d1 (b);
SELECT indisvalid, pg_get_indexdef(indexrelid) FROM pg_index WHERE indexrelid = 'd_b'::regclass;
ALTER INDEX d_b ATTACH PARTITION d1_b;
ALTER INDEX d_pkey ATTACH PARTITION d1_pkey;
SELECT indisvalid FROM pg_index WHERE indexrelid = 'd_b'::regclass;
INSERT INTO d VALUES (1, 2) ON CONFLICT (a) DO UPDATE SET b = excluded.b RETURNING *;

-- Row triggers fire on the partitions.
CREATE FUNCTION report() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE NOTICE '% % on %', TG_WHEN, TG_OP, TG_TABLE_NAME;
    IF TG_OP = 'DELETE' THEN RETURN OLD; END IF;
    NEW.b := NEW.b + 1;
    RETURN NEW;
END $$;
CREATE TRIGGER early BEFORE INSERT OR UPDATE OR DELETE ON d FOR EACH ROW EXECUTE FUNCTION report();
CREATE TRIGGER late AFTER INSERT OR UPDATE OR DELETE ON d FOR EACH ROW EXECUTE FUNCTION report();
CREATE TABLE d2 PARTITION OF d FOR VALUES IN (2);
UPDATE d SET a = 2 RETURNING *;
INSERT INTO d VALUES (1, 0) RETURNING *;
DELETE FROM d WHERE a = 1;

-- The privileges and policies of the named table apply.
CREATE ROLE partitions_user;
GRANT ALL ON grid TO partitions_user;
ALTER TABLE grid ENABLE ROW LEVEL SECURITY;
CREATE POLICY small ON grid USING (a < 3);
SET ROLE partitions_user;
SELECT * FROM grid1;
INSERT INTO grid VALUES (1, 'mine');
INSERT INTO grid VALUES (3, 'mine');
UPDATE grid SET a = 3;
UPDATE grid SET a = 0 WHERE b = 'mine' OR a = 4;
SELECT * FROM grid ORDER BY a, b;
RESET ROLE;

TRUNCATE ONLY m;
TRUNCATE m;
INSERT INTO m VALUES (1, '2021-01-01');
BEGIN;
DROP TABLE m_2021;
INSERT INTO m VALUES (2, '2021-01-01') RETURNING tableoid::regclass;
ROLLBACK;
SELECT tableoid::regclass, id FROM m;

CREATE TEMP TABLE t (a varchar(5)) PARTITION BY LIST (a);
CREATE TEMP TABLE t1 PARTITION OF t FOR VALUES IN ('a', 'b');
CREATE TEMP TABLE t2 AS SELECT 'c'::varchar(5) AS a;
ALTER TABLE t ATTACH PARTITION t2 FOR VALUES IN ('d');
ALTER TABLE t ATTACH PARTITION t2 FOR VALUES IN ('c');
INSERT INTO t VALUES ('a');
UPDATE t SET a = 'b' WHERE a = 'c';
SELECT tableoid::regclass, * FROM t ORDER BY a;

DROP TABLE t, m, m_old, kinds, grid, d;
DROP FUNCTION report;
DROP ROLE partitions_user;
SELECT count(*) FROM pg_inherits;

-- A transaction that moves rows between partitions reads each of them once.
CREATE TABLE resplit (k int) PARTITION BY LIST (k);
CREATE TABLE resplit_rest PARTITION OF resplit DEFAULT;
INSERT INTO resplit VALUES (1), (2);
BEGIN;
CREATE TABLE resplit_1 (k int);
WITH d AS (DELETE FROM resplit_rest WHERE k = 1 RETURNING k) INSERT INTO resplit_1 TABLE d;
ALTER TABLE resplit ATTACH PARTITION resplit_1 FOR VALUES IN (1);
SELECT tableoid::regclass, k FROM resplit ORDER BY k;
SAVEPOINT attached;
ALTER TABLE resplit DETACH PARTITION resplit_1;
INSERT INTO resplit TABLE resplit_1;
SELECT tableoid::regclass, k FROM resplit ORDER BY k;
ROLLBACK TO attached;
SELECT tableoid::regclass, k FROM resplit ORDER BY k;
COMMIT;
CREATE TABLE resplit_3 AS SELECT 3 AS k;
BEGIN ISOLATION LEVEL REPEATABLE READ;
SAVEPOINT apart;
ALTER TABLE resplit ATTACH PARTITION resplit_3 FOR VALUES IN (3);
SELECT count(*) FROM resplit;
ROLLBACK TO apart;
SELECT count(*) FROM resplit;
COMMIT;
DROP TABLE resplit, resplit_3;

-- An upsert ignores a second index that the partitions lack, and a serial column goes with all its defaults.
CREATE TABLE tallied (tag int UNIQUE, n serial) PARTITION BY LIST (tag);
CREATE TABLE tallied_1 PARTITION OF tallied DEFAULT PARTITION BY LIST (tag);
CREATE TABLE tallied_2 PARTITION OF tallied_1 DEFAULT;
CREATE UNIQUE INDEX ON ONLY tallied (tag);
INSERT INTO tallied VALUES (1);
INSERT INTO tallied VALUES (1) ON CONFLICT (tag) DO UPDATE SET n = 7 RETURNING *;
ALTER TABLE tallied DROP n;
SELECT *, to_regclass('tallied_n_seq') FROM tallied_2;
DROP TABLE tallied;
CREATE TABLE elder (k int, n serial);
CREATE TABLE heir () INHERITS (elder);
ALTER TABLE ONLY elder DROP n;
ALTER TABLE elder DROP n;
TABLE heir;
DROP TABLE elder, heir;
