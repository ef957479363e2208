-- What an upgrade keeps and a restore does not: the slots' unread changes.
\set QUIET on
\pset tuples_only on
\connect radio
select slot_name, wal_status from pg_replication_slots where database in ('radio', 'yard') order by 1;
select left(data, 200) from pg_logical_slot_peek_changes('test_decoding', null, null,
    'include-xids', 'off') where data !~ 'hiss';
select data from pg_logical_slot_peek_changes('wal2json', null, null);
\connect yard
select left(data, 120) from pg_logical_slot_peek_changes('reporter', null, null,
    'include-xids', 'off');
select kind, length(data) from pg_logical_slot_peek_binary_changes('gazette', null, null,
    'proto_version', '1', 'publication_names', 'gazette'), chr(get_byte(data, 0)) kind;
