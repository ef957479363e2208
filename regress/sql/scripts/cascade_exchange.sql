-- skaidb: rows exchange keys, and children follow them. PostgreSQL checks the
-- parent's key after each row, and so refuses these statements.
CREATE TABLE ce_top (id int PRIMARY KEY, name text);
CREATE TABLE ce_mid (top int REFERENCES ce_top ON UPDATE CASCADE, n int, name text,
  PRIMARY KEY (top, n));
CREATE TABLE ce_low (id int PRIMARY KEY, top int, n int, name text,
  FOREIGN KEY (top, n) REFERENCES ce_mid ON UPDATE CASCADE);
CREATE TABLE ce_edge (a int REFERENCES ce_top ON UPDATE CASCADE,
  b int REFERENCES ce_top ON UPDATE CASCADE, name text, PRIMARY KEY (a, b));
INSERT INTO ce_top SELECT i, 'n' || i FROM generate_series(1, 300) i;
INSERT INTO ce_mid SELECT id, n, name FROM ce_top, generate_series(1, 4) n;
INSERT INTO ce_low SELECT top * 10 + n, top, n, name FROM ce_mid WHERE n = 1;
INSERT INTO ce_edge VALUES (1, 2, 'n1 n2'), (2, 1, 'n2 n1'), (1, 1, 'n1 n1'), (3, 2, 'n3 n2');
CREATE VIEW ce_strays AS
  SELECT (SELECT count(*) FROM ce_mid m JOIN ce_top t ON t.id = m.top WHERE t.name <> m.name) AS mid,
    (SELECT count(*) FROM ce_low l JOIN ce_top t ON t.id = l.top WHERE t.name <> l.name) AS low,
    (SELECT count(*) FROM ce_edge e JOIN ce_top x ON x.id = e.a JOIN ce_top y ON y.id = e.b
      WHERE e.name <> x.name || ' ' || y.name) AS edge;
UPDATE ce_top SET id = 3 - id WHERE id < 3;
SELECT * FROM ce_edge ORDER BY name;
SELECT * FROM ce_strays;
-- One cycle through all rows, with more children than one page has.
UPDATE ce_top SET id = id % 300 + 1;
SELECT * FROM ce_strays;
SELECT * FROM ce_low WHERE id IN (11, 21, 3001) ORDER BY id;
-- A column that two foreign keys move would move twice.
ALTER TABLE ce_low ADD FOREIGN KEY (top) REFERENCES ce_top ON UPDATE CASCADE;
UPDATE ce_top SET id = 3 - id WHERE id < 3;
DROP VIEW ce_strays;
DROP TABLE ce_top, ce_mid, ce_low, ce_edge;
