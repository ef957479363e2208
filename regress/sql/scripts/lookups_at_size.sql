-- Lookups by long lists, among many own writes, and across types find what a scan finds.
CREATE TABLE ls_t (a int, b int, code int, other int, tags int[], doc jsonb, span int4range, spot point, PRIMARY KEY (a, b), UNIQUE (code, b));
CREATE FUNCTION ls_fill(first int, last int) RETURNS void LANGUAGE sql AS $$
INSERT INTO ls_t SELECT g / 3, g % 3, g, g * 7 % 5000, CASE WHEN g % 50 > 0 THEN ARRAY[g, g + 1500, g % 4 - 9] END,
    jsonb_build_object('k' || g, g % 9), int4range(g, g + g % 5), point(g, g % 11) FROM generate_series(first, last) g $$;
SELECT ls_fill(0, 3999);
CREATE INDEX ON ls_t (other);
CREATE INDEX ON ls_t USING gin (tags);
CREATE INDEX ON ls_t USING gin (doc);
CREATE INDEX ON ls_t USING gist (span);
CREATE INDEX ON ls_t USING gist (spot);
ANALYZE ls_t;
CREATE FUNCTION ls_list(item text, glue text, n int) RETURNS text LANGUAGE sql AS
$$ SELECT string_agg(format(item, g * 2, g * 2 / 3, g * 2 % 3), glue) FROM generate_series(1, n) g $$;
-- Each condition runs several times, because indexes of own writes are built on demand.
CREATE FUNCTION ls_ask(condition text, times int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE answers text[]; counted text; listed text;
BEGIN
    FOR i IN 1..times LOOP
        EXECUTE 'SELECT count(*) || '' '' || coalesce(sum(code), 0) FROM ls_t WHERE ' || condition INTO counted;
        EXECUTE 'SELECT md5(array(SELECT code FROM ls_t WHERE ' || condition || ' ORDER BY a, b LIMIT 1500)::text)' INTO listed;
        answers := answers || (counted || ' ' || left(listed, 8));
    END LOOP;
    RETURN (SELECT string_agg(DISTINCT x, ', ') FROM unnest(answers) x);
END $$;
CREATE TABLE ls_conditions (name text PRIMARY KEY, times int, condition text);
INSERT INTO ls_conditions VALUES
    ('key pairs', 1, '(a, b) IN (' || ls_list('(%2$s, %3$s)', ', ', 1100) || ')'),
    ('unique pairs', 1, ls_list('code = %1$s AND b = %3$s', ' OR ', 1100)),
    ('two indexes', 1, 'code IN (' || ls_list('%s', ', ', 1100) || ') OR other IN (' || ls_list('%s', ', ', 1030) || ')'),
    ('overlap', 1, 'tags && ''{' || ls_list('%s', ', ', 2100) || '}'''),
    ('overlap and', 1, 'tags && ''{' || ls_list('%s', ', ', 1100) || '}'' AND tags @> ''{-7}'' AND b > 0'),
    ('overlap or', 1, 'tags && ''{' || ls_list('%s', ', ', 1100) || '}'' OR other = 7'),
    ('overlap nulls', 1, '''{NULL, ' || ls_list('%s', ', ', 70) || '}'' && (tags || NULL::int)'),
    ('no overlap', 1, 'code < 200 AND NOT (tags || NULL::int) && ''{NULL, ' || ls_list('%s', ', ', 70) || '}'''),
    ('any key', 1, 'doc ?| ''{' || ls_list('k%s0', ', ', 1100) || '}'''),
    ('prefixes', 4, 'a IN (3, 700, 1340, 1499)'),
    ('or', 4, 'code = 4020 OR other = 70 OR a = 30'),
    ('and', 4, 'code BETWEEN 3900 AND 4200 AND other BETWEEN 3000 AND 3300'),
    ('contains', 4, 'tags @> ''{4021, -8}'''),
    ('contained', 4, 'tags <@ ''{4021, 5521, -8, 30}'''),
    ('gin or', 4, 'tags && ''{4021, 31}'' OR doc ? ''k4400'' OR other = 7'),
    ('document', 4, 'doc @> ''{"k4005": 0}'''),
    ('range', 4, 'span && int4range(3995, 4012)'),
    ('box', 4, 'spot <@ box(point(3990, 2), point(4030, 6))');
CREATE VIEW ls_answers AS SELECT name, ls_ask(condition, times) FROM ls_conditions;
SET jit = off;
SET enable_seqscan = off;
SELECT * FROM ls_answers ORDER BY name COLLATE "C";
BEGIN;
SELECT ls_fill(4000, 4499);
UPDATE ls_t SET other = 70, tags = '{4021}', span = '[4000,4001)', spot = '(4000,3)' WHERE code IN (20, 4300);
DELETE FROM ls_t WHERE code % 100 = 10;
SAVEPOINT s;
UPDATE ls_t SET tags = '{}', other = NULL, doc = '{"k4400": 1}' WHERE code BETWEEN 4015 AND 4025;
SELECT * FROM ls_answers ORDER BY name COLLATE "C";
ROLLBACK TO s;
SELECT * FROM ls_answers ORDER BY name COLLATE "C";
SELECT array(SELECT code FROM ls_t WHERE a IN (3, 700, 1340, 1499) ORDER BY a DESC, b DESC);
WITH u AS (UPDATE ls_t SET code = code + 10000, tags = tags || 2 WHERE tags && array(SELECT generate_series(1, 4400, 2)) RETURNING code)
SELECT count(*), sum(code) FROM u;
ROLLBACK;
-- EXISTS over a subquery of FROM.
SELECT code FROM ls_t t WHERE EXISTS (SELECT FROM (SELECT other FROM ls_t ORDER BY code LIMIT 4) s WHERE s.other = t.code) ORDER BY 1;
SELECT code FROM ls_t t WHERE code < 9 AND NOT EXISTS (SELECT FROM (SELECT 3 n UNION SELECT NULL UNION SELECT b FROM ls_t) s WHERE s.n = t.code) ORDER BY 1;
SELECT code FROM ls_t t WHERE code < 9 AND EXISTS (SELECT FROM (SELECT code FROM ls_t WHERE a = t.a ORDER BY b LIMIT 1) s WHERE s.code = t.code) ORDER BY 1;
SELECT code FROM ls_t t WHERE code < 9 AND EXISTS (SELECT FROM (SELECT a, sum(b + t.b) n FROM ls_t GROUP BY a) s WHERE s.a = t.a AND n > 6) ORDER BY 1;
SELECT code FROM ls_t t WHERE code < 9 AND EXISTS (SELECT FROM (SELECT code FROM ls_t ORDER BY code LIMIT t.b * 3) s WHERE s.code = t.code) ORDER BY 1;
-- The subquery fails for a row that no outer row asks for, or is too large to be read whole.
-- OFFSET keeps PostgreSQL from making a join.
DO $$
DECLARE n int;
BEGIN
    EXECUTE format('SELECT count(*) FROM ls_t t WHERE code < 1500 AND (EXISTS (SELECT FROM (SELECT other, max(1 / (other - 4900)) n FROM ls_t GROUP BY other) s
        WHERE s.other = t.code AND n <= 0 %s))', CASE WHEN to_regnamespace('skaidb') IS NULL THEN 'OFFSET 0' END) INTO n;
    RAISE NOTICE '%', n;
