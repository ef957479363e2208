-- ctid, xmin and xmax. Their values differ from PostgreSQL's, and are never shown.
set client_min_messages = warning; -- for the notice about xmin, which PostgreSQL lacks
do $$begin create table first_use (n int); perform xmin from first_use; drop table first_use; end$$;
reset client_min_messages;
create table dup (v int, note text);
insert into dup values (1, 'first'), (2, 'first');
insert into dup values (1, 'second'), (1, 'third'), (3, 'first'), (3, 'second');
select count(distinct ctid), count(distinct ctid::text), count(distinct xmin::text) from dup;
select * from dup order by ctid;
select pg_typeof(ctid), pg_typeof(xmin), xmax, ctid::text::tid = ctid, length(tidsend(ctid)) from dup limit 1;
begin;
delete from dup where ctid not in (select min(ctid) from dup group by v);
select * from dup order by v;
rollback;
begin;
delete from dup a using dup b where a.v = b.v and a.ctid < b.ctid;
select * from dup order by v;
rollback;
select * from dup a where ctid = (select max(ctid) from dup b where b.v = a.v) order by v;
select v, (select note from dup where ctid = s.ctid) from (select ctid, v from dup) s order by 1, 2;
select k, d.ctid is null, d.xmin is null, d.xmax from (values (2), (9)) x (k) left join dup d on v = k order by k;
select count(*) from dup where ctid between '(0,0)' and '(4294967295,0)';
with gone as (delete from dup where ctid in (
    select ctid from (select ctid, row_number() over (partition by v order by ctid) n from dup) r where n > 2)
    returning note, xmax <> 0 as deleted) table gone;
delete from dup where ctid = any (array(select ctid from dup where v = 1 limit 5));
with c as (select ctid from dup order by v limit 1 for update skip locked)
    update dup set note = 'claimed' from c where dup.ctid = c.ctid returning v, dup.ctid = c.ctid;
select ctid, v from dup group by v;
select ctid from dup, dup other;

-- A client sends a ctid back. It names one version of the row.
select ctid as old from dup where v = 2 \gset
update dup set note = 'by ctid' where ctid = :'old' returning ctid as new \gset
select note from dup where ctid = :'old';
select note from dup where ctid = :'new' or ctid = :'old';
select array_agg(ctid) as every from dup \gset
select count(*) from dup where ctid = any (:'every');
create table saved as select ctid as id from dup where v = 3;
merge into dup using saved on dup.ctid = saved.id when matched and note = 'first' then delete;
select note from dup join saved on dup.ctid = id;
update saved set id = ctid returning id = ctid;
do $$ declare r record; t tid; begin
    for r in select ctid, v from dup loop
        update dup set v = v + 10 where ctid = r.ctid returning ctid into strict t;
        execute format('update dup set v = v + 100 where ctid = %L', t);
    end loop;
end $$;
select v from dup order by v;

-- Optimistic locking.
create table doc (id int primary key, n int, body text, code int unique);
insert into doc values (1, 0, null, 1) returning xmin as v1 \gset
update doc set n = 1 where id = 1 and xmin = :'v1' returning xmin as v2 \gset
update doc set n = 2 where id = 1 and xmin = :'v1';
select n from doc where xmin = :'v2';
update doc set n = n where id = 1;
select n from doc where xmin = :'v2';
select xmin as v3, ctid as t3 from doc \gset
begin;
select id from doc for update;
insert into doc values (2, 0, (select string_agg(md5(g::text), '') from generate_series(1, 9000) g));
select xmin as own from doc where id = 2 \gset
select id, age(xmin) = 0 from doc order by age(xmin) desc;
commit;
select id, xmin = :'v3', ctid = :'t3', xmin = :'own', length(body) from doc order by id;
update doc set id = 3 where id = 2 returning xmin as v4, ctid as t4 \gset
select id, length(body) from doc where xmin = :'v4' and ctid = :'t4';
update doc set n = 7 where id = 3 returning xmin as v5 \gset
delete from doc where id = 3 returning xmin = :'v5', length(body);
insert into doc values (9, 0, null, 1) on conflict (code) do update set n = 5 where doc.xmin = :'v3' returning id, n;
insert into doc values (1), (4) on conflict (id) do update set n = 6 returning id, xmax = 0 as inserted;
insert into doc values (1) on conflict (id) do update set n = 0 where excluded.xmin = 0;
begin;
declare c cursor for select id from doc where id = 4;
fetch c;
update doc set n = 8 where current of c returning xmin as v6 \gset
commit;
select id from doc where xmin = :'v6';

-- Views.
create view versioned as select id, n, doc.xmin as version, doc.ctid as place from doc;
select pg_get_viewdef('versioned');
update versioned set n = 9 where version = :'v6' returning version as v7 \gset
insert into versioned values (4) on conflict (id) do update set n = 10 where versioned.version = :'v7'
    returning place as t7 \gset
delete from versioned where place = :'t7' returning id, n;
update versioned set place = null;
select ctid from versioned;

-- Partitions and temporary tables.
create table part (k int primary key, v int) partition by range (k);
create table low partition of part for values from (0) to (10);
create table high (v int, k int not null);
alter table part attach partition high default;
insert into part values (1, 1), (2, 2), (11, 3), (12, 4);
update part set k = 13 where k = 2 returning xmin as moved, ctid as there \gset
select k from high where xmin = :'moved' and ctid = :'there';
insert into part values (13, 0), (3, 0) on conflict (k) do update set v = 0 where part.xmin = :'moved' returning k;
delete from part where (tableoid, ctid) in (select tableoid, ctid from part order by k limit 3 for update);
select * from part order by k;
create temp table scratch (v int);
insert into scratch values (1), (1);
insert into scratch values (2) returning xmin as kept, ctid as here \gset
delete from scratch where ctid = (select min(ctid) from scratch);
select v, xmin = :'kept', ctid = :'here' from scratch order by v;

-- Enough rows for the nodes to filter, group and join.
create table many as select g, g % 1500 as v from generate_series(1, 3000) g;
create index on many (v);
analyze many;
select count(*) from many a join many b on a.ctid = b.ctid;
select count(*) from many a join many b on a.ctid = b.ctid where a.v = 7;
select sum((select b.g from many b where b.ctid = a.ctid)) from many a;
delete from many a where exists (select from many b where b.v = a.v and b.ctid < a.ctid);
delete from many where ctid in (select ctid from many where v < 1200 limit 1100);
select count(*), count(distinct v) from many;

select ' (007, 1)'::tid, max(t) from (values ('(1,2)'::tid), ('(1,10)')) x (t);
select '(1,65536)'::tid;
