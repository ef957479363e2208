-- A name of three parts never reaches an object of this database through the name
-- of another one.
\set VERBOSITY sqlstate
create table t (id int primary key);
create type mood as enum ('ok');
create function one() returns int return 1;
create function plus(int, int) returns int return $1 + $2;
create procedure nothing() language sql as 'select 1';
create function pass() returns trigger language plpgsql as 'begin return new; end';

select other.public.one();
select * from other.public.one();
call other.public.nothing();
alter function other.public.one() rename to two;
drop function other.public.one;
drop procedure if exists other.public.nothing();
create trigger g before insert on t for each row execute function other.public.pass();
create aggregate total(int) (sfunc = other.public.plus, stype = int);
select 'ok'::other.public.mood;
drop type other.public.mood;
alter index other.public.t_pkey rename to t_key;

select :"DBNAME".public.one(), 'ok'::public.mood = cast('ok' as :"DBNAME".public.mood);
call :"DBNAME".public.nothing();
create trigger g before insert on t for each row execute function :"DBNAME".public.pass();
drop function :"DBNAME".public.one;
