-- crypt() and gen_salt().
CREATE EXTENSION pgcrypto;
CREATE TABLE login AS
SELECT kind, crypt('sesame', gen_salt(kind)) AS hash FROM unnest('{bf,MD5,xdes,des}'::text[]) kind;
SELECT kind, length(hash), crypt('sesame', hash) = hash AS accepted, crypt('barley', hash) = hash AS other
FROM login ORDER BY kind;
SELECT left(gen_salt('bf'), 7), left(gen_salt('bf', 11), 7), left(gen_salt('xdes'), 5),
    left(gen_salt('xdes', 3), 5), gen_salt('bf') = gen_salt('bf') AS repeats;
SELECT salt, length(password), crypt(password, salt)
FROM unnest('{$2a$04$abcdefghijklmnopqrstuv,$2x$04$abcdefghijklmnopqrstuv,$1$,$1$ab$c,$1$abcdefghijk,_J9..salt,ab,!!,$6$abc}'::text[]) salt,
    unnest(ARRAY['', 'größe', repeat('long', 30)]) password
ORDER BY 1, 2;
SELECT crypt(repeat('long', 300), '$2a$04$abcdefghijklmnopqrstuv');
SELECT crypt('a', '');
SELECT crypt('a', '_J9..');
SELECT crypt('a', '$2a$04$short');
SELECT crypt('a', '$2a$03$abcdefghijklmnopqrstuv');
SELECT crypt('a', '$2a$99$abcdefghijklmnopqrstuv');
SELECT crypt('a', '$2$04$abcdefghijklmnopqrstuv');
SELECT gen_salt('rot13');
SELECT gen_salt('bf', 3);
SELECT gen_salt('xdes', 4);
SELECT gen_salt('md5', 7);
