-- IN and NOT IN whose subquery returns each value many times, and becomes a join without duplicates.
CREATE TABLE rl_big (id int PRIMARY KEY, c int, d int, n numeric, plain int);
CREATE INDEX ON rl_big (c);
CREATE INDEX ON rl_big (d DESC);
CREATE INDEX ON rl_big (n);
INSERT INTO rl_big SELECT g, nullif(g % 11, 0), g % 7 * 2, round(g % 5, g % 3), g % 4 FROM generate_series(1, 4000) g;
CREATE TABLE rl_small (id int PRIMARY KEY, v int);
INSERT INTO rl_small SELECT g, nullif(g / 2, 3) FROM generate_series(0, 13) g;
ANALYZE rl_big, rl_small;
CREATE FUNCTION rl_ids() RETURNS TABLE (condition text, ids int[]) LANGUAGE plpgsql AS $$
BEGIN
    FOREACH condition IN ARRAY ARRAY[
        'id IN (SELECT c FROM rl_big)', 'id IN (SELECT d FROM rl_big)', 'id IN (SELECT n FROM rl_big)',
        'id IN (SELECT plain FROM rl_big)', 'v IN (SELECT c FROM rl_big)', 'id IN (SELECT c FROM rl_big WHERE id > 3995)',
        'id IN (SELECT c FROM rl_big WHERE c + plain > 9)', 'id IN (SELECT c FROM rl_big) AND id IN (SELECT d FROM rl_big)',
        'id NOT IN (SELECT c FROM rl_big)', 'id NOT IN (SELECT c FROM rl_big WHERE c IS NOT NULL)',
        'v NOT IN (SELECT d FROM rl_big WHERE d IS NOT NULL)', 'v IS NOT NULL AND v NOT IN (SELECT d FROM rl_big WHERE d IS NOT NULL)']
    LOOP
        EXECUTE 'SELECT array_agg(id ORDER BY id) FROM rl_small WHERE ' || condition INTO ids;
        RETURN NEXT;
    END LOOP;
END $$;
SELECT * FROM rl_ids() ORDER BY condition COLLATE "C";
BEGIN;
DELETE FROM rl_big WHERE c = 2;
UPDATE rl_big SET c = 12, d = 1 WHERE c = 4;
INSERT INTO rl_big VALUES (-1, 13, 13, 13.0, 13), (-2, NULL, NULL, NULL, NULL);
SELECT * FROM rl_ids() ORDER BY condition COLLATE "C";
UPDATE rl_small SET v = -1 WHERE id IN (SELECT c FROM rl_big);
DELETE FROM rl_small WHERE id NOT IN (SELECT d FROM rl_big WHERE d IS NOT NULL);
SELECT * FROM rl_small ORDER BY id;
ROLLBACK;
DROP FUNCTION rl_ids;
DROP TABLE rl_big, rl_small;
