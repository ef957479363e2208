-- Triggers and RETURNING recognize the rows of their own transaction by xmin.
set client_min_messages = warning; -- for the notice about xmin, which PostgreSQL lacks
do $$begin create table first_use (n int); perform xmin from first_use; drop table first_use; end$$;
reset client_min_messages;
create table price (id int primary key, cents int);
create table split_price (like price including all) partition by range (id);
create table split_price_rest partition of split_price default;
create table history (id int, cents int);
create function keep_history() returns trigger language plpgsql as $$
begin
  if old.xmin::text <> (txid_current() % 4294967296)::text then
    insert into history values (old.id, old.cents);
  end if;
  return new;
end $$;
create trigger keep before update on price for each row execute function keep_history();
create trigger keep before update on split_price for each row execute function keep_history();
begin;
insert into price values (1, 10);
update price set cents = 11;
commit;
begin;
insert into split_price values (2, 20);
update split_price set cents = 21;
commit;
begin;
insert into price values (3, 30);
insert into price values (3, 0) on conflict (id) do update set cents = 31;
commit;
update price set cents = 0;
update split_price set cents = 0;
select * from history order by 1, 2;

create function report() returns trigger language plpgsql as $$
begin
  raise notice 'own row: %', new.xmin = pg_current_xact_id()::xid;
  return null;
end $$;
create trigger report after insert on split_price for each row execute function report();
insert into split_price values (4, 40);

-- A trigger that runs SQL keeps RETURNING from being evaluated in advance.
create function log_price() returns trigger language plpgsql as $$
begin
  execute 'insert into history values (0, 0)';
  return null;
end $$;
create trigger log after insert on price for each row execute function log_price();
begin;
insert into price values (5, 50) returning xmin = pg_current_xact_id()::xid as own;
commit;
insert into price values (6, 60) returning xmin = pg_current_xact_id()::xid as own;
