/* One sample of each message, in the order of the table. */
static struct cl_cond conds[] = {{CL_COND_ABSENT, {"k", 1}, 0},
    {CL_COND_STAMP, {"kk", 2}, 0x0102030405060708}};
static struct cl_write writes[] = {{CL_WRITE_PUT, {"k", 1}, {"vvv", 3}},
    {CL_WRITE_DELETE, {"kk", 2}, {NULL, 0}}};
static struct cl_row rows[] = {{{"k", 1}, {"v", 1}}, {{"kk", 2}, {NULL, 0}}};
static struct cl_point points[] = {{1, 2, 3, {"k", 1}}};
static struct cl_slot_ref slots[] = {{0x0102, 3}, {4, 0x05060708}};
static struct cl_column_ref columns[] = {{1}, {7}};
static struct cl_table_count tables[] = {{16384, 5, 6}};
static struct cl_object_change objects[] = {
    {8, 16384, 5, 6, 0, {"o", 1}}, {8, 16385, 7, 8, 1, {NULL, 0}}};
static struct cl_promise promises[] = {{1, 2, 3, 4}};
static struct cl_group_at elsewhere[] = {{1, 2, 3, 4}, {1, 5, 6, 0}};
static struct cl_append_head heads[] = {
    {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 1, 2}};
static struct cl_append_entry entries[] = {{{"ee", 2}}, {{NULL, 0}}};
static struct cl_append_ack acks[] = {
    {CL_APPEND_GAP, 1, 2, 3, 4, 5, 6, 7, 8, 9}};
static struct cl_group_index indexes[] = {{1, 2, 3, 5, 4}};
static struct cl_group_ballot ballots[] = {{1, 2, 3, 4, 5, 6}};
static struct cl_member_seen seen[] = {{2, 3, 4, 5, 6, 7}};
static struct cl_group_info group_infos[] = {
    {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 1, {"\x0b\0\0\0", 4}, 12, 13}};
static struct cl_table_digest digest_list[] = {{16384, 5, 0x0102030405060708}};

static const struct cl_hello hello = {.cluster = {"0123456789abcdef", 16},
    .role = CL_PEER_GATEWAY,
    .id = 2,
    .incarnation = 3,
    .format_min = 1,
    .format_max = 4,
    .level = 5,
    .nonce = {"n", 1},
    .life = {"l", 1}};
static const struct cl_welcome welcome = {.cluster = {"0123456789abcdef", 16},
    .id = 2,
    .incarnation = 3,
    .format = 1,
    .level = 5,
    .nonce = {"n", 1},
    .proof = {"p", 1},
    .life = {"l", 1}};
static const struct cl_prove prove = {.proof = {"p", 1}};
static const struct cl_ready ready = {.catalog = 258};
static const struct cl_fail fail = {.sqlstate = {"57P03", 5},
    .message = {"m", 1},
    .detail = {"d", 1},
    .hint = {"h", 1},
    .proposed = 1};
static const struct cl_ping ping = {.sent = 1};
static const struct cl_pong pong = {.sent = 2};
static const struct cl_join join = {.token = {"0123456789abcdef", 16},
    .alias = {"a", 1},
    .addr = {"h:1", 3},
    .zone = {"z", 1},
    .level = 1,
    .incarnation = 2,
    .how = CL_JOIN_INVITED};
static const struct cl_mirrored_get mirrored_get = {.unused = 0};
static const struct cl_mirrored mirrored = {.upto = 3};
static const struct cl_committed_get committed_get = {
    .groups = elsewhere, .n_groups = 2};
static struct cl_group_told told[] = {
    {CL_TOLD_COMMITTED, 7}, {CL_TOLD_EMPTY, 0}};
static const struct cl_committed committed = {.groups = told, .n_groups = 2};
static const struct cl_reclaim reclaim = {.table = 7};
static const struct cl_reclaimed reclaimed = {
    .groups = 1, .kept = 2, .rows = 3, .bytes = 4};
static const struct cl_invite invite = {
    .addr = {"h:1", 3}, .alias = {"b", 1}, .seeds = {"a:1,c:2", 7}};
static const struct cl_joined joined = {
    .cluster = {"0123456789abcdef", 16}, .member = 2};
static const struct cl_catalog_get catalog_get = {.since = 1,
    .version = 2,
    .after_kind = 8,
    .after_id = 3,
    .wait_us = 1000000};
static const struct cl_catalog_page catalog_page = {
    .version = 9, .full = 1, .more = 0, .objects = objects, .n_objects = 2};
static const struct cl_propose propose = {.placement = 1,
    .slot = 2,
    .epoch = 3,
    .session = {"0123456789abcdef", 16},
    .sequence = 4,
    .send = 1,
    .deadline = 5,
    .answered = 6,
    .conds = conds,
    .n_conds = 2,
    .writes = writes,
    .n_writes = 2};
static const struct cl_proposed proposed = {.outcome = CL_FALSE,
    .reason = 0,
    .leader = 7,
    .stamp = 1,
    .index = 2,
    .failed = 3,
    .rows = rows,
    .n_rows = 2};
static const struct cl_read read_msg = {
    .consistency = CL_ALL, .points = points, .n_points = 1};
static const struct cl_rows rows_msg = {.reason = CL_REFUSE_LEADER,
    .elsewhere = elsewhere,
    .n_elsewhere = 2,
    .rows = rows,
    .n_rows = 2};
static const struct cl_scan scan = {.consistency = CL_ONE,
    .placement = 1,
    .slots = slots,
    .n_slots = 2,
    .table = 16384,
    .start = {"a", 1},
    .end = {"b", 1},
    .flags = CL_SCAN_ORDERED | CL_SCAN_SOME,
    .filter = {"f", 1},
    .columns = columns,
    .n_columns = 2,
    .limit = 10,
    .bytes = 65536,
    .after = {"k", 1}};
static const struct cl_page page = {.reason = 0,
    .elsewhere = elsewhere,
    .n_elsewhere = 1,
    .done = 1,
    .resume = {"r", 1},
    .count = 2,
    .scanned = 3,
    .rows = rows,
    .n_rows = 2};
static const struct cl_scan_more scan_more = {
    .resume = {"r", 1}, .scan = {"s", 1}};
static const struct cl_scan_index scan_index = {
    .index = 16385, .resume = {"r", 1}, .scan = {"s", 1}};
static struct cl_key_range among[] = {
    {{"a", 1}, {"b", 1}}, {{"c", 1}, {"", 0}}};
static const struct cl_scan_among scan_among = {.index = 16385,
    .resume = {"r", 1},
    .scan = {"s", 1},
    .ranges = among,
    .n_ranges = 2};
static struct cl_index_range candidates[] = {{16386, {"d", 1}, {"", 0}}};
static const struct cl_scan_plan scan_plan = {.index = 16385,
    .resume = {"r", 1},
    .scan = {"s", 1},
    .ranges = among,
    .n_ranges = 1,
    .candidates = candidates,
    .n_candidates = 1,
    .program = {"p", 1}};
static const struct cl_scan_terms scan_terms = {.index = 16385,
    .resume = {"r", 1},
    .scan = {"s", 1},
    .ranges = among,
    .n_ranges = 1,
    .request = {"q", 1},
    .program = {"p", 1}};
static const struct cl_read_within read_within = {.txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 12,
    .age = 8,
    .kind = CL_MSG_READ,
    .read = {"r", 1}};
static const struct cl_counts_get counts_get = {.table = 16384};
static const struct cl_counts_get counts_after = {.after = 16384};
static const struct cl_counts_get counts_planned = {.for_planner = 1};
static const struct cl_counts counts_uncached = {.uncached = 100};
static const struct cl_counts counts = {.tables = tables, .n_tables = 1};
static const struct cl_status_get status_get = {.brief = 0};
static const struct cl_status status = {.json = {"{}", 2}};
static const struct cl_vote vote = {.placement = 1,
    .slot = 2,
    .epoch = 3,
    .round = 4,
    .member = 5,
    .incarnation = 6,
    .last = 7,
    .last_round = 8,
    .last_member = 9,
    .last_incarnation = 10,
    .promises = promises,
    .n_promises = 1};
static const struct cl_voted voted = {
    .granted = 1, .round = 2, .member = 3, .incarnation = 4, .leader = 5};
static const struct cl_append append = {
    .groups = heads, .n_groups = 1, .entries = entries, .n_entries = 2};
