-- skaidb: the plans of rewritten statements, and what rules cannot do.
create table t (id int primary key, n int);
create table log (id int primary key, n int);
create rule keep as on update to t do also insert into log values (old.id, old.n);
create rule skip as on delete to t do instead nothing;
create view v as select * from t;
create rule by_key as on update to v do instead update log set n = new.n where id = old.id;
create rule add as on insert to v do instead insert into log values (new.*);
insert into t values (1, 1), (2, 2);
explain (costs off) update t set n = 5 where id = 1;
explain (costs off) insert into v values (1, 1);
explain (costs off) delete from t;
explain (format json) delete from t;
create function plans(statement text) returns json language plpgsql as $$
declare result json;
begin
  execute 'explain (analyze, format json) ' || statement into result;
  return result;
end $$;
select json_array_length(plans('update t set n = 7 where id = 2'));
select * from t join log using (id);

create rule "_RETURN" as on select to t do instead select 1;
create rule r as on insert to t do also values (new.id);
drop rule "_RETURN" on v;
begin;
declare c cursor for select * from t where id = 1 for update;
fetch c;
update t set n = 0 where current of c;
rollback;

-- The action of a foreign key is refused if a rule would rewrite it.
create table parent (id int primary key);
create table child (id int primary key, parent int references parent on delete cascade on update cascade);
create rule archive as on delete to child do also insert into log values (old.id, old.parent);
insert into parent values (1), (2);
insert into child values (10, 1);
update parent set id = 3 where id = 1;
delete from parent where id = 2;
delete from parent;
select * from child;
delete from child;
delete from parent;
select * from log order by id;

-- An open table has no rules, but may be the target of an action.
create table loose (primary key (id));
create rule r as on insert to loose do nothing;
create rule spread as on insert to parent do also insert into loose (id, twice) values (new.id, new.id * 2);
insert into parent values (4);
select * from loose;
