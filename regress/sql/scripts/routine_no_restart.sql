-- skaidb: a statement that cannot restart fails once after a wrong prediction.
create schema far;
create function widen() returns void language plpgsql as
  $$begin set local search_path = far, public; end$$;
create function so_far() returns bigint language plpgsql as
  $$begin perform widen(); return (select count(*) from t); end$$;
create table far.t (id int primary key check (id = 1 or so_far() = id - 1));
copy far.t (id) from stdin;
1
2
\.
copy far.t (id) from stdin;
1
2
\.
select * from far.t order by id;
