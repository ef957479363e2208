create table tide (port text primary key, rise numeric);
create function spring_rise(rise numeric) returns numeric immutable return rise * 1.2;
select pg_extension_config_dump('tide', '');
