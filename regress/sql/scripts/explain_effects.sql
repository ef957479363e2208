-- EXPLAIN ANALYZE skips the volatile calls that its statement skips.
create sequence a;
create sequence b;
create table t (k int primary key);
insert into t values (1), (2);
\o /dev/null
explain analyze with w as (select nextval('a') from t) select * from w where false;
explain analyze select sum(nextval('b')) from t group by k having false;
\o
select nextval('a'), nextval('b');
