-- The catalogs list the columns that DROP and ALTER protect, also those of a join.
create table a (k int, x int, unused int);
create table b (k int, y int);
create view joined as select x from a join b using (k);
create view merged as select k from a natural full join b;
create view above as select * from joined;
select view_name, table_name, column_name from information_schema.view_column_usage
    where view_schema = 'public' order by 1, 2, 3;
drop view merged, above;
select pg_describe_object(refclassid, refobjid, refobjsubid) from pg_depend
    where classid = 'pg_rewrite'::regclass and refobjid in ('a'::regclass, 'b'::regclass) order by 1;
alter table b drop k;
alter table b alter k type int8;
alter table a drop unused;
