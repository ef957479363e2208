-- skaidb: foreign keys of open tables.
CREATE TABLE fo_kind (id int PRIMARY KEY, token uuid UNIQUE);
CREATE TABLE fo_event (PRIMARY KEY (id), UNIQUE (code),
  FOREIGN KEY (kind) REFERENCES fo_kind ON UPDATE CASCADE ON DELETE SET NULL,
  FOREIGN KEY (token) REFERENCES fo_kind (token),
  FOREIGN KEY (cause) REFERENCES fo_event ON DELETE CASCADE ON UPDATE CASCADE);
CREATE TABLE fo_note (id int PRIMARY KEY, event smallint REFERENCES fo_event ON UPDATE CASCADE,
  code varchar(5) REFERENCES fo_event (code) INITIALLY DEFERRED);
INSERT INTO fo_kind VALUES (1, '00000000-0000-0000-0000-000000000001'), (2, NULL);

-- An open child: literals are read as the parent's type.
INSERT INTO fo_event (id, kind, token, code, size) VALUES (1, '1', '00000000-0000-0000-0000-000000000001', 'a', 1.5);
INSERT INTO fo_event (id, kind, cause, size) VALUES (2, 2, 1, 'big'), (3, 2, 2, 'small');
INSERT INTO fo_event (id, kind) VALUES (4, 3);
INSERT INTO fo_event (id, kind) VALUES (4, 5000000000);
INSERT INTO fo_event (id, cause) VALUES (4, 9);
DELETE FROM fo_kind WHERE id = 1;
UPDATE fo_kind SET id = 7 WHERE id = 2;
SELECT id, kind, cause, size FROM fo_event ORDER BY id;

-- A value refers only to a key of its own type, also in a mixed column.
INSERT INTO fo_event (id, kind) VALUES (4, 1.0);
INSERT INTO fo_event (id, kind) VALUES (4, '1'::text);
INSERT INTO fo_event (id, kind) VALUES (4, 1);
UPDATE fo_event SET kind = '7'::text WHERE id = 2;
DELETE FROM fo_kind WHERE id = 7;
SELECT id, kind FROM fo_event ORDER BY id;

-- An open parent.
INSERT INTO fo_note VALUES (1, 3, 'a');
INSERT INTO fo_note VALUES (2, 9, NULL);
BEGIN;
INSERT INTO fo_note VALUES (2, NULL, 'b');
COMMIT;
DELETE FROM fo_event WHERE id = 2;
UPDATE fo_event SET code = 'z' WHERE id = 1;
UPDATE fo_event SET id = id + 10;
SELECT id, cause FROM fo_event ORDER BY id;
SELECT * FROM fo_note;
INSERT INTO fo_event (id) VALUES (20.0), (21.0);
INSERT INTO fo_note VALUES (2, 20, NULL);
UPDATE fo_event SET id = 'x'::text WHERE id = 11;
DELETE FROM fo_note;
DELETE FROM fo_event WHERE id = 11;
SELECT id FROM fo_event ORDER BY id;

-- Added later.
CREATE TABLE fo_log (PRIMARY KEY (id));
INSERT INTO fo_log (id, kind, word) VALUES (1, 1, 'w'), (2, 8, 'w');
ALTER TABLE fo_log ADD FOREIGN KEY (word) REFERENCES fo_kind;
ALTER TABLE fo_log ADD FOREIGN KEY (kind) REFERENCES fo_kind;
DELETE FROM fo_log WHERE id = 2;
ALTER TABLE fo_log ADD FOREIGN KEY (kind) REFERENCES fo_kind, ADD FOREIGN KEY (other) REFERENCES fo_kind;
INSERT INTO fo_log (id, other) VALUES (3, 3);
DESCRIBE fo_log;
CREATE TABLE fo_list (ids int[] REFERENCES fo_log);
CREATE TYPE fo_mood AS ENUM ();
CREATE TABLE fo_moods (m fo_mood PRIMARY KEY);
ALTER TABLE fo_log ADD FOREIGN KEY (mood) REFERENCES fo_moods;
DROP TABLE fo_moods;
DROP TYPE fo_mood;
DROP TABLE fo_log, fo_note, fo_event, fo_kind;
