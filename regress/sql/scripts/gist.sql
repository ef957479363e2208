-- Queries that gist and spgist indexes on ranges serve.
SET enable_seqscan = off;
CREATE TYPE floatrange AS RANGE (subtype = float8);
CREATE TYPE wordrange AS RANGE (subtype = text);
CREATE TYPE lengthrange AS RANGE (subtype = interval);
-- Indexes all ranges between the bounds. Returns the number of matches for some of them as constants,
-- after comparing each count with that of a condition that no index serves.
CREATE FUNCTION matches(kind text, element text, bounds text[], method text) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
  c text; test text; found bigint; wanted bigint; total bigint = 0;
BEGIN
  EXECUTE format('CREATE TABLE %I AS SELECT %s(x::%s, y::%3$s, b) r
    FROM unnest($1) x, unnest($1) y, unnest(ARRAY[''[]'', ''()'']) b
    WHERE (x::%3$s <= y::%3$s) IS NOT FALSE UNION SELECT NULL', 't_' || kind, kind, element) USING bounds || NULL::text;
  EXECUTE format('CREATE INDEX ON t_%s USING %s (r)', kind, method);
  FOR c IN EXECUTE format('SELECT quote_nullable(r) || ''::%s'' FROM
      (SELECT r, row_number() OVER (ORDER BY r) n FROM t_%1$s) t WHERE n %% 11 = 1', kind) LOOP
    FOREACH test IN ARRAY ARRAY['r && ?', 'r @> ?', '? @> r', 'r = ?', 'r << ?', '? << r', 'r &< ?', '? &< r',
        'r &> ?', '? &> r', 'r -|- ?', 'r @> lower(?)', 'upper(?) <@ r'] LOOP
      EXECUTE format('SELECT (SELECT count(*) FROM t_%s WHERE %s), count(*) FILTER (WHERE %2$s) FROM t_%1$s',
        kind, replace(test, '?', c)) INTO found, wanted;
      ASSERT found = wanted, replace(test, '?', c);
      total = total + found;
    END LOOP;
  END LOOP;
  RETURN total;
END $$;
SELECT matches('int8range', 'int8', '{-9223372036854775808,-1,0,1,70000,9223372036854775806}', 'gist');
SELECT matches('numrange', 'numeric', '{-1e600,-9.9,0,1e-600,9.99999999999999999,10,NaN}', 'spgist');
SELECT matches('tstzrange', 'timestamptz', '{-infinity,1999-12-31,2024-05-01,2024-05-02,infinity}', 'gist');
SELECT matches('floatrange', 'float8', '{-Infinity,-2,-1e-300,0,3,NaN}', 'gist');
SELECT matches('wordrange', 'text', '{"",a,abcdefghi,abcdefghj,z}', 'gist');
SELECT matches('lengthrange', 'interval', '{-1 month,-1 microsecond,29 days,1 month,721 hours}', 'gist');

-- Multiranges
CREATE TABLE m (id int PRIMARY KEY, r int4multirange);
CREATE INDEX ON m USING gist (r);
INSERT INTO m VALUES (1, '{}'), (2, '{[1,3),[10,20)}'), (3, '{(,0),[50,)}'), (4, '{[4,6)}'), (5, NULL);
SELECT id FROM m WHERE r && int4range(3, 10) ORDER BY id;
SELECT id FROM m WHERE r && '{[2,3),[60,61)}'::int4multirange ORDER BY id;
SELECT id FROM m WHERE r <@ int4range(0, 30) ORDER BY id;
SELECT id FROM m WHERE r @> 15 OR r = '{}' ORDER BY id;
SELECT id FROM m WHERE r -|- int4range(20, 21) ORDER BY id;

-- Scalar columns, an expression and a predicate
CREATE TABLE booking (id int PRIMARY KEY, room int, guest varchar(9), first date, last date, live bool);
INSERT INTO booking SELECT g, nullif(g % 5, 0), 'g' || g % 3, date '2024-01-01' + g,
  date '2024-01-01' + g + g % 9, g % 7 > 0 FROM generate_series(1, 300) g;
CREATE INDEX ON booking USING gist (room, daterange(first, last), guest) WHERE live;
CREATE EXTENSION btree_gist;
CREATE INDEX ON booking USING gist (room, daterange(first, last), guest) WHERE live;
CREATE VIEW march AS SELECT * FROM booking WHERE daterange(first, last) && '[2024-03-01,2024-03-12)';
SELECT array_agg(id ORDER BY id) FROM march;
SELECT array_agg(id ORDER BY id) FROM march WHERE live;
SELECT array_agg(id ORDER BY id) FROM march WHERE live AND room = 2;
SELECT array_agg(id ORDER BY id) FROM march WHERE live AND room IN (1, 3, NULL) AND guest = 'g1';
SELECT array_agg(id ORDER BY id) FROM booking WHERE live AND room = 4::int8 AND daterange(first, last) <@ '(,2024-02-01)';
SELECT count(*) FROM booking a JOIN booking b ON b.live AND b.room = a.room
  AND daterange(b.first, b.last) && daterange(a.first, a.last) WHERE a.id < 20;
BEGIN;
UPDATE booking SET room = 2, last = NULL WHERE id = 1;
DELETE FROM booking WHERE id = 62;
SELECT array_agg(id ORDER BY id) FROM march WHERE live AND room = 2;
COMMIT;
SELECT array_agg(id ORDER BY id) FROM march WHERE live AND room = 2;
CREATE TABLE slot (room int, during tsrange);
CREATE INDEX ON slot USING gist (room, during);
REINDEX TABLE slot;
\set VERBOSITY terse
DROP TABLE booking CASCADE;
DROP EXTENSION btree_gist;
