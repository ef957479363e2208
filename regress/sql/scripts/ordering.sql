-- Queries that stop early or skip rows return what the plain plan would.
CREATE TABLE author (id int PRIMARY KEY, name text, land int);
CREATE TABLE post (id int PRIMARY KEY, author int, day int, score int, topic varchar(9), price numeric);
CREATE TABLE note (post bigint, n int, body text, PRIMARY KEY (post, n));
CREATE INDEX post_author ON post (author, day);
CREATE INDEX post_day ON post (day);
CREATE INDEX post_topic ON post (topic DESC, price DESC NULLS LAST);
INSERT INTO author SELECT g, 'name ' || g * 37 % 41, g % 3 FROM generate_series(1, 25) g;
INSERT INTO post SELECT g, nullif(g % 21, 0), CASE WHEN g % 21 <> 7 AND g % 500 > 0 THEN g / 50 END,
    nullif(g * 7919 % 997, 5), 't' || g % 5, nullif(g * 31 % 400, 9) FROM generate_series(1, 4000) g;
INSERT INTO note SELECT g * 7 % 2999 + 1, g, md5((g % 11)::text) FROM generate_series(1, 4000) g;
ANALYZE;
CREATE TABLE queries (n serial PRIMARY KEY, query text);
INSERT INTO queries (query) VALUES
    ($$SELECT id FROM post ORDER BY day DESC, id LIMIT 15$$),
    ($$SELECT id FROM post WHERE score > 300 ORDER BY day, score DESC, id LIMIT 40 OFFSET 30$$),
    ($$SELECT day, topic FROM post ORDER BY day, topic FETCH FIRST 12 ROWS WITH TIES$$),
    ($$SELECT score FROM post ORDER BY score FETCH FIRST 6 ROWS WITH TIES$$),
    ($$SELECT * FROM post ORDER BY day, id LIMIT 5 OFFSET 900$$),
    ($$SELECT * FROM post WHERE score > 100 ORDER BY id DESC LIMIT 5 OFFSET 2000$$),
    ($$SELECT * FROM post WHERE author IN (1, 3, 4, 8) ORDER BY author DESC, day DESC, id DESC LIMIT 99 OFFSET 550$$),
    ($$SELECT * FROM post ORDER BY id LIMIT 5 OFFSET 5000$$),
    ($$SELECT * FROM note WHERE post > 9 ORDER BY n DESC LIMIT 300 OFFSET 3000$$),
    ($$SELECT DISTINCT ON (author) * FROM post ORDER BY author DESC, day DESC, id DESC$$),
    ($$SELECT DISTINCT ON (author) * FROM post WHERE score > 200 ORDER BY author, day DESC, id$$),
    ($$SELECT DISTINCT ON (author) * FROM post ORDER BY author, day DESC NULLS LAST, id$$),
    ($$SELECT DISTINCT ON (topic) * FROM post ORDER BY topic, price DESC NULLS LAST, score, id LIMIT 3$$),
    ($$SELECT DISTINCT ON (author) * FROM post ORDER BY author, score, id$$),
    ($$SELECT * FROM (SELECT DISTINCT ON (author) * FROM post ORDER BY author, day, id) s WHERE author < 9 AND score > 400 ORDER BY id$$),
    ($$SELECT DISTINCT topic FROM post ORDER BY 1$$),
    ($$SELECT DISTINCT score % 7, topic FROM post ORDER BY 1, 2$$),
    ($$SELECT count(DISTINCT author) FROM post$$),
    ($$SELECT count(DISTINCT topic), max(price) FROM post$$),
    ($$SELECT id FROM post ORDER BY price + 1 DESC NULLS LAST, id LIMIT 15$$),
    ($$SELECT topic, count(DISTINCT score % 9), sum(DISTINCT author % 4) FROM post GROUP BY 1 ORDER BY 1$$),
    ($$SELECT score, count(DISTINCT day), sum(DISTINCT price) FILTER (WHERE id > 9), count(*) FROM post GROUP BY ROLLUP (1) ORDER BY 1, 4$$),
    ($$SELECT author, max(day) FROM post GROUP BY 1 ORDER BY 1$$),
    ($$SELECT topic, min(price), max(price) FROM post WHERE score > 99 GROUP BY 1 ORDER BY 1$$),
    ($$SELECT max(price) FROM post WHERE topic IN ('t1', 't2', 't3')$$),
    ($$SELECT id FROM post WHERE topic IN ('t1', 't2', 't4') ORDER BY price DESC NULLS LAST, id LIMIT 4$$),
    ($$SELECT max(p.id) FROM post p JOIN note n ON n.post = p.id WHERE p.score > 9$$),
    ($$SELECT * FROM (SELECT id, author, row_number() OVER (PARTITION BY author ORDER BY day DESC, id DESC) r FROM post) s WHERE r <= 2 ORDER BY id$$),
    ($$SELECT * FROM (SELECT id, author, rank() OVER (PARTITION BY author ORDER BY day) r FROM post) s WHERE 4 > r AND author > 3 ORDER BY id$$),
    ($$SELECT * FROM (SELECT id, author, rank() OVER (PARTITION BY topic ORDER BY score / 9) r FROM post) s WHERE r <= 3 ORDER BY id$$),
    ($$SELECT * FROM (SELECT id, author, dense_rank() OVER (PARTITION BY topic ORDER BY score) r FROM post) s WHERE r = 2 ORDER BY id$$),
    ($$SELECT * FROM (SELECT id, author, count(*) OVER (PARTITION BY topic) c, row_number() OVER (PARTITION BY topic ORDER BY id) r FROM post) s WHERE r = 1 AND author > 1 ORDER BY id$$),
    ($$SELECT * FROM (SELECT id, author, row_number() OVER (ORDER BY day, id) r FROM post) s WHERE r BETWEEN 11 AND 20 ORDER BY id$$),
    ($$SELECT id, sum(score) OVER w, lead(score, 3) OVER w, lag(topic) OVER w FROM post WINDOW w AS (ORDER BY id) ORDER BY id LIMIT 9$$),
    ($$SELECT id, lead(id, 5) OVER (ORDER BY score, id) FROM post ORDER BY score, id LIMIT 9 OFFSET 3$$),
    ($$SELECT price, sum(id) OVER (ORDER BY price) FROM post ORDER BY price LIMIT 13$$),
    ($$SELECT id, sum(score) OVER (ORDER BY day), count(*) OVER (PARTITION BY day) FROM post ORDER BY day, id LIMIT 70$$),
    ($$SELECT id, max(score) OVER (ORDER BY id ROWS BETWEEN 1 FOLLOWING AND 4 FOLLOWING), lag(id, -2) OVER (ORDER BY id) FROM post ORDER BY id LIMIT 9$$),
    ($$SELECT p.id, count(n.n) FROM post p LEFT JOIN note n ON n.post = p.id GROUP BY p.id ORDER BY p.id LIMIT 10$$),
    ($$SELECT p.*, string_agg(body, '' ORDER BY n) FROM post p JOIN note n ON n.post = p.id GROUP BY p.id HAVING count(*) > 1 ORDER BY day, id DESC LIMIT 3$$),
    ($$SELECT day, topic, count(DISTINCT author), sum(score) FROM post GROUP BY 1, 2 ORDER BY 1 DESC, 4, 2 LIMIT 7$$),
    ($$SELECT count(*) FROM (SELECT post, count(*) FROM note GROUP BY 1 LIMIT 5) s$$),
    ($$SELECT DISTINCT p.id, p.topic FROM post p JOIN note n ON n.post = p.id ORDER BY p.id LIMIT 10$$),
    ($$SELECT p.id, n.n FROM post p JOIN note n ON n.post = p.id ORDER BY p.id, n.n LIMIT 10$$),
    ($$SELECT id FROM post p WHERE NOT EXISTS (SELECT FROM note WHERE post = p.id) ORDER BY day DESC, id LIMIT 10$$),
    ($$SELECT n.n, p.topic FROM note n LEFT JOIN post p ON p.id = n.n ORDER BY n.body, n.n LIMIT 5 OFFSET 20$$),
    ($$SELECT p.id FROM post p LEFT JOIN note n ON n.post = p.id ORDER BY p.score, p.id LIMIT 9 OFFSET 20$$),
    ($$SELECT p.id, n.n FROM post p JOIN note n ON n.post = p.id ORDER BY p.score, p.id, n.n LIMIT 5$$),
    ($$SELECT p.id, n.n FROM post p JOIN note n ON n.post = p.id AND p.score + n.n % 2 > 500 ORDER BY p.score, n.n LIMIT 3$$),
    ($$SELECT p.id FROM post p JOIN author a ON a.id = p.id ORDER BY 100 / (p.id - 99), p.id LIMIT 2$$),
    ($$SELECT id, 'post' FROM post UNION ALL SELECT post, 'note' FROM note ORDER BY 1 DESC, 2 LIMIT 7$$),
    ($$SELECT * FROM (SELECT day FROM post UNION SELECT land FROM author UNION VALUES (-1)) s WHERE day <> 2 ORDER BY 1 LIMIT 7 OFFSET 1$$),
    ($$(SELECT id FROM post ORDER BY score, id LIMIT 9) UNION ALL SELECT n FROM note ORDER BY 1 DESC LIMIT 600$$),
    ($$WITH c AS (SELECT post, count(*) n FROM note GROUP BY 1) SELECT c.*, p.topic FROM c JOIN post p ON p.score + c.n > 3 AND p.id = c.post ORDER BY c.post, c.n LIMIT 5$$);
