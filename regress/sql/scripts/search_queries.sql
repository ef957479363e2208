-- skaidb: match(), search(), score() and highlight()
create table note (id int primary key, kind text, title varchar(80), body text);
insert into note values
  (1, 'disk', 'Power loss', 'The disks were running when the power failed.'),
  (2, 'disk', 'SSD wear', 'An SSD is a disk without moving parts. Disks wear out; this disk too.'),
  (3, 'net', 'Loss of power', 'A <switch> lost power & "rebooted" at 10.30 o''clock.'),
  (4, 'net', null, null),
  (5, 'misc', 'Café Müller', 'Naïve runners run to the café.');
-- Without a search index the analyzer is standard.
select id from note where match(body, 'DISK') order by id;
select id from note where match(title || ' ' || body, 'loss ssd') order by id;
select match('a b', 'b'), match(null, 'b'), match('a', null), match('a', ''), match_prefix('Übung', 'üB');
select id, highlight(body, 20) from note where match(body, 'power') order by id;
select id from note where search('disk') order by id;
select score() from note where match(body, 'disk');
create search index note_s on note (title, body)
  with (analyzer = 'english', title.analyzer = folding, title.boost = 3);
select id from note where match(body, 'DISK') order by id;
select id from note where match(body, 'runs parts') order by id;
select id from note where match(body, 'the') order by id;
select id from note where match(title, 'cafe muller') order by id;
select id from note where not match(body, 'disk') order by id;
select id from note where match_phrase(title, 'power loss') order by id;
select id from note where match_phrase(body, 'running when a power') order by id;
select id from note where match_phrase(body, 'running power') order by id;
select id from note where match_prefix(body, 'pow fai') order by id;
select id from note where match_prefix(body, 'running') order by id;
select q, (select array_agg(id order by id) from note where search(q))
  from unnest(array['', 'the', 'power ssd', '+power ssd', '+disk -ssd', '-disk', 'title:"power loss"',
    'title:(power wear) AND body:disk', 'power AND NOT switch', 'ssd OR NOT power', 'NOT NOT ssd',
    'ssd OR power AND switch', '(ssd OR power) AND switch', 'reboot*', 'TITLE:caf*', '10.30',
    'moving-parts', 'parts-moving', 'power - loss', 'and', '"o''clock" \(', '+the +power'])
  with ordinality as u (q, n) order by n;
-- Malformed queries fail even if no row is read.
select id from note where false and search('"power');
select id from note where search('(a (b)') order by id;
select id from note where search('a) b') order by id;
select id from note where search('é AND') order by id;
select id from note where search('OR a') order by id;
select id from note where search('a*b') order by id;
select id from note where search('title:') order by id;
select id from note where search('kind:net') order by id;
select id from note where search(repeat('(', 100)) order by id;
select id from note where match(body, repeat('a ', 9000)) order by id;
select id from note where search((select string_agg('w' || i, ' ') from generate_series(1, 300) i)) order by id;
-- Scores.
select id, round(score()::numeric, 6) from note where match(body, 'disk') order by score() desc, id;
select id, round(score()::numeric, 6) from note where search('power') order by score() desc, id limit 2;
select id, round(score()::numeric, 6) from note
  where match(title, 'power') or match(body, 'power') or id = 4 order by 2 desc, id;
select id, score() from note where search('pow*') order by id;
select id from note where match(body, 'disk') and score() > 1 order by id;
select kind, count(*), round(max(score())::numeric, 6) from note where search('power disk') group by kind order by kind;
select id, rank() over (order by score() desc) from note where match(body, 'disk') order by id;
select score() from note;
select score() from note where not match(body, 'disk');
select score() from note where match(kind, 'disk');
select id from note where match(body, score()::text) order by id;
select match(id, 'x') from note order by id;
select score(*) from note where search('x');
-- Highlights.
select id, highlight(body) from note where search('power "moving parts" -wear run') order by id;
select id, highlight(body, 24, '[', ']'), highlight(title) from note where match_phrase(body, 'disk wear') order by id;
select highlight(body, 3), highlight(body, null) from note where match(body, 'naïve');
select highlight(body, 0) from note where match(body, 'naïve');
create table repeated as select repeat('x ', 1100000) || 'y x' as body;
select highlight(body, 3) from repeated where match(body, 'x y');
drop table repeated;
-- Parameters, joins, subqueries and views.
prepare top (text, int) as select id, highlight(body, $2) from note where match(body, $1) order by score() desc limit 1;
execute top('disk', 12);
execute top('switch', 30);
execute top(null, 30);
prepare found as select count(*) from note where search($1);
execute found('+power');
execute found('+');
create table topic (name text primary key, words text);
insert into topic values ('a', 'disks'), ('b', 'running');
select name, id, round(score()::numeric, 6) from topic join note on match(body, words) order by 1, 2;
select name, best.* from topic,
  lateral (select id from note where search(words) order by score() desc, id limit 1) best order by 1;
select id from note where exists (select from topic where match(body, words)) order by id;
select id, round(score()::numeric, 6) from (select id, body b from note) s where match(b, 'disks') order by id;
with w as materialized (select * from note) select id from w where match(body, 'runs') order by id;
create view hits as select id, score() > 0 as scored, highlight(body, 10) from note where search('disk');
select * from hits order by id;
select pg_get_viewdef('hits');
create view broken as select id from note where search('"');
create search index topic_s on topic (words);
select id from note, topic where search('disk') order by id;
select score() from note, topic where match(body, 'disk') and match(words, 'disks');
-- Changes.
begin;
insert into note values (6, 'new', 'Fresh', 'A freshly spinning disk');
delete from note where match(body, 'ssd') returning id, score() > 0;
select id, score() > 0 from note where match(body, 'disks') order by id;
rollback;
update note set body = 'Floppy' where search('+switch') and score() > 0 returning id;
select id from note where search('switch floppies') order by id;
-- These names remain free.
create table match (score int, search text, highlight text);
insert into match values (1, 'a b', 'c');
select match.score, search, highlight(search) from match where match(search, 'b');
select match.match from match;
create table c (t text check (match(t, 'x')));
create index on note (match(body, 'x'));
-- A view can exist without the index, but cannot be read.
drop search index note_s;
select * from hits order by id;
create view early as select id, score() from note where search('disk');
create search index on note (body);
select id from early order by id;
-- A search does not keep the statement from seeing its own settings.
set app.seen = 'none';
select set_config('app.seen', word, true), current_setting('app.seen')
from (values ('disk'), ('net'), ('power')) v (word) where match(word, 'disk power');
