-- A transaction has an id from its first change on.
create table t (id int primary key);
create temp table scratch (id int);
create view has as select pg_current_xact_id_if_assigned() is not null as id;
insert into t values (1) returning txid_current_if_assigned() is not null;
table has;
begin;
select * from t;
update t set id = 3 where id = 2;
table has;
savepoint s;
insert into t values (2);
rollback to s;
select txid_current_if_assigned() as first \gset
select :first = txid_current();
commit;
select txid_status(:first), id from has;
begin; select * from t for update; table has; rollback;
begin; insert into scratch values (1); table has; commit;
begin; create table u (); table has; commit;
begin; table has; commit;
do $$begin
  raise notice '%', txid_current_if_assigned() is not null;
  delete from t;
  raise notice '%', txid_current_if_assigned() is not null;
  commit;
  raise notice '%', txid_current_if_assigned() is not null;
end$$;
