-- Reads every object and tests its rules. Only a sequence changes for good.
\set ON_ERROR_ROLLBACK on
\set QUIET on
\pset tuples_only on
show ferry.home_port;
show idle_in_transaction_session_timeout;
select name, setting from pg_file_settings where sourcefile = 'ALTER SYSTEM' order by 1;
select $$
    set enable_seqscan = off;
    select array(select name from island order by 1),
        array(select sign from island where sign > 'c' order by 1 desc),
        array(select name from island where lower(name) = 'øksnes')
$$ as islands \gset
\connect harbour_plan
:islands;
\connect agent_any
:islands;
\connect agent_no
:islands;
\connect agent_us
:islands;
select label from cabin where label > 'Åland8' order by 1 limit 2;
select danish from cabin where danish > 'øy8' order by 1 limit 2;
select tailored from cabin where tailored > 'bolga8' order by 1 limit 2;
select upper(max(coded)) from cabin;
select label from cabin where login = 'ØY3';
select count(*) from cabin where label like 'Øk%';
select label from cabin where to_tsvector('simple', label) @@ 'åland2';
begin;
insert into cabin values ('ØY1');
insert into cabin values ('spare', 'åLAND1');
insert into guest values ('Åland');
insert into guest values ('Éire') returning tableoid::regclass;
table guest_early order by 1;
rollback;
\connect radio
select subenabled, subpublications from pg_subscription where subname = 'coastguard';
select id, sender, md5(body) from telegram where body > '' order by 1;
\connect booking
show skaidb.postgres_version;
select datname, datlocprovider, datcollate, datlocale, daticurules from pg_database
    where datname ~ 'agent|booking' order by 1;
select array(select extname from pg_extension order by 1);
:islands;
select count(*), md5(string_agg(seat::text, '' order by voyage, id)) from seat;
select count(*) from seat where voyage between 4 and 9;
select voyage, fare, length(scan) from seat where token in ('T1', 'T4', 'T12') order by 1;
select array(select fare from seat order by 1 desc limit 6);
select count(*) from seat where fare / 10 = 7 and fare > 60;
select count(*), max(at) from sounding where probe = lpad('1', 32, 'a')::uuid and depth < 0.5;
select sum(gate) from turnstile;
select car.id, lorry.id from car, lorry where car.plate = 850 and lorry.plate = 860;
select sum(id) from meal where id between 20 and 40;
select count(*), sum(id), count(distinct terms) from voucher;
set hnsw.ef_search = 500;
set ivfflat.probes = 12;
select id, mood from review order by mood <-> '[41,1]' limit 1;
select id, brief from review order by brief <=> '[0,1]' limit 1;
select id, terms from review order by terms <#> '{17:1}/500' limit 1;
select id, md5(whole::text) from review where id < 4
    order by whole::halfvec(1100) <#> array_fill(2, '{1100}')::halfvec(1100) limit 1;
select * from beacon where spot <@ box '(3.5,0),(5.5,20)';
select id from beacon order by spot <-> point '(-5,-5)' limit 2;
select id from beacon where sheet && box '(8.1,1),(8.2,2)';
select id from beacon where sector @> polygon '((9.1,0.1),(9.2,0.1),(9.1,0.2))';
select id from beacon where reach && circle '<(1,50),1>';
select id from beacon where address <<= '198.51.100.44/30';
select id from beacon where remark @@ 'fyr12';
select id from beacon where call like 'LØ13%';
select id from beacon where lit = '1900-05-21';
select id from beacon where height > 22 and call = 'LØ15';
select id, lasts, jsonb_path_query(form, rule), uuid_extract_version(issued), age, queue
    from pass order by lasts;
select id from pass where json_value(form, '$.holder') = 'Åse';
table leg order by step, kilos;
select * from ages, itinerary;
select * from roster where member in ('steward', 'bosun') order by 1, 2;
select has_table_privilege('steward', 'voyage', 'maintain'),
    has_table_privilege('steward', 'voyage', 'select'), pg_has_role('bosun', 'sales', 'set');
begin;
insert into seat (voyage, token, fare) values (1, 'T4', 500) returning id > 240;
delete from voyage where id = 12;
select token from seat where fare = 500;
insert into seat (voyage, token) values (1, 'T2');
insert into seat (voyage) values (5);
insert into car values (61, 899);
insert into sounding table sounding limit 1;
insert into heading values ('[0,1]');
insert into review (id, mood) values (61, '[1]');
select * from steer('[2,2]') order by 1;
insert into pass (form) values ('{"age": 8}') returning id, age, queue, uuid_extract_version(issued);
insert into pass (id, extras) values (3, '{}');
insert into pass (id, lasts) values (3, '-infinity');
rollback;
select indexrelid::regclass from pg_index where not indisvalid;
select bt_index_check('seat_fare'), bt_index_check('seat_dear'), bt_index_check('seat_token_key'),
    bt_index_check('lorry_plate'), bt_index_check('pass_holder');
