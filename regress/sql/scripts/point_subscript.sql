-- Subscripts of a point.
CREATE TABLE t (id int PRIMARY KEY, p point CHECK (p[1] < 90));
CREATE INDEX ON t ((p[0]));
INSERT INTO t VALUES (1, '(3.5,4)'), (2, NULL);
UPDATE t SET p[0] = p[1], p[1] = '7';
UPDATE t SET p[0] = NULL;
SELECT p, p[0], p['1'], p[2], p[-1], p[NULL] FROM t ORDER BY id;
SELECT id FROM t WHERE p[0] = 4;
UPDATE t SET p[1] = 91;
UPDATE t SET p[2] = 1;
UPDATE t SET p[NULL] = 1;
SELECT p[0:1] FROM t;
SELECT pg_get_indexdef('t_p_idx'::regclass);
DO $$ DECLARE p point := '(1,2)'; BEGIN p[1] := p[0] + 8; RAISE NOTICE '%', p; END $$;
