-- Leaves deltas, deleted entries of the folded index, and unread changes.
\connect yard
select pg_create_logical_replication_slot('reporter', 'test_decoding');
select pg_create_logical_replication_slot('gazette', 'pgoutput');
update launch set hull = 'Sea Lark';
update launch set id = 2;
insert into launch values (3, 'Séance', 'brief');
update survey set round = round + 1;
update survey set round = round + id;
delete from rivet where id % 500 = 0;
update rivet set batch = 'hot' where id = 7;
alter system set slot_retention = '800h';
alter system set slot_retention = '900h';
