-- A volatile function sees the rows that its statement has written so far.
create table t (id int primary key, v int);
create table s (id int primary key, v int);
insert into t select g, 0 from generate_series(1,4) g;
insert into s select g, 0 from generate_series(1,6) g;
create function total() returns int language plpgsql as $$ begin return (select sum(v) from t); end $$;
begin; update t set v = 1 where total() < 2; select total(); rollback;
begin; with w as (update t set v = 1 returning total() t) select t from w order by 1; rollback;
begin; with w as (insert into t select g, 1 from generate_series(5,8) g returning total() t) select t from w order by 1; rollback;
begin; update t set v = 1; delete from t where total() > 2; select total(); rollback;
begin; with w as (update t set v = 1; delete from t returning total() t) select t from w order by 1; rollback;
begin; update t set v = total() + 1 from s where s.id = t.id; select total(); rollback;
begin; update t set v = 1 from s where s.id = t.id and total() + s.v + t.v < 2; select total(); rollback;
begin; with w as (update t set v = 1 from s where s.id = t.id returning total() t) select t from w order by 1; rollback;
begin; merge into t using s on s.id = t.id when matched then update set v = total() + 1 when not matched then insert values (s.id, total()+1); select total(); rollback;
begin; merge into t using s on s.id = t.id when matched and total() < 2 then update set v = 1; select total(); rollback;
begin; insert into t select id, 0 from s on conflict (id) do update set v = total() + 1; select total(); rollback;
begin; insert into t select id+10, 1 from s where total() < 3; select total(); rollback;
begin; insert into t select id+10, total()+1 from s; select total(); rollback;
begin; insert into t select id+10, total()+1 from t; select total(); rollback;
begin; insert into t values (11, total()+1), (12, total()+1); select total(); rollback;

-- The statement's own scans never meet its writes.
create table big (id int primary key, v int);
insert into big select g, 0 from generate_series(1, 1500) g;
create function known(int) returns int language plpgsql as $$
begin return (select count(*) from big where id = $1); end $$;
insert into big select id + 1500, known(id + 1499) from big;
select count(*), max(id) from big;
update big set id = id + 10000, v = known(1) where id > 2700;
select count(*), max(id) from big;
merge into big using (values (1), (2), (2)) s(id) on s.id = big.id
    when matched then update set v = known(1);
update big set v = v + known(1) from (values (1), (2), (2)) s(id) where s.id = big.id;
select * from big where id < 4 order by id;
insert into big values (1, 0), (2, 0), (2, 0) on conflict (id) do update set v = known(1);

-- ON CONFLICT DO UPDATE refuses a row that its own trigger has written.
create table own (id int primary key, v int);
insert into own values (1, 0), (2, 0);
create function meddle() returns trigger language plpgsql as $$
begin
    if new.v = 1 then insert into own values (new.id, 0); end if;
    if new.v = 2 then update own set v = 7 where id = new.id; end if;
    if new.v = 3 then perform from own where id = new.id for update; end if;
    if new.v = 4 then delete from own where id = new.id; end if;
    return new;
end $$;
create trigger meddle before insert on own for each row execute function meddle();
insert into own values (3, 1) on conflict (id) do update set v = 9;
insert into own values (1, 2) on conflict (id) do update set v = 9;
insert into own values (4, 1) on conflict (id) do nothing;
begin;
update own set v = 5 where id = 1;
insert into own values (1, 3), (2, 4) on conflict (id) do update set v = own.v + 10;
commit;
select * from own order by id;

-- Keys are still checked when the statement ends, and rows may change partitions.
create function noop(int) returns int language plpgsql as $$ begin return $1; end $$;
create table tree (id int primary key, up int references tree on delete cascade, u int unique deferrable);
create function cnt() returns bigint language plpgsql as $$ begin return (select count(*) from tree); end $$;
with i as (insert into tree values (1,2,1),(2,3,2),(3,null,3) returning noop(id), cnt()) select * from i order by 1;
update tree set u = 4 - u returning noop(id) > 0;
update tree set u = u + 1 returning noop(id) > 0;
select * from tree order by 1;
insert into tree values (4,5,10),(5,9,11) returning noop(id);
insert into tree values (4,null,10),(4,null,11) returning noop(id);
select * from tree order by 1;
with d as (delete from tree returning noop(id) i) select * from d order by 1;
select count(*) from tree;
create table p (id int primary key, v int) partition by range (id);
create table p1 partition of p for values from (0) to (100);
create table p2 partition of p for values from (100) to (10000);
insert into p select g, 0 from generate_series(1,150) g;
create function pc() returns bigint language plpgsql as $$ begin return (select sum(v) from p); end $$;
with u as (update p set id = id + 1000, v = 1 returning pc() t) select count(*), min(t), max(t), count(distinct t) from u;
merge into p using generate_series(1140, 1160) g on g = id when matched then update set v = pc() % 7, id = id - 1100 when not matched then insert values (g, pc() % 5);
select count(*), min(id), max(id) from p;
insert into p select g, 1 from generate_series(1155,1170) g on conflict (id) do update set v = pc() % 3;
