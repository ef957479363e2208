"""The statements of scripts, each with its weight.

{name} is the property of that name in slots.py, and has one value in a template.
{t:rv} chooses the main relation among these relkinds, and {part:index} chooses an
index together with its table. <<a|b>> is one of the alternatives, and " ;; "
separates statements. No result may depend on the order in which rows are read.
"""


def parse(text):
    lines = text.replace("\n    ", " ").strip().split("\n")
    return [(float(weight), rest) for weight, rest in (s.split(" ", 1) for s in lines)]


TYPES = parse("""
3 create domain {new_type} as {declared}{collate}<<|| default {literal}>><<|||| not
    null>><<| check ({value_check})>>
2 create type {new_type} as enum ('low', 'mid', 'high', 'top')
3 create type {new_type} as ({fields})
.5 create type {new_type} as range (subtype = <<integer|float8|numeric>>)
1 create collation {new_collation} <<from "C"|(provider = icu, locale =
    'de-u-kn')|(provider = icu, locale = 'und-u-ks-level1', deterministic = false)>>
1 create sequence {new_sequence}
3 create function {new_function}(x {type}) returns {type} immutable {body}
1 create function {new_function}(x {type}, y {type}<<| default {literal}>>) returns
    {type} immutable return coalesce(<<x, y|y, x>>) ;; <<create operator ### (function =
    {new_function}, leftarg = {type}, rightarg = {type})|>>
""")

TABLES = parse("""
8 create <<|||||unlogged >>table {new_table} ({columns})
3 create table {new_table} {partitioned} ;; create table {spare_table} partition of
    {new_table} {first_bound}
2 create table {new_table} (<<|{new_column} {declared}>>) inherits ({t:r}<<|||, {u}>>)
1 create table {new_table} (like {t:rpv} including <<all|all|defaults|constraints>>)
1 create table {new_table} as {query}
""")

DEFINITIONS = parse("""
8 create table {new_table} partition of {t:p} {bound}
1 create table {new_table} partition of {t:p} {bound} partition by list ({c})
7 create view {new_table}<<||| with (security_barrier)| with (security_invoker)>> as
    {query}
2 create view {new_table} as select * from {t:rpv} where {check}<<| with check option>>
2 create materialized view {new_table} as {query}
6 create <<|||unique >>index <<|{new_index} >>on {t:rpm} ({keys})<<||| include
    ({d})>><<|| where {condition}>>
1 create unique index on {t:rm} ({c})<<| nulls not distinct>>
1 create index concurrently on {t:r} ({keys})
4 create index on {t:rpm} using {method}<<||| where {condition}>>
.5 create index on {t} ((12 / {integer}))
4 alter table {t} add <<|constraint {new_name} >>check (<<{check}|{check}|{check}|12 /
    {integer} < 99>>)<<||| not valid| no inherit>>
2 alter table {t} add unique ({names})<<||| deferrable| deferrable initially deferred>>
2 alter table {t} add primary key ({names})
1 alter table {t:r} add exclude {exclusion}<<|| where ({condition})>>
4 alter table {t} add {foreign_key}<<| on delete cascade| on delete set null| on update
    cascade| deferrable initially deferred>><<| not valid>>
4 create policy {new_name} on {t}<<||| as restrictive>><<||| for select| for update| for
    delete>><<|| to alice| to bob>> using (<<{condition}|{check}|{subquery}>>) ;; alter
    table {t} enable row level security
1 create policy {new_name} on {t} using ({condition}) with check ({check})
3 create trigger {new_name} <<before|after>> <<insert|update|insert or update|update of
    {c}>> on {t} for each row <<|when ({new_condition}) >>execute function note()
1 create trigger {new_name} after update on {t} for each row when (<<old.{c} is distinct
    from new.{c}|old::text <> new::text>>) execute function note()
1 create trigger {new_name} after <<delete on {t} for each row|update or truncate on
    {t}>> execute function note()
2 create function {new_function}(x {t:rpvc}) returns {c_type} immutable return (x).{c}
2 create function {new_function}() returns bigint stable begin atomic select count(*)
    from {t:rpv} where {condition}; end
1 create function {new_function}() returns setof {t:rpv} stable begin atomic select *
    from {t} where {condition}; end
2 create procedure {new_function}() begin atomic <<update {t} set {assignment} where
    {condition}|insert into {t} {rows} on conflict do nothing>>; end
1 create publication pub<<1|2>> for table {t}<<| ({names})>><<| where ({condition})>>
    with (publish = 'insert', publish_via_partition_root)
.5 create statistics {new_index} on {c}, {d} from {t}
3 grant <<all|select|select ({names})|select, update ({names})|insert>> on {t:rpvm} to
    <<bob|bob|public>>
1 comment on <<table {t}|column {t}.{c}|type {own_type}|index {part:index}|constraint
    {part:constraint} on {t}>> is '{n}'
""")

