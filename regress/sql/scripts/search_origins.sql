-- skaidb: match() uses a column's analyzer wherever the query takes the column from.
create table now (id int primary key, t varchar(50), c char(20), raw text);
create table old (id int primary key, t text);
create search index on now (t, c, raw) with (analyzer = 'english', raw.analyzer = 'keyword');
create search index on old (t) with (analyzer = 'english');
insert into now values (1, 'running', 'running', 'running'), (2, 'walking', null, null);
insert into old values (3, 'he runs'), (4, null);
create view every as select id, t from now union all select id, t from old;
select id from every where match(t, 'runs') order by id;
select id from (select id, c from now union select id, t from old union select 5, 'run') u
    where match(c, 'runs') order by id;
select t from (select t from now except select t from old) u where match(t, 'runs');
select t from now full join old using (t) where match(t, 'runs') order by t;
select id from now where match(coalesce(t, ''), 'runs');
select id, score() > 0, highlight(t), highlight(t::text) from now where match(t::text, 'runs');
select id, score() > 0 from now where match(c::text, 'runs') order by score() desc limit 1;
-- The index has the terms of the whole value, not of what the cast leaves.
select id from now where match(t::varchar(4), 'runn');
select id from now, lateral (select t as z) l where match(z, 'runs');
select id from now where exists (select from (select t as z) l where match(z, 'runs'));
with recursive r (n, t) as (select 1, t from old union all select n + 1, t from r where n < 2)
    select n from r where match(t, 'running') order by n;
select score() from every where match(t, 'runs');
select 1 from (select t from now union all select raw from now) u where match(t, 'runs');