static const struct cl_appended appended = {.acks = acks, .n_acks = 1};
static const struct cl_beat beat = {.incarnation = 1,
    .sent = 2,
    .deaf_us = 9,
    .lost_of = 8,
    .lost_seen = 3,
    .commits = indexes,
    .n_commits = 1};
static const struct cl_beaten beaten = {.sent = 1,
    .incarnation = 2,
    .granted = 1,
    .lost_number = 3,
    .lost = ballots,
    .n_lost = 1,
    .applied = indexes,
    .n_applied = 1};
static const struct cl_resync_get resync_get = {.placement = 1,
    .slot = 2,
    .epoch = 3,
    .what = CL_RESYNC_ROWS,
    .applied = 4,
    .after = {"a", 1},
    .bytes = 65536,
    .index = 5,
    .round = 6,
    .incarnation = 7};
static const struct cl_resync_page resync_page = {.reason = CL_REFUSE_NONE,
    .leader = 1,
    .index = 2,
    .round = 3,
    .member = 4,
    .incarnation = 5,
    .stamp = 6,
    .floor = 7,
    .catalog = 8,
    .done = 1,
    .upto = {"u", 1},
    .rows = rows,
    .n_rows = 2};
static const struct cl_digest_get digest_get = {
    .placement = 1, .slot = 2, .epoch = 3, .index = 4, .deep = 1};
static const struct cl_digests digests = {
    .reason = 0, .index = 1, .wrong = 1, .tables = digest_list, .n_tables = 1};
static const struct cl_resync_ask resync_ask = {
    .placement = 1, .slot = 2, .epoch = 3};
static const struct cl_rejoin rejoin = {{"c", 1}, 2, {"a", 1}, {"j", 1}};
static const struct cl_redundancy_check redundancy_check = {1, 2, 3, 4};
static const struct cl_index_check index_check = {7};
static const struct cl_index_checked index_checked = {1, 2};
static const struct cl_pages_check pages_check = {{"p", 1}, 1};
static const struct cl_pages_checked pages_checked = {
    {"p", 1}, {"d", 1}, {"o", 1}};
static const struct cl_repair repair = {.groups = elsewhere, .n_groups = 1};
static const struct cl_repaired repaired = {
    .different = 3, .rows = 4, .bytes = 5, .groups = elsewhere, .n_groups = 1};
static const struct cl_forward forward = {.addr = {"a:1", 3}};
static const struct cl_problems_get problems_get = {.unused = 0};
static struct cl_problem problem = {.member = 1, .flags = 0x104, .via = 3};
static const struct cl_problems problems = {.items = &problem, .n_items = 1};
static const struct cl_member_get member_get = {.unused = 0};
static const struct cl_member_info member_info = {.serving = 1,
    .level = 2,
    .held = 3,
    .leading = 4,
    .incomplete = 5,
    .rows = 6,
    .bytes = 7,
    .others = seen,
    .n_others = 1};
static const struct cl_groups_get groups_get = {.placement = 1, .slot = 2};
static const struct cl_groups groups_msg = {.more = 1,
    .next_placement = 2,
    .next_slot = 3,
    .groups = group_infos,
    .n_groups = 1};

static struct cl_slot_progress slots_progress[] = {
    {.slot = 1, .state = CL_SLOT_DONE},
    {.slot = 2, .state = CL_SLOT_ELSEWHERE, .leader = 3}};
static const struct cl_index_build index_build = {
    .index = 16385, .wait_us = 2, .slots = slots, .n_slots = 2};
static const struct cl_entry_fence entry_fence = {
    .placement = 1, .id = 16385, .above = 2, .slots = slots, .n_slots = 1};
static const struct cl_progress progress_msg = {
    .slots = slots_progress, .n_slots = 2, .failure = {"why", 3}};
static const struct cl_retire retire_msg = {
    .placement = 16385, .slots = slots, .n_slots = 1};
static struct cl_request requests[] = {{1, CL_MSG_RESOLVE, {"r", 1}}};
static const struct cl_batch batch_msg = {
    .requests = requests, .n_requests = 1};
static const struct cl_move move_msg = {
    .placement = 16385, .wait_us = 2, .slots = slots, .n_slots = 2};
static const struct cl_leave leave_msg = {
    .table = 16384, .wait_us = 2, .slots = slots, .n_slots = 2};
static const struct cl_split split_msg = {1, 258, 1};
static const struct cl_split_wanted split_wanted_msg = {1, 16};
static const struct cl_adopt adopt_msg = {1, 2, 3, 4, slots, 1};
static const struct cl_lead lead_msg = {
    .placement = 1, .slot = 2, .epoch = 3, .round = 4, .incarnation = 5};
static const struct cl_canvass canvass_msg = {.vote = {"vote", 4}};
static struct cl_part_head part_heads[] = {{1, 2, 3, 2, 2}};
static const struct cl_commit commit_msg = {.session = {"0123456789abcdef", 16},
    .sequence = 4,
    .send = 1,
    .deadline = 5,
    .answered = 6,
    .age = 7,
    .parts = part_heads,
    .n_parts = 1,
    .conds = conds,
    .n_conds = 2,
    .writes = writes,
    .n_writes = 2};
static const struct cl_prepare prepare_msg = {.placement = 1,
    .slot = 2,
    .epoch = 3,
    .txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 8,
    .part = 9,
    .age = 10,
    .round = 11,
    .member = 12,
    .incarnation = 13,
    .deadline = 14,
    .conds = conds,
    .n_conds = 2,
    .writes = writes,
    .n_writes = 2};
static const struct cl_resolve resolve_msg = {.placement = 1,
    .slot = 2,
    .epoch = 3,
    .txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 8,
    .outcome = CL_COMMIT,
    .deadline = 14};
static const struct cl_resolved resolved_msg = {
    .reason = CL_REFUSE_LEADER, .leader = 3};
static struct cl_commit_notice notices[] = {{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 1}};
static const struct cl_resolve_all resolve_all_msg = {
    .commits = notices, .n_commits = 1};
static const struct cl_resolved_all resolved_all_msg = {.applied = {"\1\0", 2}};
static const struct cl_outcome_get outcome_get_msg = {.txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 8,
    .round = 11,
    .member = 12,
    .incarnation = 13,
    .deadline = 14};
static const struct cl_told told_msg = {.leader = 3, .outcome = CL_ABORT};
static struct cl_participant participants[] = {{1, 2, 3, 1}, {1, 4, 5, 7}};
static const struct cl_txn_open txn_open_msg = {
    .placement = 1, .slot = 2, .epoch = 3, .deadline = 14};
static const struct cl_txn_opened txn_opened_msg = {.leader = 3,
    .stamp = 7,
    .round = 11,
    .member = 12,
    .incarnation = 13,
    .deadline = 14};
static const struct cl_txn_commit txn_commit_msg = {
    .session = {"0123456789abcdef", 16},
    .sequence = 4,
    .send = 1,
    .deadline = 5,
    .answered = 6,
    .txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 12,
    .round = 11,
    .member = 12,
    .incarnation = 13,
    .txn_deadline = 14,
    .groups = participants,
    .n_groups = 2};
static const struct cl_txn_abort txn_abort_msg = {.txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 12,
    .txn_deadline = 14,
    .groups = participants,
    .n_groups = 2};

static const struct cl_lock lock_msg = {.session = {"0123456789abcdef", 16},
    .age = 1,
    .mode = CL_LOCK_SKIP,
    .strength = CL_ROW_SHARE,
    .wait_us = 2,
    .savepoint = 3,
    .points = points,
    .n_points = 1};
static const struct cl_unlock unlock_msg = {
    .session = {"0123456789abcdef", 16}, .age = 2, .savepoint = 3};
static const struct cl_waits_get waits_get_msg = {{"0123456789abcdef", 16}, 0};
static const struct cl_waits waits_msg = {{"0123456789abcdef", 16}, 3, 0};

static struct cl_txn_info txn_infos[] = {{.txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 8,
    .placement = 1,
    .slot = 2,
    .epoch = 3,
    .state = CL_TXN_PREPARED,
    .stamp = 9,
    .age = 10,
    .groups = 11,
    .keys = 12,
    .bytes = 13,
    .waiting = 14,
    .outcome = {"o", 1}}};
static const struct cl_txns_get txns_get_msg = {
    .all = 1, .placement = 2, .slot = 3};
static const struct cl_txns txns_msg = {.more = 1,
    .next_placement = 2,
    .next_slot = 3,
    .txns = txn_infos,
    .n_txns = 1};
