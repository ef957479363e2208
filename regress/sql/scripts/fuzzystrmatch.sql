-- Edit distances and phonetic codes.
SELECT soundex('absent');
CREATE EXTENSION fuzzystrmatch;
CREATE TABLE person (name text PRIMARY KEY);
CREATE INDEX ON person (dmetaphone(name));
INSERT INTO person VALUES ('Meyer'), ('Maier'), ('Schmidt'), ('Smythe'), ('Żółw'), (''), ('4 Knights');
SELECT name, soundex(name), difference(name, 'Smith'), metaphone(name, 3), dmetaphone(name),
    dmetaphone_alt(name), levenshtein(name, 'Zołw'), levenshtein(name, 'Mayr', 2, 3, 4),
    levenshtein_less_equal(name, 'Mayer', 1) <= 1 AS near
FROM person ORDER BY name;
SELECT name FROM person WHERE dmetaphone(name) = dmetaphone('Mayr') ORDER BY name;

-- Every sequence of three fragments, as one checksum for each function.
WITH part (p) AS (
    SELECT string_to_table(',a,e,i,o,u,y,b,c,ch,d,g,gh,h,j,ll,m,n,p,r,s,sch,t,w,x,z,er,ia,icz,van ', ',')),
word (w) AS (SELECT a.p || b.p || c.p FROM part a, part b, part c)
SELECT md5(string_agg(soundex(w), ',' ORDER BY w)) AS soundex,
    md5(string_agg(metaphone(w, 9), ',' ORDER BY w)) AS metaphone,
    md5(string_agg(dmetaphone(w) || '/' || dmetaphone_alt(w), ',' ORDER BY w)) AS dmetaphone,
    sum(levenshtein(w, 'schiller', 1, 2, 2)) AS levenshtein
FROM word;

SELECT levenshtein(repeat('é', 255), 'é'), levenshtein(repeat('a', 300), ''), metaphone('', 0);
SELECT levenshtein(repeat('a', 256), 'b');
SELECT metaphone('a', 0);
SELECT metaphone('a', 256);
SELECT metaphone(repeat('a', 256), 1);
