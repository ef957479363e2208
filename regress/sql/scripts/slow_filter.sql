-- skaidb: a filter that takes very long obeys statement_timeout, wherever it runs
create table t (id int primary key, s text, p text);
insert into t values (1, repeat('a', 600000), '%' || repeat('a', 100000) || 'b');
\set VERBOSITY terse
set statement_timeout = '300ms';
select id from t where s like p;
select count(*), max(id) from t where s like p;
select count(*) from generate_series(1, 100000) g where md5(repeat(g::text, 1000000)) = '';
reset statement_timeout;
-- One that a node gives up on still selects the right rows.
update t set s = repeat('a', 20000) || 'b', p = '%' || repeat('a', 3000) || 'b';
insert into t select 2, s || 'c', p from t;
select count(*), max(id) from t where s like p;
