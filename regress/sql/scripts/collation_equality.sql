-- Nondeterministic collations. Where any of several equal values may be returned, lower() hides which.
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create collation loose (provider = icu, locale = '@colStrength=primary', deterministic = false);
create table words (id int primary key, w text collate ci, v varchar(10) collate ci, c char(6) collate ci, tags text[] collate ci, plain text);
insert into words select n, s, s, s, array[s, 'x'], s from unnest('{ant,ANT,Ant,bee,Bee,bée,cow,NULL}'::text[]) with ordinality u(s, n);

-- Comparisons.
select id, w = 'aNT', v <> 'BEE', c = 'BEE', w <= 'ant', w > 'ant', w = 'BEE' collate loose, w = 'ant' collate "C" from words order by id;
select id, w in ('aNt', 'COW'), v not in ('aNt', 'COW'), c in ('aNt', 'COW'), plain in ('x', 'y', 'aNt' collate ci), w = any ('{BEE,Cow}'), c <> all ('{BEE}') from words order by id;
select id, nullif(w, 'BEE'), w is distinct from 'aNT', case v when 'BEE' then 1 end, w between 'ANT' and 'ant', (w, 1) = ('aNT', 1), (w, id) > ('ant', 2) from words order by id;
select id, tags = '{aNT,X}', tags @> '{BEE}', tags && '{COW}', 'X' = any (tags), array_position(tags, 'BEE') from words order by id;
select count(*) from words where w = 'aNT' and plain <> 'ant';
select count(*) from words where w = plain and plain = 'ant';
select id from words order by w, id desc;
select id from words where w like 'a%';
select id from words where w ilike 'a%';
select id from words where w ~ 'a';
select strpos(w, 'a') from words;
select id from words where w collate "C" like 'A%' order by id;

-- Joins and subqueries.
select count(*) from words a join words b using (w);
select count(*) from words a full join words b on a.v = b.plain and b.id > 3;
select id from words where plain in (select w from words where id = 2) order by id;
select id from words where w not in (select upper(plain) from words where id < 5) order by id;
select id, (select count(*) from words b where b.w = a.plain), exists (select from words b where b.v = a.w and b.id > a.id) from words a order by id;

-- Grouping.
select lower(w), count(*) from words group by w order by w;
select lower(v), count(*) from words group by v having v = 'aNT';
select lower(c), grouping(c), count(*) from words group by rollup (c) order by 2, c;
select count(*) from words group by tags order by 1;
select count(*) from words group by plain collate loose order by 1;
select count(*) from (select from words group by w, w collate "C") s;
select n from (select w, count(*) n from words group by 1) s where w = 'BEE';
select count(distinct w), count(distinct plain), count(distinct (w, 1)), lower(string_agg(distinct w, ',')), lower(max(w)), rank('BEE') within group (order by w) from words;
select count(distinct v) from words;
select lower(w) from (select distinct w from words order by w desc limit 3) s;
select distinct w from words where id in (1, 4, 6, 7) order by w desc;
select distinct on (w) id from words order by w, id desc;
select count(*) from (select from words order by w fetch first row with ties) s;
select id, count(*) over (partition by w), rank() over (order by v) from words order by id;
select lower(w) from (select w from words union select 'COW' union select 'Dog') s order by 1;
select lower(w) from (select w from words intersect all values ('aNT'), ('anT'), ('COW')) s order by 1;
select w from words except values ('aNT'), ('BEE') order by 1 desc;
create view kinds as select distinct w from words union select v from words group by v;
select count(*), pg_get_viewdef('kinds') from kinds;

-- Domains, records and routines.
create domain email as text collate ci check (value !~ 'nobody');
select 'A@b'::email = 'a@B', 'a' = any ('{A}'::email[]);
select 'NOBODY'::email;
create type pair as (n int, s text collate ci);
select (1, 'a')::pair = p, p is distinct from q from (select '(1,A)'::pair p, '(1,a)'::pair q) s;
select count(distinct p) from unnest(array[(1, 'a'), (1, 'A'), (2, 'a')]::pair[]) with ordinality u(n, s, i), lateral (select (n, s)::pair p) l;
create function same(a text, b text) returns bool language sql as 'select a = b';
create function address() returns email language sql as 'select ''Me''::email';
create function is_me(e email) returns bool language sql as 'select e = ''ME''';
select same(w, 'ANT'), same(plain, 'ANT'), address() = 'ME', is_me('me') from words where id = 1;
create function variables() returns bool[] language plpgsql as $$ declare e email := 'a'; t text collate ci := 'a'; l words.w%type := 'a'; r words; x record; begin select * into r from words where id = 1; select w into x from words where id = 1; return array[e = 'A', t = 'A', l = 'A', r.w = 'ANT', x.w = 'ANT']; end $$;
select variables();
create function by_number(text, words) returns bool[] language plpgsql as $$ declare r record := $2; begin r.id := 0; return array[$1 = 'ANT', r.w = 'ANT']; end $$;
select by_number(w, words), hashtext(w) = hashtext(upper(w)), bttextcmp(w, 'ANT') from words where id = 1;
select x = 'ANT' from words, unnest(tags) x where id = 1 order by 1;
prepare by_domain(email) as select $1 = 'A';
execute by_domain('a');