static struct cl_relay_worker relay_workers[] = {{1, 2}};
static struct cl_relay_answer relay_answers[] = {{3, 1, {"a", 1}}};
static struct cl_relay_letter relay_letters[] = {{4, 5, {"l", 1}}};
static struct cl_notification notifications[] = {{3, 4, 1, {"c", 1}, {"p", 1}}};
static struct cl_session_info session_infos[] = {
    {1, 2, 3, 4, 5, 6, 7, 8, {"a", 1}, {"c", 1}, {"t", 1}, {"e", 1}, {"q", 1}}};
static const struct cl_relay_poll relay_poll_msg = {
    1, 2, 3, 1, 0, 4, 5, 6, 7, 8, 9, relay_workers, 1, relay_answers, 1};
static const struct cl_relay_mail relay_mail_msg = {
    1, 2, 3, 4, 5, 6, 7, 8, relay_workers, 1, relay_letters, 1};
static const struct cl_relay_send relay_send_msg = {1, 2, 3, {"b", 1}};
static const struct cl_relay_sent relay_sent_msg = {1, 2, relay_answers, 1};
static const struct cl_notify notify_msg = {1, 2, 1, notifications, 1};
static const struct cl_sessions_get sessions_get_msg = {1, 2, 3};
static const struct cl_sessions sessions_msg = {9, session_infos, 1};
static const struct cl_sessions_tls_get sessions_tls_get_msg = {1};
static struct cl_session_tls session_tls = {
    1, 2, {"v", 1}, {"c", 1}, {"d", 1}, {"s", 1}, {"i", 1}};
static const struct cl_sessions_tls sessions_tls_msg = {
    .next = 9, .items = &session_tls, .n_items = 1};
static const struct cl_copies_get copies_get_msg = {1};
static struct cl_copy_progress copy_progress = {1, 2, 3, 4, 1, 5, 6, 7, 8};
static const struct cl_copies copies_msg = {&copy_progress, 1};
static const struct cl_statements_get statements_get_msg = {1, 2};
static struct cl_statement_stats statement_stats[] = {
    {1, 2, 3, 4, 5, 6, 7, 8, 9, {"q", 1}}};
static const struct cl_statements statements_msg = {
    1, 2, 3, 4, statement_stats, 1};
static const struct cl_statements_reset statements_reset_msg = {1, 2, 3, 4};
static const struct cl_signal signal_msg = {1, 2, 3};
static struct cl_key_lock key_locks[] = {{{"k", 1}, 1, 2, 3, 4}};
static struct cl_object_lock object_locks[] = {{1, 8, 2, 3}, {2, 7, 4, 5}};
static const struct cl_objects_lock objects_lock_msg = {.session = {"s", 1},
    .age = 1,
    .sequence = 3,
    .base = 2,
    .held = object_locks,
    .n_held = 1,
    .wanted = object_locks + 1,
    .n_wanted = 1,
    .wait_us = 6};
static const struct cl_objects_locked objects_locked_msg = {1, 2, 3, 0, 0, 0};
static struct cl_barrier barrier = {{"s", 1}, 2, 3, 4};
static const struct cl_table_lock table_lock_msg = {
    {"s", 1}, 1, 2, 3, 4, 1, 6, 0};
static const struct cl_lock_all lock_all_msg = {
    {"s", 1}, 1, 2, {"\3", 1}, points, 1};
static const struct cl_change_row change_row_msg = {
    1, 2, 3, {"s", 1}, 4, 5, 6, 7, {"k", 1}, {"p", 1}, 0};
static const struct cl_draw draw_msg = {1, 2, 3, {"k", 1}, 4, 5, 6, 7, 8, 1};
static struct cl_row probed = {{"kk", 2}, {"k", 1}};
static const struct cl_conflicts_get conflicts_msg = {
    1, 2, 3, {"s", 1}, 4, 5, CL_CONFLICTS_CLAIM, 6, &probed, 1};
static struct cl_cond present = {CL_COND_PRESENT, {"kk", 2}, 4};
static const struct cl_key_lease key_lease_msg = {1, 2, 3, &present, 1};
static const struct cl_watch watch_msg = {1, 2, 3, writes + 1, 1};
static const struct cl_read_as read_as_msg = {{"s", 1}, 22, {"r", 1}};
static struct cl_lock_info lock_infos[] = {{1, 2, 3, 4, 5, 1, 7, {"abcd", 4}}};
static const struct cl_lock_list_get lock_list_get_msg = {.skip = 2};
static const struct cl_lock_list lock_list_msg = {1, lock_infos, 1};
static const struct cl_locks_get locks_get_msg = {.table = 16384, .slot = 3};
static const struct cl_locks locks_msg = {
    .more = 1, .next_slot = 3, .locks = key_locks, .n_locks = 1};

