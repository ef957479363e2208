-- MERGE
create table account (id int primary key, balance int not null default 0, note text unique);
create table movement (account int, delta int);
insert into account values (1, 100, 'a'), (2, 200, 'b'), (3, 300, 'c');
insert into movement values (1, 10), (2, -200), (4, 40), (5, -1);
\set QUIET off
merge into account a using movement m on a.id = m.account
  when matched and a.balance + m.delta = 0 then delete
  when matched then update set balance = balance + delta
  when not matched and delta < 0 then do nothing
  when not matched then insert (id, balance) values (m.account, delta);
select * from account order by id;
with source as (select 3 as id union all select 6)
merge into account using source on account.id = source.id
  when matched then update set (balance, note) = (select balance * 2, 'twice')
  when not matched then insert values (source.id, default, 'new');
merge into account a using account b on a.id = b.id + 1
  when matched then update set balance = b.balance;
merge into account using (select) s on id = 6 when matched then update set id = 7;
merge into account using (select) s on false when matched then delete;
merge into account a using movement m join account b on b.id = m.account on a.id = b.id
  when matched and exists (select from movement where delta > m.delta) then update set note = 'less';
select * from account order by id;
-- a target row may be changed only once
merge into account using (values (1), (1)) v (n) on id = n when matched then update set balance = 0;
merge into account using (values (1), (1)) v (n) on id = n when matched then delete;
merge into account using (values (1, true), (1, false)) v (n, wanted) on id = n
  when matched and wanted then update set balance = 1;
merge into account using (values (8), (8)) v (n) on id = n when not matched then insert values (n);
-- a failure undoes all actions
merge into account using generate_series(1, 1500) g on id = g
  when matched then delete
  when not matched then insert values (g, nullif(g, 1400));
merge into account using (values (3), (9)) v (n) on id = n
  when matched then update set note = 'clash'
  when not matched then insert values (n, 0, 'clash');
select * from account order by id;
-- errors of the statement
merge into account using account on true when matched then delete;
merge into account a using movement on true when matched then delete when matched and true then delete;
merge into account a using movement on true when not matched then insert values (a.id);
merge into account a using movement on true when not matched and balance > 0 then do nothing;
merge into account a using movement on true when not matched then insert (id) values (1, 2);
merge into account a using movement on true when matched and delta then delete;
merge into account a using movement on true when matched and count(*) > 0 then delete;
merge into account a using movement on true when matched then update set nope = 1;
with recursive r as (select 1) merge into account using r on true when matched then delete;
begin read only;
merge into account using movement on true when matched then delete;
rollback;
-- identity columns, tables without a key, parameters
create table log (n int generated always as identity, what text default 'none');
merge into log using (select) s on false when not matched then insert default values;
merge into log using (select) s on false when not matched then insert values (7, 'x');
merge into log using (select) s on false when not matched then insert overriding system value values (7, 'x');
prepare put (text) as merge into log using (select $1 as w) s on what = w
  when matched then update set what = w || '!' when not matched then insert (what) values (w);
execute put('y');
execute put('y');
select * from log order by n;
\set QUIET on
drop table account, movement, log;

-- A constant that does not fit its column fails even if no row gets it.
create table short (k int primary key, a varchar(2));
merge into short using (select 1 k) s on false when matched then update set a = 'abcd';
merge into short using (select 1 k) s on false when not matched and s.k = 2 then insert values (1, 'ab' || 'cd');
merge into short using (select 1 k) s on false when matched then update set k = 1 / 0;
insert into short values (1) on conflict (k) do update set a = 'abcd';
prepare too_long as update short set a = 'abcd';
execute too_long;
update short set k = case when k > 0 then 1 else k / 0 end, a = 'ab  ';
table short;