END $$;
SELECT count(*) FROM ls_t t WHERE code < 3 AND EXISTS (SELECT FROM (SELECT x.code FROM ls_t x, ls_t y OFFSET 0) s WHERE s.code + 0 >= t.code);
-- Keys that would not fit into memory are not made.
CREATE TABLE ls_few (t text, x int, y int, PRIMARY KEY (t, x, y));
INSERT INTO ls_few VALUES ('t', 1, 2);
SELECT count(*) FROM ls_few WHERE t = repeat('t', 2000) AND y = 2 AND x = ANY (array(SELECT generate_series(1, 300000)));
DO $$
DECLARE n int;
BEGIN
    EXECUTE 'SELECT count(*) FROM ls_few WHERE t = ''t'' AND x = ANY ($1) AND (' || ls_list('y = %s AND x > 0', ' OR ', 3000) || ')'
        INTO n USING array(SELECT generate_series(1, 1000));
    RAISE NOTICE '%', n;
END $$;
DROP TABLE ls_few;
WITH u AS (UPDATE ls_t t SET other = -1 WHERE EXISTS (SELECT FROM (SELECT a, b FROM ls_t WHERE other >= 0 ORDER BY other LIMIT 3 FOR UPDATE SKIP LOCKED) s
    WHERE (s.a, s.b) = (t.a, t.b)) RETURNING code) SELECT * FROM u ORDER BY 1;
