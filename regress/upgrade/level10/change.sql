-- Changes split tables, and leaves each kind of change unread in the journal.
\connect booking
delete from voyage where id in (5, 6);
update seat set voyage = 12, fare = 500 where token = 'T12';
update beacon set spot = '(-7,-7)' where id = 4;
\connect radio
select pg_create_logical_replication_slot(plugin, plugin)
    from string_to_table('test_decoding pgoutput wal2json', ' ') plugin;
begin;
insert into channel values (16, 'nød');
insert into telegram values (40, 'Ægir');
savepoint draft;
delete from telegram;
rollback to draft;
update telegram set sender = 'Tern' where id = 40;
select pg_logical_emit_message(true, 'watch', 'på vakt');
delete from telegram where id = 40;
update telegram set sender = 'pilot' where id = 1;
update telegram set id = 95 where id = 2;
commit;
select pg_logical_emit_message(false, 'bell', 'eight');
-- The journal compresses a transaction of this size.
insert into static select -n, repeat('hiss', 20) from generate_series(1, 300) n;
select count(*) from pg_logical_slot_get_changes('wal2json', null, null);
begin;
insert into channel values (12, 'port');
alter table channel add watts int default 25;
update channel set purpose = 'calling' where number = 16;
commit;
delete from static where id = -1;
drop table static;
truncate channel restart identity;
