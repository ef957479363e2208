-- skaidb: key lookups find the rows of ordered and hashed partitions. A missed row
-- would make MERGE insert a duplicate.
create table t (id int primary key, n int) partition by range (id);
create table t_low partition of t for values from (minvalue) to (9) with (sharding = 'range');
create table t_middle partition of t for values from (9) to (11) with (sharding = 'range');
create table t_high partition of t for values from (11) to (maxvalue) with (sharding = 'hash');
insert into t select g, g from generate_series(1, 12) g;
select id from t where id in (8, 9, 10, 11) order by id;
select g, n from generate_series(8, 13) g left join t on id = g order by g;
merge into t using generate_series(8, 13) g on id = g
    when matched then update set n = -n when not matched then insert values (g, 0);
select * from t where id > 6 order by id;