MIGRATIONS = parse("""
6 alter table {t} add column {new_column} {declared}{collate}<<| default {default}| not
    null default {default}| unique>>
2 alter table {t} add column {new_column} {generated}
5 alter table <<|||||only >>{t} drop column {c}<<| cascade>>
5 alter table {t:rpvm} rename column {c} to {new_column}
3 alter table {t:rpvm} rename column {c} to tmp ;; alter table {t} rename column {d} to
    {c} ;; alter table {t} rename column tmp to {d}
2 alter table {t} add column tmp {c_type} ;; update {t} set tmp = {c} ;; alter table {t}
    drop column {c} cascade ;; alter table {t} rename column tmp to {c}
5 alter table {t} alter {c} type {conversion}
1 alter table {t} <<drop column {d}|alter {d} set not null|add check ({check})>>,
    <<alter {c} type {conversion}|add column {d} {declared} default {default}>>
3 alter table <<||||only >>{t} alter {c} <<set|set|drop>> not null
3 alter table <<||||only >>{t:rpv} alter {c} <<set default {c_default}|drop default>>
1 alter table {t} alter {integer} set default least(1, nextval('{sequence}'))
2 alter table {t} alter {computed} <<drop expression|drop identity|set generated by
    default>>
3 alter table {t:rpvm} rename to {new_table}
2 alter table {t:rpvm} rename to t0 ;; alter table {u} rename to {t} ;; alter table t0
    rename to {u}
1 create table t0 (like {t} including all) ;; insert into t0 select * from {t} ;; alter
    table {t} rename to {new_table} ;; alter table t0 rename to {t}
1 alter table {t:rpvmS} set schema <<app|aux>>
1 alter table {t:rpvm} owner to <<alice|bob|postgres>>
1 alter table {t} <<force|no force|disable>> row level security
.5 alter table <<{t} replica identity full|{t} set (fillfactor = 70)|{t} alter {c} set
    statistics 20|{t} set logged>>
1.5 drop <<table {t}|view {t:v}|materialized view {t:m}>><<| cascade>>
1 truncate <<||only >>{t}<<| cascade>>
3 refresh materialized view <<||concurrently >>{t:m}
2 create or replace view {t:v} as {replacement}
2 alter table {parent} detach partition {child} ;; <<|alter table {parent} attach
    partition {child} {bound}>>
2 create table {new_table} ({shuffled}) ;; alter table {t:p} attach partition
    {new_table} {bound}
1 create table {new_table} ({shuffled}) ;; alter table {new_table} inherit {t:r}
1 alter table {child} no inherit {parent} ;; <<|alter table {child} inherit {parent}>>
4 alter table {t} <<drop constraint {part:constraint}|drop constraint {part:constraint}
    cascade|validate constraint {part:constraint}|rename constraint {part:constraint} to
    {new_name}>>
3 <<drop index {part:index}|alter index {part:index} rename to {new_index}|reindex index
    {part:index}|alter table {t} add unique using index {part:index}>>
1 <<analyze|reindex table|vacuum full>> {t:rm}
2 <<drop policy {part:policy} on {t}|alter policy {part:policy} on {t} using ({check})>>
2 <<drop trigger {part:trigger} on {t}|alter trigger {part:trigger} on {t} rename to
    {new_name}|alter table {t} disable trigger {part:trigger}>>
1 revoke <<all|select|update ({names})>> on {t:rpv} from <<alice|bob|public>>
3 alter domain {domain} <<add check ({domain_check})|add check ({domain_check}) not
    valid|set not null|drop not null|set default {domain_value}|drop default>>
1 alter domain {owner} <<drop|validate>> constraint {part:rule}
2 alter type {enum} <<add value 'v{n}'|add value 'v{n}' before {label}|rename value
    {label} to 'v{n}'>>
1 alter type {enum} rename value 'low' to 'tmp' ;; alter type {enum} rename value 'top'
    to 'low' ;; alter type {enum} rename value 'tmp' to 'top'
3 alter type {t:c} <<add attribute {new_column} {declared}|drop attribute {c}|rename
    attribute {c} to {new_column}|alter attribute {c} type {declared}>>
2 alter type {own_type} <<rename to {new_type}|set schema aux>> ;; <<||create domain
    {own_type} as text>>
.7 drop type {own_type}<<| cascade>>
2 alter routine {signature} <<rename to {new_function}|set schema aux>> ;; <<|create
    function {signature} returns {result} immutable return null::{result}>>
1 drop <<routine {signature}|sequence {sequence}|collation {part:collation}|operator
    {part:operator} ({owner}, {owner})>><<| cascade>>
1 alter sequence {sequence} <<rename to {new_sequence}|owned by {t}.{c}|increment 2>>
1 alter collation {part:collation} rename to {new_collation}
.3 alter schema app rename to tmp ;; alter schema aux rename to app ;; alter schema tmp
    rename to aux
.3 set search_path = <<app, aux|aux, app>>, public
.5 alter publication pub<<1|2>> <<add|set>> table {t} where ({condition})
""")

