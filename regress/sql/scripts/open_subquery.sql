-- skaidb: a subquery over an open table reads the columns of the query around it
create table cust (cid int primary key);
create table ev (primary key (id));
insert into cust values (1), (2);
insert into ev (id, who) values (1, 1);
select cid, (select count(*) from ev where who = cid) from cust order by 1;
select cid, (select unwritten from ev where who = cid) from cust order by 1;
delete from cust where not exists (select 1 from ev where who = cid);
select cid from cust;
-- The whole row, and a column named like its table that was never written
select to_jsonb(ev), ev.*::text, ev from ev;
