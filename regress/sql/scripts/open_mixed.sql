-- skaidb: changes of rows of open tables whose columns have several types
-- A row gives back the value that it has, not the text that it shows.
create table o (primary key (id));
insert into o (id, v) values (1, 5);
create unique index on o (v);
insert into o (id, v) values (2, '5'::text);
delete from o where id = 1;
insert into o (id, v) values (3, 5);
insert into o (id, v) values (4, '5'::text);

-- What is not set keeps its type, and so does what is set to itself.
update o set n = 1;
update o set v = v, id = id + 10;
insert into o (id, v) values (5, 5) on conflict (v) do update set n = 2 returning *;
insert into o (id, v) values (13, 6) on conflict (id) do update set v = excluded.v
    where excluded.v <> o.v returning *;
insert into o (id, v) values (6, 6);
insert into o (id, v) values (6, 5) returning v || '!';
update o set v = true where id = 6 returning v;

-- Queries and COPY give text.
insert into o (id, v) select 7, v from o where id = 13;
copy o (id, v) from stdin;
8	6
\.
select * from o order by id;
drop table o;

-- A key that changes in part.
create table k (primary key (a, b));
insert into k (a, b) values (1, 1), (1.0, 1), ('1'::text, 1);
update k set b = 2;
insert into k (a, b) values (1, 2);
insert into k (a, b) values (1.0, 2);
select * from k order by a;
drop table k;

-- The nodes do not know yet of a type that a block brings along.
create table b (primary key (id));
insert into b (id, v) values (1, 5), (2, 6);
create unique index on b (v);
set statement_timeout = '10s';
begin isolation level serializable;
select id from b where v > 5;
insert into b (id, v) values (3, 'x'), (4, '5'::text);
delete from b where v like '6%' returning id;
update b set n = 1 where v = 5;
commit;
reset statement_timeout;
insert into b (id, v) values (5, 5);
insert into b (id, v) values (5, 6);
select * from b order by id;
drop table b;

-- COPY as the first to write.
create table c (primary key (id));
begin;
copy c (id) from stdin;
2
\.
select * from c order by id;
rollback;
copy c (id) from stdin;
1
\.
insert into c (id) values (1);
insert into c (id) values ('1');
insert into c (id) values ('{}'::json);
select * from c order by id;
drop table c;
