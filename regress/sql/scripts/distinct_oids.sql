-- Objects in different catalogs have different OIDs.
create table t (id int primary key default 1 check (id > 0), u int unique default 2 check (u > 0),
    r int4range, exclude using gist (r with &&));
create view v as select id, u from t group by id;
create materialized view m as select 1 as one;
create table p (id int primary key) partition by list (id);
create table p1 partition of p default;
select oid from (select oid from pg_class union all select oid from pg_constraint
    union all select oid from pg_attrdef union all select oid from pg_rewrite
    union all select oid from pg_type) o where oid >= 16384 group by 1 having count(*) > 1;
comment on constraint t_pkey on t is 'key';
comment on index t_pkey is 'index';
comment on constraint t_u_key on t is 'unique';
comment on index t_u_key is 'index';
select conname, description, obj_description(c.oid), conindid::regclass, pg_get_constraintdef(c.oid),
    (pg_identify_object(c.tableoid, c.oid, 0)).identity
from pg_constraint c left join pg_description on objoid = c.oid where conrelid = 't'::regclass order by 1;
select c.conname, p.conname from pg_constraint c join pg_constraint p on p.oid = c.conparentid;
select pg_describe_object(classid, objid, objsubid), deptype from pg_depend
where refobjid = (select oid from pg_constraint where conname = 't_pkey') order by 1;
select pg_describe_object(refclassid, refobjid, refobjsubid), deptype from pg_depend
where objid = (select oid from pg_rewrite where ev_class = 'v'::regclass) and refobjid <> 'v'::regclass order by 1;
select pg_describe_object(tableoid, oid, 0) from pg_attrdef order by 1;
select pg_get_ruledef(oid) from pg_rewrite where ev_class = 'v'::regclass;
