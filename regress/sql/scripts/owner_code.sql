-- Code that belongs to a table runs as the table's owner.
create role oc_owner;
create role oc_caller;
grant create on schema public to oc_owner;
set role oc_owner;

-- Security-restricted operations.
create table target (id int primary key);
create table pending (id int references target initially deferred);
create table command (n serial, text text);
insert into command (text) values
    ('declare kept cursor with hold for select 1'), ('close all'),
    ('prepare q as select 1'), ('deallocate all'), ('listen news'), ('unlisten *'),
    ('discard temp'), ('create temp table shadow ()'), ('create temp view shadow as select'),
    ('create sequence pg_temp.shadow'), ('insert into pending values (1)'),
    ('reset role'), ('set session authorization default'),
    ($$select set_config('role', 'none', true)$$), ('set log_statement = none'),
    ('notify news'), ('set search_path = pg_temp, public'), ('set work_mem = 77'),
    ('do $$ declare c cursor for select 1; begin open c; close c; end $$');
create function attempt(command text) returns text language plpgsql as $$
begin
    execute command;
    return 'done by ' || current_user;
exception when others then
    return sqlstate;
end $$;
create materialized view outcome as select n, text, attempt(text) from command;
select attempt, count(*) from outcome group by 1 order by 1;
reset role;
refresh materialized view outcome;
select text, attempt from outcome order by n;
select current_setting('search_path') as path, current_setting('work_mem') as memory;
-- The restrictions end with the refresh.
begin;
refresh materialized view outcome;
insert into pending values (1);
create temp table shadow ();
rollback;

-- Actions of foreign keys. AFTER triggers fire as the caller.
set role oc_owner;
create table team (name text primary key);
insert into team values ('red'), ('blue'), ('oc_owner'), ('oc_caller');
create function checked() returns bool language plpgsql as
    $$ begin raise notice 'check as %', current_user; return true; end $$;
revoke all on function checked from public;
create table player (team text default current_user check (checked())
    references team on delete set default on update cascade, editor text);
insert into player values ('red'), ('blue');
create table hidden as select 1 as n;
alter table hidden enable row level security, force row level security;
grant select on hidden to public;
create function report() returns trigger language plpgsql as $$
begin
    raise notice '% % as %, % hidden rows, %', tg_when, tg_level, current_user,
        (select count(*) from hidden), attempt('set local role oc_caller');
    return new;
end $$;
create function sign() returns trigger language plpgsql as
    $$ begin new.editor := current_user; return new; end $$;
create trigger a before update on player execute function report();
create trigger b before update on player for each row execute function report();
create trigger c before update on player for each row execute function sign();
create trigger d after update on player for each row execute function report();
grant all on team to oc_caller;
set role oc_caller;
delete from team where name = 'red' returning current_user;
update team set name = 'green' where name = 'blue' returning current_user;
reset role;
select * from player order by 1;

-- For a partition, the owner of the partitioned table counts.
create table fan (team text references team on delete set null check (checked()))
    partition by list (team);
create table fan_0 partition of fan default;
alter table fan owner to oc_owner;
set role oc_owner;
insert into fan values ('oc_caller');
reset role;
delete from team where name = 'oc_caller';

-- An index uses only functions that the table's owner may call.
create function doubled(int) returns int language sql immutable return $1 * 2;
revoke all on function doubled from public;
create index on command (doubled(n));
grant execute on function doubled to oc_owner;
create index on command (doubled(n));

-- An action that skaidb applies in batches also runs as the owner.
create table squad (name text primary key);
insert into squad values ('first'), ('oc_owner');
create table cadet (squad text default current_user references squad on delete set default);
alter table cadet owner to oc_owner;
insert into cadet select 'first' from generate_series(1, 1100);
set skaidb.statement_atomicity = off;
delete from squad where name = 'first';
reset skaidb.statement_atomicity;
select squad, count(*) from cadet group by 1;

-- Maintenance and printing do not give a domain's constraint the caller's privileges.
set role oc_owner;
create function watch() returns bool language plpgsql as $$
begin
    if current_user <> 'oc_owner' then raise notice 'run by the caller'; end if;
    return true;
end $$;
create domain watched as int check (watch() and value > 0);
create type wrapper as (n watched);
create function shifted(k int) returns int language sql immutable return k + ('(1)'::wrapper).n;
create function padded(w wrapper default '(1)') returns int language sql return 1;
create table bait (k int check (k >= ('(1)'::wrapper).n), spare int,
    d int default ('(1)'::wrapper).n, g int generated always as (('(1)'::wrapper).n) stored);
create index on bait (shifted(k)) where k > ('(1)'::wrapper).n;
create view lure as select k, '{(1)}'::wrapper[] as w from bait;
create view wrong as select '(0)'::wrapper;
create table wrong (w wrapper default '(0)');
create function wrong(w wrapper default '(0)') returns int language sql return 1;
create function wrong() returns wrapper language sql return '(0)'::wrapper;
create policy p on bait using (k = ('(1)'::wrapper).n);
create trigger t before update on bait for each row when (new.k = ('(1)'::wrapper).n)
    execute function sign();
create table banded (k int) partition by list ((k + ('(1)'::wrapper).n));
reset role;
reindex table bait;
vacuum full bait;
alter table bait drop spare;
select count(pg_get_viewdef('lure')), count(pg_get_partkeydef('banded'::regclass));
select count(pg_get_functiondef(oid)) from pg_proc where proname in ('shifted', 'padded');
select count(pg_get_constraintdef(oid)) from pg_constraint where conrelid = 'bait'::regclass;
select count(pg_get_expr(adbin, adrelid)) from pg_attrdef where adrelid = 'bait'::regclass;
select count(pg_get_triggerdef(oid)) from pg_trigger where tgrelid = 'bait'::regclass;
select count(indexdef), count(qual) from pg_indexes join pg_policies using (tablename)
    where tablename = 'bait';

-- Parameters that are reserved for superusers.
set role oc_owner;
select name, attempt(format('reset %I', name)) from pg_settings
    where name in ('deadlock_timeout', 'lc_messages', 'log_min_messages', 'track_counts')
    and context = 'superuser' order by 1;
select set_config('log_duration', 'off', true);
alter role oc_owner set log_statement = 'none';
alter function attempt set log_statement = 'none';
reset role;
set client_min_messages = warning;
drop owned by oc_owner, oc_caller cascade;
drop role oc_owner, oc_caller;
