-- Reads every object and tests its rules, and changes nothing for good.
\set ON_ERROR_ROLLBACK on
\set QUIET on
\pset tuples_only on
\connect harbour_plan
select count(*) from pilot;
\connect harbour
set enable_seqscan = off;
select name from pilot where name = 'ÅSE';
select name from pilot where upper(name::text) = 'åSE';
select id from crate where goods ilike '%MOKED%';
select id from crate where to_tsvector('customs', goods) @@ 'pate';
select id from crate where marks ? 'køl';
select id from crate where hazards @@ '2 & 5';
select id from crate where checked = '2019-01-01';
select id from crate where shelf <@ 'shed.øst';
select id from crate where size @> cube(-2);
select id from crate where origin <@ earth_box(ll_to_earth(60, 5), 1000);
select id from crate where degrees @> 0.0;
select id from crate where soundex(goods) = soundex('Smoked pâtés');
select id from crate where check_digit(id) = 7;
select xpath('string(/bill/@to)', papers) from crate where code = 'ETE';
reset enable_seqscan;
select stxname from pg_statistic_ext;
table lights;
select tableoid::regclass, tons from crane;
select tableoid::regclass, pilot from shift where pilot in ('BO', 'ÅSE') order by 2;
select oid, lomacl, md5(lo_get(oid)) from pg_largeobject_metadata;
select count(*), min(id) from ping;
select tablename, attnames, rowfilter from pg_publication_tables order by 1;
select subname, subenabled, subpublications from pg_subscription where subname = 'weather';
begin;
insert into pilot values ('bO');
insert into crate (id, code) values (2, 'ete');
insert into crate (id) values (102);
update crate set goods = '' where id = 1 returning checked > '2019-01-01';
insert into mooring values (2, '[8,12)');
insert into crane values (400);
insert into radio_call values ('Cy');
delete from shift where pilot = 'bo';
table radio_call;
drop view lights;
rollback;
