-- skaidb: rewrites that the planner must leave out, beyond those of plan_limits
CREATE TABLE kind (id int PRIMARY KEY, name text);
CREATE TABLE fact (id int PRIMARY KEY, kind int, n int, value text);
INSERT INTO kind VALUES (0, 'int'), (1, 'text');
INSERT INTO fact SELECT g, g % 2, CASE WHEN g < 3 THEN 1 WHEN g > 3 THEN g END,
    CASE WHEN g % 2 = 0 THEN g::text ELSE 'word' END FROM generate_series(1, 1500) g;

-- The casts are computed only for joined rows.
SELECT v FROM (SELECT DISTINCT ON (1) value::int AS v FROM fact JOIN kind ON kind.id = kind WHERE name = 'int') s
    WHERE v = 4;
SELECT count(*) FROM kind k, LATERAL (SELECT value::int AS v FROM fact WHERE kind = k.id) l
    WHERE name = 'int' AND v > 10;
SELECT count(*) FROM (SELECT v FROM fact JOIN kind ON kind.id = kind, LATERAL (SELECT value::int AS v) l
    WHERE name = 'int') s WHERE v > 10;

-- Past rows violate constraints that were added later.
-- Waits for a time that has all rows. Later writes commit after a time that was read.
CREATE FUNCTION loaded_at() RETURNS timestamptz LANGUAGE plpgsql AS $$
DECLARE
    moment timestamptz;
    seen bigint := 0;
BEGIN
    WHILE seen < 1500 LOOP
        moment := clock_timestamp();
        BEGIN
            EXECUTE format('SELECT count(id) FROM fact AS OF SYSTEM TIME %L', moment) INTO seen;
        EXCEPTION WHEN snapshot_too_old THEN
        END;
    END LOOP;
    RETURN moment;
END $$;
SELECT loaded_at() AS before \gset
UPDATE fact SET n = id WHERE id <= 3;
ALTER TABLE fact ADD UNIQUE (n), ALTER n SET NOT NULL;
ANALYZE fact;
PREPARE joined AS SELECT count(*) FROM kind LEFT JOIN fact ON n = kind.id;
EXECUTE joined;
SELECT count(*) FROM kind LEFT JOIN fact ON n = kind.id AS OF SYSTEM TIME :'before';
SELECT count(*) FROM fact AS OF SYSTEM TIME :'before' WHERE id NOT IN (SELECT n FROM fact);
BEGIN AS OF SYSTEM TIME :'before';
EXECUTE joined;
SELECT count(*) FROM fact WHERE id NOT IN (SELECT n FROM fact);
COMMIT;
EXPLAIN (COSTS OFF) EXECUTE joined;

-- A skipped local time means the same instant as the time an hour later.
SET timezone = 'Europe/Berlin';
CREATE TABLE clock (t timestamp PRIMARY KEY);
INSERT INTO clock VALUES ('2024-03-31 01:30'), ('2024-03-31 02:30'), ('2024-03-31 03:30');
SELECT t FROM clock WHERE t = timestamptz '2024-03-31 03:30+02' ORDER BY t;
SELECT t FROM clock WHERE t > timestamptz '2024-03-31 03:10+02' ORDER BY t;
SELECT t FROM clock WHERE t < timestamptz '2024-03-31 03:10+02' ORDER BY t;

-- Only row 0 has an invalid pattern and a zero, and it has no partner.
CREATE TABLE rule (id int PRIMARY KEY, s text, pattern text);
INSERT INTO rule VALUES (0, 'ab', 'a\'), (1, 'ab', 'a%');
SELECT id FROM rule WHERE id IN (SELECT id FROM fact) AND s LIKE pattern;
SELECT l.id FROM rule r JOIN kind k ON k.id = r.id - 1,
    LATERAL (SELECT f.id FROM fact f WHERE f.id = r.id AND 1 / r.id > 0 AND f.kind >= k.id) l;
