-- What an upgrade keeps and a restore does not: shards, statistics, events and the journal.
\set QUIET on
\pset tuples_only on
\connect harbour
select most_common_vals from pg_stats where tablename = 'crate' and attname = 'goods';
\connect booking
select name, sharding, count(*) > 1 from skaidb.shards
    where name in ('seat', 'lunch', 'lorry', 'review') and index is null group by 1, 2 order by 1;
select count(distinct index) from skaidb.shards where index in ('seat_fare', 'lorry_plate');
\connect radio
select category, command, objects, rolname, statement from skaidb.events
    where statement ~ 'deckhand|drop table static|scan_cache|maintain' order by id;
select slot_name, wal_status from pg_replication_slots where database = 'radio' order by 1;
select left(data, 200) from pg_logical_slot_peek_changes('test_decoding', null, null,
    'include-xids', 'off') where data !~ 'hiss';
select count(distinct lsn), count(distinct xid::text), md5(string_agg(data, '' order by lsn))
    from pg_logical_slot_peek_changes('test_decoding', null, null) where data ~ 'hiss';
select kind, case when kind in ('I', 'U', 'D') then encode(substr(data, 6), 'escape') end
    from pg_logical_slot_peek_binary_changes('pgoutput', null, null, 'proto_version', '1',
        'publication_names', 'wire', 'messages', 'true'), chr(get_byte(data, 0)) kind;
select data from pg_logical_slot_peek_changes('wal2json', null, null);
