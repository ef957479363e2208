-- skaidb
-- The plans that stop early or skip rows. ordering.sql checks their results.
CREATE TABLE author (id int PRIMARY KEY, name text, land int);
CREATE TABLE post (id int PRIMARY KEY, author int, day int, score int, topic varchar(9), price numeric);
CREATE TABLE note (post bigint, n int, body text, PRIMARY KEY (post, n));
CREATE INDEX post_author ON post (author, day);
CREATE INDEX post_day ON post (day);
CREATE INDEX post_topic ON post (topic DESC, price DESC NULLS LAST);
INSERT INTO author SELECT g, 'name ' || g * 37 % 41, g % 3 FROM generate_series(1, 25) g;
INSERT INTO post SELECT g, nullif(g % 21, 0), CASE WHEN g % 21 <> 7 AND g % 500 > 0 THEN g / 50 END,
    nullif(g * 7919 % 997, 5), 't' || g % 5, nullif(g * 31 % 400, 9) FROM generate_series(1, 12000) g;
INSERT INTO note SELECT g * 7 % 8999 + 1, g, md5((g % 11)::text) FROM generate_series(1, 12000) g;
ANALYZE;
-- Lists the steps that do not depend on the number of nodes.
CREATE FUNCTION steps(query text, OUT steps text) LANGUAGE plpgsql AS $$
DECLARE
    line text;
BEGIN
    FOR line IN EXECUTE 'EXPLAIN (COSTS OFF) ' || query LOOP
        steps := nullif(concat_ws('; ', steps, substring(regexp_replace(line, 'top \d+', 'top k') FROM
            '(?:Limit|Unique|GroupAggregate|Join|WindowAgg|Merge Append|(?:\w+ )?Sort|(?:Presorted|Skip|Fetch|top ).*)$')), '');
    END LOOP;
END $$;
\pset format unaligned
\pset tuples_only on
SELECT steps($$SELECT id FROM post ORDER BY day, id DESC LIMIT 15$$);
SELECT steps($$SELECT * FROM post ORDER BY day, id LIMIT 5 OFFSET 11000$$);
SELECT steps($$SELECT * FROM note WHERE post > 9 ORDER BY n DESC LIMIT 300 OFFSET 3000$$);
SELECT steps($$SELECT DISTINCT ON (author) * FROM post ORDER BY author DESC, day DESC, id DESC$$);
SELECT steps($$SELECT DISTINCT ON (author) * FROM post WHERE score > 200 ORDER BY author, day DESC, id$$);
SELECT steps($$SELECT DISTINCT ON (author) * FROM post ORDER BY author, score, id$$);
SELECT steps($$SELECT DISTINCT topic FROM post ORDER BY 1$$);
SELECT steps($$SELECT count(DISTINCT author) FROM post$$);
SELECT steps($$SELECT author, min(day) FROM post GROUP BY 1 ORDER BY 1$$);
SELECT steps($$SELECT max(price) FROM post WHERE topic IN ('t1', 't2', 't3')$$);
SELECT steps($$SELECT id FROM post WHERE topic IN ('t1', 't2', 't4') ORDER BY price DESC NULLS LAST, id LIMIT 4$$);
SELECT steps($$SELECT max(p.id) FROM post p JOIN note n ON n.post = p.id WHERE p.score > 9$$);
SELECT steps($$SELECT * FROM (SELECT id, author, row_number() OVER (PARTITION BY author ORDER BY day DESC, id DESC) r FROM post) s WHERE r <= 2 ORDER BY id$$);
SELECT steps($$SELECT * FROM (SELECT id, author, rank() OVER (PARTITION BY topic ORDER BY score / 9) r FROM post) s WHERE r <= 3 ORDER BY id$$);
SELECT steps($$SELECT * FROM (SELECT id, author, row_number() OVER (ORDER BY day, id) r FROM post) s WHERE r BETWEEN 11 AND 20 ORDER BY id$$);
SELECT steps($$SELECT id, sum(score) OVER w, lead(score, 3) OVER w, lag(topic) OVER w FROM post WINDOW w AS (ORDER BY id) ORDER BY id LIMIT 9$$);
SELECT steps($$SELECT id, lead(id, 5) OVER (ORDER BY score, id) FROM post ORDER BY score, id LIMIT 9 OFFSET 3$$);
SELECT steps($$SELECT p.id, count(n.n) FROM post p LEFT JOIN note n ON n.post = p.id GROUP BY p.id ORDER BY p.id LIMIT 10$$);
SELECT steps($$SELECT day, topic, count(DISTINCT author), sum(score) FROM post GROUP BY 1, 2 ORDER BY 1 DESC, 4, 2 LIMIT 7$$);
SELECT steps($$SELECT count(*) FROM (SELECT post, count(*) FROM note GROUP BY 1 LIMIT 5) s$$);
SELECT steps($$SELECT DISTINCT p.id, p.topic FROM post p JOIN note n ON n.post = p.id ORDER BY p.id LIMIT 10$$);
SELECT steps($$SELECT p.id, n.n FROM post p JOIN note n ON n.post = p.id ORDER BY p.id, n.n LIMIT 10$$);
SELECT steps($$SELECT n.n, p.topic FROM note n LEFT JOIN post p ON p.id = n.n ORDER BY n.body, n.n LIMIT 5 OFFSET 20$$);
SELECT steps($$SELECT p.id, n.n FROM post p JOIN note n ON n.post = p.id ORDER BY p.score, p.id, n.n LIMIT 5$$);
SELECT steps($$SELECT id, 'post' FROM post UNION ALL SELECT post, 'note' FROM note ORDER BY 1 DESC, 2 LIMIT 7$$);
SELECT steps($$WITH c AS (SELECT post, count(*) n FROM note GROUP BY 1) SELECT c.*, p.topic FROM c JOIN post p ON p.score + c.n > 3 AND p.id = c.post ORDER BY c.post, c.n LIMIT 5$$);
SET enable_incremental_sort = off;
SELECT steps($$SELECT id FROM post ORDER BY day, id DESC LIMIT 15$$);
SET enable_hashagg = off;
SELECT steps($$SELECT DISTINCT count(*) FROM post GROUP BY score$$);
SET enable_sort = off;
SELECT steps($$SELECT p.score, a.name FROM post p LEFT JOIN author a ON a.id = p.author ORDER BY p.day$$);
