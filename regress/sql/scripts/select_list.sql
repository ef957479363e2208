-- DISTINCT ON, WITH TIES, ORDER BY USING, and when the select list is computed.
create table sl_run (id int primary key, who text, score int);
insert into sl_run values (1, 'ann', 7), (2, 'bob', 9), (3, 'ann', 9), (4, 'bob', null), (5, null, 7), (6, 'cy', 9);

select distinct on (who) who, id from sl_run order by who, score desc, id;
select distinct on (score % 2, 1) who from sl_run order by 1 desc;
select distinct on (score) id from sl_run order by score, id desc limit 2;
select distinct on (who) id from sl_run order by score, who;
select distinct on (9) id from sl_run;
select score from sl_run order by score desc nulls last fetch first row with ties;
select score from sl_run order by score offset 1 fetch first 2 rows with ties;
select score from sl_run order by score fetch first 0 rows with ties;
select score from sl_run order by score fetch first null rows with ties;
select id from sl_run order by score using >, id using <;
select id from sl_run order by id using =;

values (1, 'a'), (2, 'b'), (3, 'c') order by -column1 limit 2;
select v.* from sl_run r, lateral (values (r.*)) v where id = 1;

-- Set-returning functions run in lockstep.
select generate_series(1, 3) as a, generate_series(10, 11) + 1 as b order by a;
select generate_series(1, generate_series(1, 3)) as a order by a;
select id, generate_series(1, score - 7) as k from sl_run order by id, k;
select id, generate_series(id, id + 1) from sl_run order by -id limit 3;
select count(*), generate_series(1, 2) as k from sl_run group by k order by k;
select count(*), generate_series(1, 2) as k from sl_run order by k;
select generate_series(1, 2) as k, count(*) over () order by k;
select count(*) from (select distinct on (who) generate_series(1, 3) from sl_run) s;
select case when id > 1 then generate_series(1, 2) end from sl_run;
select coalesce(generate_series(1, 2), 0);
select sum(generate_series(1, 2));
select sum(generate_series(1, 2)) over ();
select 1 limit generate_series(1, 2);

-- Volatile outputs are computed after the sort, for the rows that LIMIT reads.
create sequence sl_seq;
select id, nextval('sl_seq') from sl_run order by -id limit 2 offset 1;
select currval('sl_seq');
select nextval('sl_seq') as n from sl_run order by n desc limit 1;
-- Values are reserved for exactly the rows that draw them.
insert into sl_run select nextval('sl_seq') + 100, currval('sl_seq'), nextval('sl_seq') from generate_series(1, 900) limit 3;
select * from sl_run where id > 100 order by id;
select nextval('sl_seq');
select g, nextval('sl_seq') from generate_series(1, 9) g where currval('sl_seq') < 19 order by 2;
select nextval('sl_seq');
drop sequence sl_seq;
drop table sl_run;
-- a whole row keeps the name of its table under a cast
select v.*::text, (select v.*::text), (v.*)::text collate "C" from (values (1, 2)) v;