CREATE FUNCTION answer(query text, OUT digest text) LANGUAGE plpgsql AS $$
BEGIN
    EXECUTE $q$SELECT concat(count(*), ' ', left(md5(string_agg(t::text, ' ')), 8)) FROM ($q$ || query || ') t' INTO digest;
END $$;
CREATE TABLE answers AS SELECT n, query, answer(query) FROM queries;
SELECT n, answer FROM answers ORDER BY n;
CREATE VIEW different AS SELECT n FROM answers WHERE answer <> answer(query);
BEGIN;
SET LOCAL enable_sort = off;
SET LOCAL enable_hashagg = off;
TABLE different;
COMMIT;
BEGIN ISOLATION LEVEL SERIALIZABLE;
SET LOCAL enable_incremental_sort = off;
SET LOCAL work_mem = 64;
TABLE different;
COMMIT;
-- The transaction's own writes hide the first rows of some groups, and add others.
BEGIN;
DELETE FROM post WHERE id IN (1, 2, 22, 43, 3991, 3992, 3970, 3949, 4000);
UPDATE post SET day = 19, price = 500 WHERE id IN (5, 3995);
INSERT INTO post VALUES (0, 22, 0, 0, 't9', 1);
SELECT n, answer(query) FROM queries ORDER BY n;
ROLLBACK;