static const struct sample {
	enum cl_msg_kind kind;
	const void *msg;
	const char *hex;

} samples[] = {
    {CL_MSG_HELLO, &hello,
	"1030313233343536373839616263646566 02 02000000 "
	"03000000 01 04 05000000 016e 016c"},
    {CL_MSG_WELCOME, &welcome,
	"1030313233343536373839616263646566 02000000 03000000 "
	"01 05000000 016e 0170 016c"},
    {CL_MSG_PROVE, &prove, "0170"},
    {CL_MSG_READY, &ready, "0201000000000000"},
    {CL_MSG_FAIL, &fail, "053537503033 016d 0164 0168 01"},
    {CL_MSG_PING, &ping, "0100000000000000"},
    {CL_MSG_PONG, &pong, "0200000000000000"},
    {CL_MSG_PONG, &(const struct cl_pong){1, 2},
	"0100000000000000 0200000000000000"},
    {CL_MSG_JOIN, &join,
	"1030313233343536373839616263646566 0161 03683a31 017a "
	"01000000 02000000 01"},
    {CL_MSG_JOINED, &joined, "1030313233343536373839616263646566 02000000"},
    {CL_MSG_CATALOG_GET, &catalog_get,
	"0100000000000000 0200000000000000 08 03000000 "
	"40420f0000000000"},
    {CL_MSG_CATALOG, &catalog_page,
	"0900000000000000 01 00 02 "
	"08 00400000 0500000000000000 0600000000000000 00 016f "
	"08 01400000 0700000000000000 0800000000000000 01 00"},
    {CL_MSG_PROPOSE, &propose,
	"01000000 0200 03000000 "
	"1030313233343536373839616263646566 0400000000000000 "
	"01000000 0500000000000000 0600000000000000 02 "
	"01 016b 0000000000000000 "
	"03 026b6b 0807060504030201 02 "
	"01 016b 03767676 "
	"02 026b6b 00"},
    {CL_MSG_PROPOSED, &proposed,
	"02 00 07000000 0100000000000000 0200000000000000 03000000 02 "
	"016b 0176 "
	"026b6b 00"},
    {CL_MSG_READ, &read_msg,
	"02 01 "
	"01000000 0200 03000000 016b"},
    {CL_MSG_READ,
	&(const struct cl_read){.snapshot = 2, .strict = 1, .ceiling = 3},
	"00 00 0200000000000000 0100000000000000 0000000000000000 "
	"0300000000000000"},
    {CL_MSG_ROWS, &rows_msg,
	"02 02 "
	"01000000 0200 03000000 04000000 "
	"01000000 0500 06000000 00000000 02 "
	"016b 0176 "
	"026b6b 00"},
    {CL_MSG_ROWS,
	&(const struct cl_rows){
	    .grants = (struct cl_lock_grant[]){{4}}, .n_grants = 1, .heirs = 5},
	"00 00 00 0000000000000000 0000000000000000 01 0400000000000000 "
	"0500000000000000"},
    {CL_MSG_SCAN, &scan,
	"01 01000000 02 "
	"0201 03000000 "
	"0400 08070605 00400000 0161 0162 09 0166 02 "
	"01000000 "
	"07000000 0a00000000000000 00000100 016b"},
    {CL_MSG_PAGE, &page,
	"00 01 "
	"01000000 0200 03000000 04000000 "
	"01 0172 0200000000000000 0300000000000000 02 "
	"016b 0176 "
	"026b6b 00"},
    {CL_MSG_SCAN_MORE, &scan_more, "0172 0173"},
    {CL_MSG_SCAN_INDEX, &scan_index, "01400000 0172 0173"},
    {CL_MSG_SCAN_AMONG, &scan_among, "01400000 0172 0173 02 0161 0162 0163 00"},
    {CL_MSG_SCAN_PLAN, &scan_plan,
	"01400000 0172 0173 01 0161 0162 01 02400000 0164 00 0170"},
    {CL_MSG_SCAN_PLAN,
	&(const struct cl_scan_plan){.program = {"p", 1},
	    .exchange = 1,
	    .stream = 2,
	    .attempt = 3,
	    .buckets = 4,
	    .keys = 5},
	"00000000 00 00 00 00 0170 0100000000000000 0200000000000000 "
	"0300000000000000 0400000000000000 0500000000000000"},
    {CL_MSG_SCAN_TERMS, &scan_terms,
	"01400000 0172 0173 01 0161 0162 0171 0170"},
    {CL_MSG_READ_WITHIN, &read_within,
	"04000000 0500 06000000 0700000000000000 0c000000 "
	"0800000000000000 1600 0172"},
    {CL_MSG_COUNTS_GET, &counts_get, "00400000"},
    {CL_MSG_COUNTS_GET, &counts_after, "000000000040000000000000"},
    {CL_MSG_COUNTS_GET, &counts_planned,
	"00000000 0000000000000000 0100000000000000"},
    {CL_MSG_COUNTS, &counts_uncached, "00 6400000000000000"},
    {CL_MSG_COUNTS, &counts,
	"01 "
	"00400000 0500000000000000 0600000000000000"},
    {CL_MSG_STATUS_GET, &status_get, "00"},
    {CL_MSG_STATUS, &status, "027b7d"},
    {CL_MSG_VOTE, &vote,
	"01000000 0200 03000000 0400000000000000 05000000 06000000 "
	"0700000000000000 0800000000000000 09000000 0a000000 "
	"01 01000000 0200000000000000 03000000 04000000"},
    {CL_MSG_VOTED, &voted, "01 0200000000000000 03000000 04000000 05000000"},
    {CL_MSG_VOTED, &(const struct cl_voted){.read_bound = 6},
	"00 0000000000000000 00000000 00000000 00000000 0600000000000000"},
    {CL_MSG_APPEND, &append,
	"01 "
	"01000000 0200 03000000 0400000000000000 05000000 06000000 "
	"0700000000000000 0800000000000000 09000000 0a000000 "
	"0b00000000000000 0c00000000000000 "
	"0d00000000000000 0e00000000000000 01 02000000 "
	"02 026565 00"},
    {CL_MSG_APPENDED, &appended,
	"01 "
	"02 0100000000000000 02000000 03000000 "
	"0400000000000000 0500000000000000 0600000000000000 "
	"0700000000000000 08000000 09000000"},
    {CL_MSG_BEAT, &(const struct cl_beat){.delay_us = 7},
	"00000000 0000000000000000 0000000000000000 00000000 "
	"0000000000000000 00 "
	"0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 0700000000000000"},
    {CL_MSG_BEAT, &beat,
	"01000000 0200000000000000 0900000000000000 "
	"08000000 0300000000000000 01 01000000 0200 03000000 "
	"0500000000000000 0400000000000000"},
    {CL_MSG_BEAT, &(const struct cl_beat){.read_bound = 6},
	"00000000 0000000000000000 0000000000000000 00000000 "
	"0000000000000000 00 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 0600000000000000"},
    {CL_MSG_BEATEN, &(const struct cl_beaten){.delay_us = 7},
	"0000000000000000 00000000 00 0000000000000000 00 00 "
	"0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 0700000000000000"},
    {CL_MSG_BEATEN, &(const struct cl_beaten){.read_bound = 6},
	"0000000000000000 00000000 00 0000000000000000 00 00 "
	"0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0600000000000000"},
    {CL_MSG_BEATEN, &beaten,
	"0100000000000000 02000000 01 0300000000000000 01 "
	"01000000 0200 03000000 0400000000000000 05000000 06000000 "
	"01 01000000 0200 03000000 0500000000000000 0400000000000000"},
    {CL_MSG_BEATEN,
	&(const struct cl_beaten){
	    .system_us = 1, .calendar_us = 2, .reached_us = 3},
	"0000000000000000 00000000 00 0000000000000000 00 00 "
	"0000000000000000 0000000000000000 0000000000000000 0000000000000000 "
	"0100000000000000 0200000000000000 0300000000000000"},
    {CL_MSG_RESYNC_GET, &resync_get,
	"01000000 0200 03000000 02 0400000000000000 0161 00000100 "
	"0500000000000000 0600000000000000 07000000"},
    {CL_MSG_RESYNC_GET,
	&(const struct cl_resync_get){.what = CL_RESYNC_PROBE,
	    .runs = (struct cl_row_run[]){{{"u", 1}, 2, {"digest..", 8}}},
	    .n_runs = 1},
	"00000000 0000 00000000 03 0000000000000000 00 00000000 "
	"0000000000000000 0000000000000000 00000000 "
	"01 0175 0200000000000000 086469676573742e2e"},
    {CL_MSG_RESYNC_PAGE, &resync_page,
	"00 01000000 "
	"0200000000000000 0300000000000000 04000000 05000000 "
	"0600000000000000 0700000000000000 0800000000000000 "
	"01 0175 02 "
	"016b 0176 "
	"026b6b 00"},
    {CL_MSG_RESYNC_PAGE,
	&(const struct cl_resync_page){.has_history = 1, .drop_horizon = 2},
	"00 00000000 0000000000000000 0000000000000000 00000000 00000000 "
	"0000000000000000 0000000000000000 0000000000000000 00 00 00 "
	"0100000000000000 0200000000000000"},
    {CL_MSG_RESYNC_PAGE,
	&(const struct cl_resync_page){
	    .matches = (struct cl_run_match[]){{5}}, .n_matches = 1},
	"00 00000000 0000000000000000 0000000000000000 00000000 00000000 "
	"0000000000000000 0000000000000000 0000000000000000 00 00 00 "
	"0000000000000000 0000000000000000 01 0500000000000000"},
    {CL_MSG_DIGEST_GET, &digest_get,
	"01000000 0200 03000000 0400000000000000 01"},
    {CL_MSG_DIGEST_GET, &(const struct cl_digest_get){.after = 5},
	"00000000 0000 00000000 0000000000000000 00 0500000000000000"},
    {CL_MSG_VALUES_GET,
	&(const struct cl_values_get){1, {"a", 1}, {"b", 1},
	    .groups = (struct cl_log_index[]){{2, 3}}, .n_groups = 1},
	"01000000 0161 0162 01 0200 0300000000000000"},
    {CL_MSG_VALUES,
	&(const struct cl_values){{"n", 1}, {"d", 1},
	    .groups = (struct cl_log_index[]){{2, 3}}, .n_groups = 1},
	"016e 0164 01 0200 0300000000000000"},
    {CL_MSG_PRECOMPUTE,
	&(const struct cl_precompute){1, 2, 3, 4, 5, 6, 7, 8, 9,
	    .parts = (struct cl_part_ref[]){{10}}, .n_parts = 1,
	    .writes = (struct cl_write[]){{1, {"k", 1}, {"v", 1}}},
	    .n_writes = 1},
	"01000000 0200 03000000 0400000000000000 05000000 0600 07000000 "
	"0800000000000000 09000000 01 0a000000 01 01 016b 0176"},
    {CL_MSG_LOG_END_GET, &(const struct cl_log_end_get){1, 2, 3},
	"01000000 0200 03000000"},
    {CL_MSG_LOG_END, &(const struct cl_log_end){1, 2, 3, 4},
	"0100000000000000 0200000000000000 03000000 04000000"},
    {CL_MSG_LAP_CHECK, &(const struct cl_lap_check){7, 2}, "07000000 02"},
    {CL_MSG_LAP_CHECKED, &(const struct cl_lap_checked){4, 9},
	"04 0900000000000000"},
    {CL_MSG_DIGESTS, &digests,
	"00 0100000000000000 01 01 "
	"00400000 0500000000000000 0807060504030201"},
    {CL_MSG_HISTORY_GET,
	&(const struct cl_history_get){1, 2, 3, 4, 5, 6, {"f", 1}, 0},
	"01000000 0200 03000000 0400000000000000 0500000000000000 06000000 "
	"0166"},
    {CL_MSG_HISTORY_GET, &(const struct cl_history_get){.since = 7},
	"00000000 0000 00000000 0000000000000000 0000000000000000 00000000 "
	"00 0700000000000000"},
    {CL_MSG_HISTORY_PAGE,
	&(const struct cl_history_page){1, 2, 3, {"n", 1},
	    (struct cl_horizon[]){{4, 5}}, 1,
	    (struct cl_old_version[]){{6, {"k", 1}, {"r", 1}}}, 1},
	"01 02000000 0300000000000000 016e 01 04000000 0500000000000000 "
	"01 0600000000000000 016b 0172"},
    {CL_MSG_LOWEST_HOLD_GET, &(const struct cl_lowest_hold_get){0}, "00"},
    {CL_MSG_LOWEST_HOLD, &(const struct cl_lowest_hold){1, 2},
	"0100000000000000 0200000000000000"},
    {CL_MSG_EXPIRY_GET, &(const struct cl_expiry_get){1}, "0100000000000000"},
    {CL_MSG_EXPIRY, &(const struct cl_expiry){2}, "0200000000000000"},
    {CL_MSG_FOLLOWER_SCAN,
	&(const struct cl_follower_scan){
	    {"r", 1}, {"s", 1}, 1, (struct cl_log_index[]){{2, 3}}, 1},
	"0172 0173 01 01 0200 0300000000000000"},
    {CL_MSG_CHANGED_GET,
	&(const struct cl_changed_get){.placement = 1,
	    .slots = (struct cl_slot_ref[]){{2, 3}},
	    .n_slots = 1,
	    .since = 4,
	    .until = 5},
	"01000000 01 0200 03000000 0400000000000000 0500000000000000"},
    {CL_MSG_CHANGED,
	&(const struct cl_changed){.complete = 1,
	    .tables = (struct cl_changed_table[]){{2}},
	    .n_tables = 1},
	"00 00 01 01 02000000"},
    {CL_MSG_PAST_DROPS_GET, &(const struct cl_past_drops_get){1},
	"0100000000000000"},
    {CL_MSG_PAST_DROPS,
	&(const struct cl_past_drops){
	    1, 2, 3, (struct cl_past_drop[]){{4, 5, 6}}, 1},
	"0100000000000000 0200000000000000 0300000000000000 "
	"01 04000000 05000000 0600000000000000"},
    {CL_MSG_RESYNC_ASK, &resync_ask, "01000000 0200 03000000"},
    {CL_MSG_REPAIR, &repair, "01 01000000 0200 03000000 04000000"},
    {CL_MSG_REPAIR,
	&(const struct cl_repair){
	    NULL, 0, (struct cl_recount[]){{5, 1, 0}}, 1},
	"00 01 05000000 01 00"},
    {CL_MSG_TASK_PAGE,
	&(const struct cl_task_page){
	    1, 2, 3, 1, {"a", 1}, {"i", 1}, {"p", 1}, {"s", 1}},
	"0100000000000000 0200000000000000 03 01 0161 0169 0170 0173"},
    {CL_MSG_TASK_PAGED,
	&(const struct cl_task_paged){
	    2, elsewhere, 1, 1, {"p", 1}, 3, 4, 5, {"o", 1}},
	"02 01 01000000 0200 03000000 04000000 01 0170 0300000000000000 "
	"0400000000000000 0500000000000000 016f"},
    {CL_MSG_EXCHANGE_HOLD, &(const struct cl_exchange_hold){1, 3, 2},
	"0100000000000000 03 02000000"},
    {CL_MSG_EXCHANGE_PUT,
	&(const struct cl_exchange_put){1,
	    (struct cl_exchange_target[]){{2, 3, 4, 5}}, 1, {"p", 1},
	    (struct cl_row[]){{{"", 0}, {"v", 1}}}, 1},
	"0100000000000000 01 02000000 03000000 0400 0500 0170 01 00 0176"},
    {CL_MSG_EXCHANGE_RUN,
	&(const struct cl_exchange_run){1,
	    (struct cl_exchange_target[]){{2, 3, 4, 5}}, 1, {"s", 1},
	    (struct cl_exchange_source[]){{1, 6, 7}}, 1, 8, 9,
	    (struct cl_exchange_attempt[]){{10}}, 1},
	"0100000000000000 01 02000000 03000000 0400 0500 0173 "
	"01 01 06000000 07000000 08000000 09000000 01 0a000000"},
    {CL_MSG_EXCHANGE_RAN, &(const struct cl_exchange_ran){1, 2, 3},
	"0100000000000000 0200000000000000 03000000"},
    {CL_MSG_EXCHANGE_GET,
	&(const struct cl_exchange_get){
	    1, 2, 3, 4, (struct cl_exchange_attempt[]){{5}}, 1, 6, 7},
	"0100000000000000 02000000 03000000 04000000 01 05000000 "
	"0600000000000000 07000000"},
    {CL_MSG_EXCHANGE_ROWS, &(const struct cl_exchange_rows){1, 2, {"r", 1}},
	"01 0200000000000000 0172"},
    {CL_MSG_TASKS_GET, &(const struct cl_tasks_get){7}, "0700000000000000"},
    {CL_MSG_TASKS,
	&(const struct cl_tasks){
	    (struct cl_task_info[]){{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13,
		14, {"g", 1}, {"p", 1}, {"d", 1}}},
	    1},
	"01 0100000000000000 02 03000000 04000000 05000000 06000000 07000000 "
	"0800000000000000 0900000000000000 0a00000000000000 0b00000000000000 "
	"0c00000000000000 0d000000 0e000000 0167 0170 0164"},
    {CL_MSG_ENDED_TASKS_GET, &(const struct cl_ended_tasks_get){0}, "00"},
    {CL_MSG_ENDED_TASKS,
	&(const struct cl_ended_tasks){
	    (struct cl_ended_task[]){{1, 2, 3, 4, 5, 6, 7, 8, 9, {"g", 1},
		{"d", 1}, {"s", 1}, {"m", 1}}},
	    1},
	"01 0100000000000000 02 03000000 04000000 05000000 0600000000000000 "
	"0700000000000000 0800000000000000 0900000000000000 0167 0164 0173 "
	"016d"},
    {CL_MSG_FAILURES_GET, &(const struct cl_failures_get){0}, "00"},
    {CL_MSG_FAILURES,
	&(const struct cl_failures){
	    (struct cl_failure[]){
		{1, 2, 3, 4, 5, {"s", 1}, {"t", 1}, {"m", 1}}},
	    1},
	"01 01000000 02000000 0300000000000000 0400000000000000 "
	"0500000000000000 0173 0174 016d"},
    {CL_MSG_MINUTES_ADD, &(const struct cl_minutes_add){.gateway = 1},
	"0100000000000000 00"},
    {CL_MSG_MINUTES_GET, &(const struct cl_minutes_get){1}, "01000000"},
    {CL_MSG_MINUTES,
	&(const struct cl_minutes){
	    (struct cl_minute[]){{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}}, 1},
	"01 01000000 02000000 03000000 0400000000000000 0500000000000000 "
	"0600000000000000 07000000 0800000000000000 0900000000000000 "
	"0a00000000000000"},
    {CL_MSG_RECOUNTED,
	&(const struct cl_recounted){
	    (struct cl_wrong_rows[]){{1, 2, {"a", 1}, {"b", 1}}}, 1, NULL, 0, 0},
	"01 01000000 0200 0161 0162"},
    {CL_MSG_RECOUNTED,
	&(const struct cl_recounted){
	    NULL, 0, (struct cl_wrong_rows[]){{1, 0, {"a", 1}, {"", 0}}}, 1, 0},
	"00 01 01000000 0000 0161 00"},
    {CL_MSG_RECOUNTED, &(const struct cl_recounted){.misplaced = 2},
	"00 00 0200000000000000"},
    {CL_MSG_BACKFILL_GET, &(const struct cl_backfill_get){7}, "07000000"},
    {CL_MSG_BACKFILL, &(const struct cl_backfill){1, 2},
	"0100000000000000 0200000000000000"},
    {CL_MSG_REPAIRED, &repaired,
	"03000000 0400000000000000 0500000000000000 "
	"01 01000000 0200 03000000 04000000"},
    {CL_MSG_REJOIN, &rejoin, "0163 02000000 0161 016a"},
    {CL_MSG_REDUNDANCY_CHECK, &redundancy_check,
	"01000000 0200 03000000 04000000"},
    {CL_MSG_INDEX_CHECK, &index_check, "07000000"},
    {CL_MSG_INDEX_CHECKED, &index_checked, "01 02000000"},
    {CL_MSG_PAGES_CHECK, &pages_check, "0170 01"},
    {CL_MSG_PAGES_CHECKED, &pages_checked, "0170 0164 016f"},
    {CL_MSG_FORWARD, &forward, "03613a31"},
    {CL_MSG_PROBE, &(const struct cl_probe){{"ab", 2}}, "02 6162"},
    {CL_MSG_CALLBACK, &(const struct cl_callback){3}, "03000000"},
    {CL_MSG_REPLICA_SIZE_GET, &(const struct cl_replica_size_get){1, 2, 3},
	"01000000 0200 03000000"},
    {CL_MSG_REPLICA_SIZE, &(const struct cl_replica_size){1, 2},
	"0100000000000000 0200000000000000"},
    {CL_MSG_PROBLEMS_GET, &problems_get, "00"},
    {CL_MSG_PROBLEMS, &problems, "01 01000000 0401000000000000 03000000"},
    {CL_MSG_MEMBER_GET, &member_get, "00"},
    {CL_MSG_MEMBER_INFO, &member_info,
	"01 02000000 03000000 04000000 05000000 "
	"0600000000000000 0700000000000000 01 "
	"02000000 0300000000000000 04000000 05000000 "
	"0600000000000000 0700000000000000"},
    {CL_MSG_GROUPS_GET, &groups_get, "01000000 0200"},
    {CL_MSG_GROUPS, &groups_msg,
	"01 02000000 0300 01 "
	"01000000 0200 03000000 0400000000000000 0500000000000000 "
	"0600000000000000 0700000000000000 0800000000000000 "
	"0900000000000000 0a000000 01 040b000000 0c000000 0d000000"},
    {CL_MSG_LEAD, &lead_msg,
	"01000000 0200 03000000 0400000000000000 05000000"},
    {CL_MSG_CANVASS, &canvass_msg, "04766f7465"},
    {CL_MSG_RETIRE, &retire_msg, "01400000 01 0201 03000000"},
    {CL_MSG_BATCH, &batch_msg, "01 0100000000000000 4800 0172"},
    {CL_MSG_MOVE, &move_msg,
	"01400000 0200000000000000 02 "
	"0201 03000000 "
	"0400 08070605"},
    {CL_MSG_SPLIT, &split_msg, "01000000 0201 01"},
    {CL_MSG_SHARD_STATS_GET, &(const struct cl_shard_stats_get){1, 2},
	"01 0200000000000000"},
    {CL_MSG_SHARD_STATS,
	&(const struct cl_shard_stats){
	    1, 2, (struct cl_shard_stat[]){{3, 1, 4, 5, 6, 7, {"k", 1}}}, 1, 8},
	"01 02000000 01 0300000000000000 01 0400000000000000 "
	"0500000000000000 06000000 07000000 016b 0800000000000000"},
    {CL_MSG_SHARD_CUTS_GET,
	&(const struct cl_shard_cuts_get){
	    1, {"a", 1}, {"b", 1}, 2, (struct cl_shard_offset[]){{3}}, 1},
	"01000000 0161 0162 0200000000000000 01 0300000000000000"},
    {CL_MSG_SHARD_CUTS,
	&(const struct cl_shard_cuts){(struct cl_link_key[]){{{"k", 1}}}, 1},
	"01 016b"},
    {CL_MSG_SPLIT_WANTED, &split_wanted_msg, "01000000 10000000"},
    {CL_MSG_ADOPT, &adopt_msg,
	"01000000 02000000 03 0400000000000000 01 0201 03000000"},
    {CL_MSG_LEAVE, &leave_msg,
	"00400000 0200000000000000 02 "
	"0201 03000000 "
	"0400 08070605"},
    {CL_MSG_INDEX_BUILD, &index_build,
	"01400000 0200000000000000 02 "
	"0201 03000000 "
	"0400 08070605"},
    {CL_MSG_ENTRY_FENCE, &entry_fence,
	"01000000 01400000 0200000000000000 01 0201 03000000"},
    {CL_MSG_PROGRESS, &progress_msg,
	"02 "
	"0100 02 00000000 "
	"0200 00 03000000 "
	"03776879"},
    {CL_MSG_COMMIT, &commit_msg,
	"1030313233343536373839616263646566 0400000000000000 01000000 "
	"0500000000000000 0600000000000000 0700000000000000 "
	"01 01000000 0200 03000000 02000000 02000000 02 "
	"01 016b 0000000000000000 "
	"03 026b6b 0807060504030201 02 "
	"01 016b 03767676 "
	"02 026b6b 00"},
    {CL_MSG_PREPARE, &prepare_msg,
	"01000000 0200 03000000 "
	"04000000 0500 06000000 0700000000000000 08000000 "
	"09000000 0a00000000000000 0b00000000000000 0c000000 0d000000 "
	"0e00000000000000 02 "
	"01 016b 0000000000000000 "
	"03 026b6b 0807060504030201 02 "
	"01 016b 03767676 "
	"02 026b6b 00"},
    {CL_MSG_RESOLVE, &resolve_msg,
	"01000000 0200 03000000 "
	"04000000 0500 06000000 0700000000000000 08000000 "
	"01 0e00000000000000"},
    {CL_MSG_RESOLVED, &resolved_msg, "02 03000000"},
    {CL_MSG_RESOLVE_ALL, &resolve_all_msg,
	"01 01000000 0200 03000000 04000000 0500 06000000 0700000000000000 "
	"08000000 0900000000000000 0a00000000000000 01"},
    {CL_MSG_RESOLVED_ALL, &resolved_all_msg, "02 0100"},
    {CL_MSG_OUTCOME_GET, &outcome_get_msg,
	"04000000 0500 06000000 0700000000000000 08000000 "
	"0b00000000000000 0c000000 0d000000 0e00000000000000"},
    {CL_MSG_OUTCOME, &told_msg, "00 03000000 02"},
    {CL_MSG_LOCK, &lock_msg,
	"10 30313233343536373839616263646566 0100000000000000 01 01 "
	"0200000000000000 03000000 01 01000000 0200 03000000 016b"},
    {CL_MSG_LOCK_ALL, &lock_all_msg,
	"0173 0100000000000000 02000000 0103 01 01000000 0200 03000000 016b"},
    {CL_MSG_CHANGE_ROW, &change_row_msg,
	"01000000 0200 03000000 0173 0400000000000000 05000000 "
	"0600000000000000 07000000 016b 0170"},
    {CL_MSG_DRAW, &draw_msg,
	"01000000 0200 03000000 016b 0400000000000000 0500000000000000 "
	"0600000000000000 0700000000000000 0800000000000000 01"},
    {CL_MSG_CONFLICTS_GET, &conflicts_msg,
	"01000000 0200 03000000 0173 0400000000000000 05000000 02 06000000 "
	"01 026b6b 016b"},
    {CL_MSG_WATCH, &watch_msg, "01000000 0200 03000000 01 02 026b6b 00"},
    {CL_MSG_KEY_LEASE, &key_lease_msg,
	"01000000 0200 03000000 01 02 026b6b 0400000000000000"},
    {CL_MSG_UNLOCK, &unlock_msg,
	"10 30313233343536373839616263646566 0200000000000000 03000000"},
    {CL_MSG_ROW_LOCKS_GET,
	&(const struct cl_row_locks_get){1, 2, 3, 4, 5, 6, 1, 7, 8, 9, 10},
	"01000000 0200 03000000 0400000000000000 05000000 06000000 01 07000000 "
	"0800 0900000000000000 0a000000"},
    {CL_MSG_ROW_LOCKS,
	&(const struct cl_row_locks){1, 2, 3,
	    (struct cl_lock_copy[]){{{"s", 1}, 4, 1, 2, 5, 6, {"k", 1}}}, 1},
	"01 0200000000000000 0300000000000000 01 0173 0400000000000000 01 02 "
	"05000000 0600000000000000 016b"},
    {CL_MSG_ROW_LOCKS_OFFER,
	&(const struct cl_row_locks_offer){1, 2, 3, 4, 5, 6},
	"01000000 0200 03000000 0400000000000000 05000000 06000000"},
    {CL_MSG_WAITS_GET, &waits_get_msg, "10 30313233343536373839616263646566"},
    {CL_MSG_WAITS_GET, &(const struct cl_waits_get){.transaction = 3},
	"00 0300000000000000"},
    {CL_MSG_WAITS, &waits_msg,
	"10 30313233343536373839616263646566 0300000000000000"},
    {CL_MSG_WAITS, &(const struct cl_waits){.age = 3, .of_transaction = 1},
	"00 0300000000000000 0100000000000000"},
    {CL_MSG_TXN_OPEN, &txn_open_msg, "01000000 0200 03000000 0e00000000000000"},
    {CL_MSG_TXN_OPENED, &txn_opened_msg,
	"00 03000000 0700000000000000 0b00000000000000 0c000000 0d000000 "
	"0e00000000000000"},
    {CL_MSG_TXN_COMMIT, &txn_commit_msg,
	"1030313233343536373839616263646566 0400000000000000 01000000 "
	"0500000000000000 0600000000000000 "
	"04000000 0500 06000000 0700000000000000 0c000000 "
	"0b00000000000000 0c000000 0d000000 0e00000000000000 "
	"02 01000000 0200 03000000 01000000 "
	"01000000 0400 05000000 07000000"},
    {CL_MSG_TXN_ABORT, &txn_abort_msg,
	"04000000 0500 06000000 0700000000000000 0c000000 "
	"0e00000000000000 "
	"02 01000000 0200 03000000 01000000 "
	"01000000 0400 05000000 07000000"},
    {CL_MSG_TXNS_GET, &txns_get_msg, "01 02000000 0300"},
    {CL_MSG_TXNS, &txns_msg,
	"01 02000000 0300 01 04000000 0500 06000000 "
	"0700000000000000 08000000 01000000 0200 03000000 03 "
	"0900000000000000 0a00000000000000 0b000000 "
	"0c00000000000000 0d00000000000000 0e000000 016f"},
    {CL_MSG_LOCKS_GET, &locks_get_msg, "00400000 0300"},
    {CL_MSG_LOCKS, &locks_msg,
	"01 0300 01 016b 01000000 02000000 03000000 "
	"0400000000000000"},
    {CL_MSG_RELAY_POLL, &relay_poll_msg,
	"0100000000000000 0200 0300000000000000 01 00 "
	"0400000000000000 0500000000000000 0600000000000000 "
	"0700000000000000 0800000000000000 0900000000000000 01 "
	"0100000000000000 0200 01 0300000000000000 01 0161"},
    {CL_MSG_RELAY_MAIL, &relay_mail_msg,
	"01 02000000 0300000000000000 0400 0500000000000000 "
	"0600000000000000 0700000000000000 0800000000000000 01 "
	"0100000000000000 0200 01 0400000000000000 0500 016c"},
    {CL_MSG_RELAY_SEND, &relay_send_msg,
	"0100000000000000 0200000000000000 0300 0162"},
    {CL_MSG_RELAY_SENT, &relay_sent_msg,
	"01 0200000000000000 01 0300000000000000 01 0161"},
    {CL_MSG_NOTIFY, &notify_msg,
	"0100000000000000 0200000000000000 01 01 03000000 04000000 "
	"01 0163 0170"},
    {CL_MSG_SESSIONS_GET, &sessions_get_msg,
	"01000000 02000000 0300000000000000"},
    {CL_MSG_SESSIONS, &sessions_msg,
	"0900000000000000 01 01000000 02000000 03000000 04 "
	"0500000000000000 0600000000000000 0700000000000000 "
	"0800000000000000 0161 0163 0174 0165 0171"},
    {CL_MSG_STATEMENTS_GET, &statements_get_msg, "0100000000000000 02"},
    {CL_MSG_STATEMENTS, &statements_msg,
	"0100000000000000 0200000000000000 0300000000000000 0400000000000000 "
	"01 0100000000000000 02000000 03000000 0400000000000000 "
	"0500000000000000 0600000000000000 0700000000000000 0800000000000000 "
	"0900000000000000 0171"},
    {CL_MSG_STATEMENTS_RESET, &statements_reset_msg,
	"0100000000000000 02000000 03000000 0400000000000000"},
    {CL_MSG_SIGNAL, &signal_msg, "01 02000000 03000000"},
    {CL_MSG_SESSIONS_TLS_GET, &sessions_tls_get_msg, "0100000000000000"},
    {CL_MSG_SESSIONS_TLS, &sessions_tls_msg,
	"0900000000000000 01 01000000 0200 0176 0163 0164 0173 0169"},
    {CL_MSG_COPIES_GET, &copies_get_msg, "01000000"},
    {CL_MSG_COPIES, &copies_msg,
	"01 01000000 02000000 03000000 04000000 01 0500000000000000 "
	"0600000000000000 0700000000000000 0800000000000000"},
    {CL_MSG_OBJECTS_LOCK, &objects_lock_msg,
	"0173 0100000000000000 0300000000000000 0200000000000000 "
	"01 01 08 02000000 0300000000000000 00 "
	"01 02 07 04000000 0500000000000000 0600000000000000"},
    {CL_MSG_OBJECTS_LOCKED, &objects_locked_msg, "01 02000000 03"},
    {CL_MSG_OBJECTS_LOCKED, &(const struct cl_objects_locked){1, 2, 3, 4, 5, 6},
	"01 02000000 03 0400000000000000 0500000000000000 0600000000000000"},
    {CL_MSG_BARRIERS_GET, &(const struct cl_barriers_get){1}, "01000000"},
    {CL_MSG_BARRIERS,
	&(const struct cl_barriers){
	    .reason = 1, .leader = 2, .locks = &barrier, .n_locks = 1},
	"01 02000000 01 01 73 0200000000000000 03000000 04"},
    {CL_MSG_TABLE_LOCK, &table_lock_msg,
	"0173 0100000000000000 02000000 03000000 04 01 0600000000000000"},
    {CL_MSG_TABLE_LOCK,
	&(const struct cl_table_lock){{"s", 1}, 1, 2, 3, 0, 2, 6, 0x383},
	"0173 0100000000000000 02000000 03000000 00 02 0600000000000000 "
	"8303000000000000"},
    {CL_MSG_SEQUENCE_USERS, &(const struct cl_sequence_users){{"s", 1}, 2, 3},
	"0173 02000000 0300000000000000"},
    {CL_MSG_USERS_GET,
	&(const struct cl_users_get){.pid = 1,
	    .step = 2,
	    .gate = 3,
	    .version = 4,
	    .relations = &(struct cl_relation_uses){5, 6},
	    .n_relations = 1,
	    .admitted = {"a", 1},
	    .overtaken = {"o", 1}},
	"01000000 02 0300000000000000 0400000000000000 01 05000000 0600 0161 "
	"016f"},
    {CL_MSG_USERS,
	&(const struct cl_users){
	    .users = &(struct cl_user){1, 2, 3, 1}, .n_users = 1},
	"01 01000000 0200000000000000 03000000 01"},
    {CL_MSG_USES_GET, &(const struct cl_uses_get){1, 2}, "01 02000000"},
    {CL_MSG_LINKS_GET,
	&(const struct cl_links_get){.table = 1,
	    .column = 2,
	    .most = 3,
	    .from = &(struct cl_link_key){{"k", 1}},
	    .n_from = 1},
	"01000000 02000000 03000000 01 016b"},
    {CL_MSG_LINKS,
	&(const struct cl_links){
	    .keys = &(struct cl_link_key){{"k", 1}}, .n_keys = 1},
	"01 016b"},
    {CL_MSG_READ_AS, &read_as_msg, "0173 1600 0172"},
    {CL_MSG_LOCK_LIST_GET, &lock_list_get_msg, "02000000"},
    {CL_MSG_LOCK_LIST, &lock_list_msg,
	"01 01 01000000 02 03 04000000 0500000000000000 01 "
	"0700000000000000 0461626364"},
    {CL_MSG_RECLAIM, &reclaim, "07000000"},
    {CL_MSG_RECLAIMED, &reclaimed,
	"01000000 02000000 0300000000000000 0400000000000000"},
    {CL_MSG_MIRRORED_GET, &mirrored_get, "00"},
    {CL_MSG_MIRRORED, &mirrored, "0300000000000000"},
    {CL_MSG_COMMITTED_GET, &committed_get,
	"02 01000000 0200 03000000 04000000 01000000 0500 06000000 00000000"},
    {CL_MSG_COMMITTED, &committed,
	"02 01 0700000000000000 02 0000000000000000"},
    {CL_MSG_SAMPLE_GET,
	&(const struct cl_sample_get){1, (struct cl_slot_ref[]){{2, 3}}, 1, 4,
	    5, 6, 7, {"r", 1}, NULL, 0},
	"01000000 01 0200 03000000 0400000000000000 05000000 06000000 07000000 "
	"01 72"},
    {CL_MSG_SAMPLE,
	&(const struct cl_sample){1, 2, 3, 4, {"r", 1},
	    (struct cl_sampled_row[]){{5, {"k", 1}, {"v", 1}}}, 1,
	    (struct cl_column_sketch[]){{6, 7, {"r", 1}}}, 1},
	"0100000000000000 0200000000000000 0300000000000000 0400000000000000 "
	"01 72 01 0500000000000000 01 6b 01 76 01 06000000 0700000000000000 01 "
	"72"},
    {CL_MSG_ANALYSES_GET,
	&(const struct cl_analyses_get){(struct cl_table_ref[]){{1}}, 1, 2, 3},
	"01 01000000 0200000000000000 0300000000000000"},
    {CL_MSG_ANALYSES,
	&(const struct cl_analyses){
	    (struct cl_analysis[]){{1, 2, 3, 4, 5, 6, 7, 8, 1}}, 1, 1,
	    {"b", 1}},
	"01 01000000 0200000000000000 0300000000000000 0400000000000000 "
	"0500000000000000 0600000000000000 07000000 08000000 01 01 01 62"},
    {CL_MSG_ANALYSIS_PUT,
	&(const struct cl_analysis_put){
	    (struct cl_analysis[]){{1, 2, 3, 4, 5, 6, 7, 8, 1}}, 1, {"b", 1}},
	"01 01000000 0200000000000000 0300000000000000 0400000000000000 "
	"0500000000000000 0600000000000000 07000000 08000000 01 01 62"},
    {CL_MSG_ANALYZED,
	&(const struct cl_analyzed){(struct cl_table_ref[]){{1}}, 1},
	"01 01000000"},
    {CL_MSG_COUNTERS_PUT,
	&(const struct cl_counters_put){
	    (struct cl_counter_set[]){{1, {"t", 1}, {"a", 1}}}, 1},
	"01 01000000 0174 0161"},
    {CL_MSG_COUNTERS,
	&(const struct cl_counters){
	    (struct cl_counter_set[]){{1, {"t", 1}, {"", 0}}}, 1},
	"01 01000000 0174 00"},
    {CL_MSG_COUNTERS_FLUSH, &(const struct cl_counters_flush){1},
	"0100000000000000"},
    {CL_MSG_INVITE, &invite, "03683a31 0162 07613a312c633a32"},
    {CL_MSG_CONSENT_GET, &(const struct cl_consent_get){{"h:1", 3}, {"c", 1}},
	"03683a31 0163"},
    {CL_MSG_NEWEST_GET, &(const struct cl_newest_get){0}, "00"},
    {CL_MSG_NEWEST_GET, &(const struct cl_newest_get){.scope = 6},
	"00 0600000000000000"},
    {CL_MSG_NEWEST_GET,
	&(const struct cl_newest_get){
	    .ages = (struct cl_age[]){{7}}, .n_ages = 1},
	"00 0000000000000000 01 0700000000000000"},
    {CL_MSG_NEWEST, &(const struct cl_newest){1, 2, 3, 4, 1, 0, 0, 0},
	"0100000000000000 0200000000000000 0300000000000000 "
	"0400000000000000 0100000000000000"},
    {CL_MSG_NEWEST, &(const struct cl_newest){1, 2, 3, 0, 0, 0, 0, 0},
	"0100000000000000 0200000000000000 0300000000000000"},
    {CL_MSG_NEWEST, &(const struct cl_newest){1, 2, 3, 4, 0, 0, 0, 0},
	"0100000000000000 0200000000000000 0300000000000000 "
	"0400000000000000"},
    {CL_MSG_NEWEST,
	&(const struct cl_newest){.stamp = 9,
	    .alone_us = 5,
	    .earlier = (struct cl_past_write[]){{8}},
	    .n_earlier = 1},
	"0900000000000000 0000000000000000 0000000000000000 "
	"0000000000000000 0000000000000000 0500000000000000 "
	"01 0800000000000000"},
    {CL_MSG_HOLD, &(const struct cl_history_hold){1, 2, 3, 1, {"n", 1}},
	"0100000000000000 0200000000000000 0300000000000000 01 016e"},
    {CL_MSG_REMNANTS_GET, &(const struct cl_remnants_get){1}, "01000000"},
    {CL_MSG_REMNANTS,
	&(const struct cl_remnants){
	    .groups = (struct cl_remnant[]){{1, 2, {"abcd", 4}, 3, 4, 5,
		{"efgh", 4}, 6}},
	    .n_groups = 1},
	"01 0100 02000000 0461626364 0300000000000000 0400000000000000 "
	"0500000000000000 0465666768 06000000"},
    {CL_MSG_HEALTH_GET, &(const struct cl_health_get){1, 2, 3},
	"01 02000000 0300"},
    {CL_MSG_HEALTH,
	&(const struct cl_health){.headroom = 1,
	    .contacts = (struct cl_contact[]){{2, 1, 3, 4}},
	    .n_contacts = 1,
	    .replicas =
		(struct cl_replica_state[]){{5, 6, 1, 7, {"abcd", 4}, 8, 9}},
	    .n_replicas = 1,
	    .more = 1,
	    .next_placement = 2,
	    .next_slot = 3},
	"0100000000000000 01 02000000 01 0300000000000000 0400000000000000 "
	"01 05000000 0600 01 0700000000000000 0461626364 0800 "
	"0900000000000000 01 02000000 0300"},
    {CL_MSG_SURVIVOR_GET,
	&(const struct cl_survivor_get){3, {"G", 1}, {"H", 1}, 2, NULL, 0},
	"03014701480200000000000000"},
    {CL_MSG_RECOVERY_GET, &(const struct cl_recovery_get){2}, "02000000"},
    {CL_MSG_RECOVERY_ROUND, &(const struct cl_recovery_round){7, 3, {"s", 1}},
	"0700000000000000030000000173"},
    {CL_MSG_INTRODUCE,
	&(const struct cl_introduce){.proof = {"p", 1},
	    .addr = {"a", 1},
	    .tentative = 1,
	    .lineage = (struct cl_process[]){{2, {"l", 1}, 3}},
	    .n_lineage = 1,
	    .seen_incarnation = 4,
	    .seen_life = {"s", 1},
	    .seen_generation = 5},
	"0170 0161 01 01 02000000 016c 0300000000000000 04000000 0173 "
	"0500000000000000"},
    {CL_MSG_ADDRESSES_GET, &(const struct cl_addresses_get){0}, "00"},
    {CL_MSG_ADDRESSES,
	&(const struct cl_addresses){
	    .members = (struct cl_member_address[]){{1, 2, {"a", 1}}},
	    .n_members = 1},
	"01 01000000 02000000 0161"},
    {CL_MSG_SURVIVOR_PAGE, &(const struct cl_survivor_page){3, 1, {"G", 1}},
	"0300000000000000010147"},
    {CL_MSG_SURVIVOR_FENCE, &(const struct cl_survivor_fence){{"id", 2}},
	"026964"},
    {CL_MSG_OPTIONS_GET, &(const struct cl_options_get){5}, "0500000000000000"},
    {CL_MSG_OPTIONS_STATE,
	&(const struct cl_options_state){
	    .options = (struct cl_option_state[]){{{"n", 1}, {"v", 1},
		{"s", 1}, {"r", 1}, 2, 1}},
	    .n_options = 1},
	"01 016e 0176 0173 0172 02 01"},
    {CL_MSG_SECRETS_GET, &(const struct cl_secrets_get){0}, "00"},
    {CL_MSG_SECRETS,
	&(const struct cl_secrets){.gateway = {"g", 1},
	    .process = 4,
	    .items = (struct cl_secret[]){{{"k", 1}, {"s", 1}, {"n", 1}, 2, 1, 3}},
	    .n_items = 1},
	"0167 0400000000000000 01 016b 0173 016e 0200000000000000 01 03000000"},
    {CL_MSG_STEPS_GET, &(const struct cl_steps_get){0}, "00"},
    {CL_MSG_STEPS, &(const struct cl_steps){{"r", 1}}, "0172"},
    {CL_MSG_HOLDS_GET, &(const struct cl_holds_get){0}, "00"},
    {CL_MSG_HOLDS,
	&(const struct cl_holds){
	    .holds = (struct cl_held[]){{1, 2, 3, {"n", 1}}}, .n_holds = 1},
	"01 0100000000000000 0200000000000000 0300000000000000 016e"},
};
