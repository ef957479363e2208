-- A value that is too long to be a key finds no row.
create table p (k text primary key, u text unique);
insert into p select g, g from generate_series(1, 3000) g;
select k from p where k in (repeat('a', 20000), '7', repeat('1', 9000), '1') order by 1;
select count(*) from p where k = repeat('a', 8188) or u = repeat('a', 20000);
select count(*) from p where u = repeat('a', 20000);
select count(*) from (values ('a'), ('b')) v (s), p where k = repeat(s, 20000);
begin isolation level serializable;
select k from p where k in (repeat('a', 20000), '7') for update;
delete from p where k = repeat('a', 20000);
update p set u = null where u = repeat('a', 20000) or k = '9';
merge into p using (select repeat('a', 20000) s) v on k = s when matched then delete;
commit;
begin isolation level serializable;
select k from p where k = repeat('a', 8190);
select k from p where k = repeat('a', 8190) for update;
insert into p values ('new', 'new');
commit;