MIGRATIONS_17 = parse("""
2 alter table {t} alter {computed} set expression as ({c_value})
""")

# Concurrent sessions would draw the values in no defined order.
IDENTITIES = parse("""
1 alter table {t:r} alter {integer} add generated <<always|by default>> as identity
    (start 30)
1 create table {new_table} (id <<serial|bigint generated always as identity>> primary
    key, {fields})
""")

INSERTS = parse("""
8 insert into {t} {rows}<<| on conflict do nothing>><<|| returning *>>
2 copy {t} {copy_data}
""")

WRITES = INSERTS + parse("""
1 insert into {t:v} {rows} returning *
2 insert into {t} {one_row} on conflict ({unique}) do update set {c} = excluded.{c}
    returning *
1 insert into {t} ({c}) select {u_value} from {u} order by ({u_value})::text collate "C"
    limit 3
7 update <<||||only >>{t:rpv} set {assignment} where
    <<{condition}|{condition}|{subquery}>><<| returning *>>
1 update {t} set {assignment}
2 delete from {t:rpv} where {condition} and {check}<<| returning *>>
.5 delete from {t} where {integer} = 0 ;; select * from {t} where 12 / {integer} > 1
1 merge into {t} using (values ({c_literal})) s (v) on {c} = v when matched then
    <<delete|update set {assignment}>> when not matched then insert {one_row}
1 with changed as (update {t} set {assignment} where {condition} returning *) select *
    from changed
1 call {procedure}()
""")

READS = parse("""
6 select * from {t:rpvm}
5 select * from {t:rpvm} where {condition}
4 {query}
1 select tableoid::regclass, * from {t}
2 select * from {t:rpvm} order by {sortable}<<| desc| nulls first>> fetch first 2 rows
    with ties
1 select * from {t} where {condition} for <<update|share>>
1 copy {t:r}<<| ({names})>> to stdout<<| (format csv, header)>>
2 select * from {reader}()
.5 prepare q<<1|2>> as select {names} from {t:rpv} where {c} is not null
1 execute q<<1|2>>
""")

CATALOGS = parse("""
1 select attname, format_type(atttypid, atttypmod), attnotnull, atthasdef, attidentity,
    attgenerated, attislocal, attinhcount, attcollation::regcollation from pg_attribute
    where attrelid = '{t:rpvm}'::regclass and attnum > 0 and not attisdropped
1 select conname, contype, convalidated, conislocal, coninhcount from pg_constraint
    where conrelid = '{t}'::regclass and conparentid not in (select oid from
    pg_constraint where conrelid = '{t}'::regclass)
1 select indexrelid::regclass, indisunique, indisvalid from pg_index where indrelid =
    '{t}'::regclass
""")

IN_BLOCK = parse("""
3 savepoint s
2 rollback to s
.5 release s
.5 set constraints all <<immediate|deferred>>
1 declare cur cursor for select * from {t:rpvm}
2 fetch all from cur ;; close cur
.5 lock table {t} in <<share|exclusive|access exclusive>> mode
""")

QUERIES = parse("""
3 select * from <<|||only >>{t:rpvm}<<| where {condition}>>
5 select {outputs} from {t:rpvm}<<| where {condition}| where {subquery}>>
3 select {joined_outputs} from {t:rpvm} x <<|left >>join {u} y on {link}
1 select count(*) as a from {t:rpv} x <<natural join {u} y|join {u} y using ({c})>>
1 select x.* from {t:rpv} x left join {u} y using ({c})
1 select <<x|to_jsonb(x)|row(x.*)::text|(x).{c}>> as a from {t:rpv} x
1 select * from {t:rpv} x ({new_column})
1 select count(*) as a, count({d}) as b from {t:rpvm} group by {sortable}
1 select {d} as a, rank() over (order by {sortable}) as b from {t:rpvm}
1 select {c} from {t:rpv} union all select {u_value} from {u}
1 with w as (select * from {t:rpv}) select {names} from w
1 select l.* from {t:rpv}, lateral (select {outputs}) l
.5 select <<'{t}'::regclass|'{own_type}'::regtype>>::text as a
.5 select * from {reader}() a
""")