-- Subqueries that become keys: with NULLs, duplicates, other types, and errors in rows that nothing needs.
CREATE TABLE ls_keys AS SELECT nullif(g % 40, 7) a, nullif(g % 4, 3) b, g FROM generate_series(1, 120) g;
CREATE TABLE ls_days (id int PRIMARY KEY, day date, at timestamp, zoned timestamptz, ratio float8, label varchar(9));
SET timezone = 'Europe/Berlin';
INSERT INTO ls_days SELECT g, date '2026-03-01' + g, t, t, g / 4.0, 'l' || g
FROM generate_series(0, 2999) g, LATERAL (SELECT timestamp '2026-03-01' + g * interval '1 hour') s (t);
CREATE INDEX ON ls_days (day);
CREATE INDEX ON ls_days (at);
CREATE INDEX ON ls_days (zoned);
CREATE INDEX ON ls_days (ratio);
CREATE INDEX ON ls_days (upper(label));
ANALYZE ls_keys, ls_days;
CREATE FUNCTION ls_both(relation text, condition text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE plain int; locked int;
BEGIN
    EXECUTE format('SELECT count(*) FROM %s t WHERE %s', relation, condition) INTO plain;
    EXECUTE format('SELECT count(*) FROM (SELECT FROM %s t WHERE %s FOR UPDATE) s', relation, condition) INTO locked;
    RETURN plain || ' ' || locked;
END $$;
SELECT n, ls_both('ls_t', c) FROM unnest(ARRAY[
    '(a, b) IN (SELECT a, b FROM ls_keys ORDER BY g LIMIT 100)',
    '(b, a) IN (SELECT b::bigint, a::numeric FROM ls_keys ORDER BY g LIMIT 100)',
    '(a, b) IN (SELECT a, b FROM ls_keys ORDER BY g LIMIT 100) OR code = 900',
    '((a, b) IN (SELECT a, b FROM ls_keys ORDER BY g LIMIT 100)) IS NULL',
    '(a, b) IN (SELECT a * 4000000000, b FROM ls_keys LIMIT 100)',
    'EXISTS (SELECT FROM (SELECT DISTINCT a + 1 x, b FROM ls_keys) k WHERE k.x = t.a AND k.b = t.b)',
    'EXISTS (SELECT FROM (SELECT a FROM ls_keys WHERE g < 0 GROUP BY a) k WHERE k.a = t.code)',
    'EXISTS (SELECT FROM generate_series(1, 3000, 2) k WHERE k = t.code) OR other = 14',
    'code IN (SELECT generate_series(-70000, 9))',
    'code = 5 OR b = 1 AND (code = 7 OR a > 0 AND (code = 8 OR code = 10))',
    'code = 5 OR b = 1 AND (other = 49 OR tags @> ''{13}'')',
    '(a, b) > (7, 1) AND (a, b) <= (9, 0) OR other = 7',
    format('code IN (%s) AND b IN (0, 1)', ls_list('%s', ', ', 600)),
    'CASE WHEN 1 = 1 THEN code >= (SELECT min(g) FROM ls_keys) AND code < (SELECT 9) END',
    'NOT NOT (code < (SELECT 0) AND code > (SELECT 1 / (count(*) - 120) FROM ls_keys) + a * 0)']) WITH ORDINALITY u (c, n);
SELECT count(*), count(t.a) FROM ls_keys k LEFT JOIN ls_t t ON t.code = k.g AND (t.a, t.b) IN (SELECT a, b FROM ls_keys ORDER BY g LIMIT 30);
SELECT n, ls_both('ls_days', format(form, col, 'SELECT ' || val || ' FROM ls_keys')) FROM (VALUES
    (1, 'day', 'timestamp ''2026-03-01'' + a * interval ''12 hours'''),
    (2, 'day', 'timestamptz ''2026-03-20'' + a * interval ''12 hours'''),
    (3, 'at', 'date ''2026-03-01'' + a'),
    (4, 'at', 'CASE a WHEN 1 THEN date ''5000000-01-01'' WHEN 2 THEN ''infinity'' ELSE date ''2026-03-01'' + a END'),
    (5, 'zoned + interval ''0''', 'timestamp ''2026-03-29'' + a * interval ''30 min'''),
    (6, 'ratio', '(a / 8.0)::real'),
    (7, 'upper(label::text)', '(''L'' || a)::name')) v (n, col, val),
    unnest(ARRAY['%s IN (%s)', 'EXISTS (SELECT FROM (%2$s) k (x) WHERE x = %1$s)']) form ORDER BY 1;
-- Two local times are one instant here, which must not double a row.
SELECT id FROM ls_days WHERE zoned IN (SELECT timestamp '2026-03-29 02:00' + a * interval '1 hour' FROM ls_keys WHERE a < 2) ORDER BY 1;
SELECT min(id), max(id), min(day), max(day), min(at), max(at), min(ratio), max(ratio), max(zoned) FROM ls_days;
RESET timezone;
DROP TABLE ls_keys, ls_days;
DROP FUNCTION ls_both;
-- Local times against instants, around changes of the clock. The sum hides the column from its index.
-- PostgreSQL's own index misses rows there, so only its scan counts.
CREATE TABLE ls_times (id int PRIMARY KEY, at timestamp, day date, zoned timestamptz);
CREATE INDEX ON ls_times (at);
CREATE INDEX ON ls_times (day);
CREATE INDEX ON ls_times (zoned);
CREATE FUNCTION ls_compare(zone text, change timestamptz) RETURNS text LANGUAGE plpgsql SET timezone = 'UTC' AS $$
DECLARE t timestamptz; condition text; keyed int[]; scanned int[]; wrong int := 0; total int := 0;
BEGIN
    DELETE FROM ls_times;
    INSERT INTO ls_times SELECT g, s, s, s FROM generate_series(-80, 80) g, LATERAL (SELECT change + g * interval '30 min') x (s);
    PERFORM set_config('timezone', zone, true);
    FOR t IN SELECT change + g * interval '30 min' FROM generate_series(-3, 3) g LOOP
        FOREACH condition IN ARRAY '{at%s = $1, at%s < $1, at%s <= $1, at%s > $1, at%s >= $1, day%s = $1, day%s < $1, day%s >= $1,
                at%s = ANY ($2), day%s = ANY ($2), zoned%s = ANY ($3), zoned%s < $3[1]}'::text[] LOOP
            EXECUTE format('SELECT array(SELECT id FROM ls_times WHERE %s ORDER BY id), array(SELECT id FROM ls_times WHERE %s ORDER BY id)',
                format(condition, ''), format(condition, ' + interval ''0''')) INTO keyed, scanned
                USING t, ARRAY[t, NULL, t + interval '1 hour'], ARRAY[(t - interval '1 hour')::timestamp + interval '1 hour'];
            wrong := wrong + (keyed <> scanned)::int; total := total + cardinality(scanned);
        END LOOP;
    END LOOP;
    RETURN total || ' rows' || CASE WHEN wrong > 0 AND to_regnamespace('skaidb') IS NOT NULL THEN ', some wrong' ELSE '' END;
END $$;
SELECT zone, ls_compare(zone, change::timestamptz) FROM (VALUES ('Europe/Berlin', '2026-03-29 01:00+00'), ('Europe/Berlin', '2026-10-25 01:00+00'),
    ('America/Sao_Paulo', '2017-10-15 03:00+00'), ('America/Havana', '2025-11-02 05:00+00'), ('Pacific/Apia', '2011-12-30 10:00+00')) v (zone, change);
RESET enable_seqscan;
RESET jit;
DROP VIEW ls_answers;
DROP TABLE ls_t, ls_conditions, ls_times;
DROP FUNCTION ls_fill, ls_list, ls_ask, ls_compare;