-- Indexes and unique keys.
create index on words (v, id);
create index on words (c);
create index on words (plain collate loose desc);
create index on words (id) where w = 'COW';
create index on words (w text_pattern_ops);
create unique index on words (w collate "C");
set enable_seqscan = off;
select v from words where v = 'aNT' order by id;
select v from words where v > 'ANT' order by v, id limit 3;
select c from words where c in ('BEE', 'COW') order by id;
select plain from words where plain = 'BEE' collate loose order by id;
select plain from words where plain = 'Bee';
select id from words where w = 'cOw';
reset enable_seqscan;
create table users (name varchar(20) collate ci primary key, mail email unique, visits int default 0);
insert into users values ('Ann', 'ann@x'), ('Bob', 'bob@x');
insert into users values ('ANN', 'other');
insert into users values ('Cy', 'c@x'), ('Di', 'C@X');
insert into users values ('aNN') on conflict (name) do update set visits = users.visits + 1 returning *;
insert into users values ('Eve', 'BOB@X'), ('Fay', 'f'), ('FAY', 'g') on conflict do nothing returning *;
merge into users u using (values ('BOB'), ('Gus')) s(n) on u.name = s.n when matched then update set visits = 7 when not matched then insert values (s.n);
begin;
update users set name = 'FAY' where name = 'fay';
select * from users where name = any ('{fAy,bOb}') order by name;
commit;
select name, mail, count(*) from users group by name order by name;

insert into users values ('ann') on conflict (name collate "C") do nothing;
create extension btree_gist;
create table stays (room text collate ci, nights int4range, exclude using gist (room with =, nights with &&));
insert into stays values ('a', '[1,5)');
insert into stays values ('A', '[2,3)');
select * from stays where room = 'A';

-- Foreign keys.
create table posts (id int primary key, author text collate ci references users on update cascade on delete cascade, editor text references users (mail));
insert into posts values (1, 'ANN', null), (2, 'bob', 'ANN@X'), (3, 'BOB', null);
insert into posts values (4, 'nobody', null);
update users set mail = 'Ann@X' where name = 'ann';
update users set mail = 'new' where name = 'ann';
update users set name = 'bOB' where name = 'bob';
select id, author, name from posts join users on name = author order by id;
delete from users where name = 'BOB';
select * from posts;

-- Changes of a column's collation.
create table tags (id int, name text unique);
insert into tags values (1, 'a'), (2, 'b');
alter table tags alter name type text collate ci;
insert into tags values (3, 'A');
alter table tags alter name type text;
insert into tags values (3, 'A');
delete from tags where id = 3;
alter table tags drop constraint tags_name_key, alter name type text collate ci;
alter table tags add primary key (name);
create temp table copied (like tags including all);
insert into copied values (1, 'z'), (2, 'Z');
truncate tags;
insert into tags values (1, 'z'), (2, 'Z');
create table doubled as select 'a' collate ci as s from generate_series(1, 2);
create unique index on doubled (s);
create table computed (s text collate ci);
create unique index on computed (btrim(s));
insert into computed values (' a'), ('A ');

-- Partitions.
create table listed (k text collate ci primary key) partition by list (k);
create table listed_a partition of listed for values in ('a');
create table listed_twice partition of listed for values in ('A');
create table listed_rest partition of listed default partition by hash (k);
create table hashed_0 partition of listed_rest for values with (modulus 2, remainder 0);
create table hashed_1 partition of listed_rest for values with (modulus 2, remainder 1);
insert into listed select unnest('{A,a,b,B,c,C,d,D,e,E}'::text[]) on conflict do nothing;
select * from listed_a;
select * from listed where k in ('a', 'B', 'E') order by k;
select count(*) from listed;
-- A foreign key finds its parent's partition in any spelling.
create table listed_child (k text collate ci references listed (k) on update cascade);
insert into listed_child select unnest('{a,A,b,C,d,E}'::text[]);
insert into listed_child values ('x');
delete from listed where k = 'a';
update listed set k = 'X' where k = 'a';
select * from listed_child order by k;
-- Calls that differ only in the collation are different expressions.
select bool_or(same(k, 'x')), bool_or(same(k collate "C", 'x')) from listed;
