/* The replication commands that return at once. */
#include "cluster/publication.h"
#include "gateway/kv/snapshot.h"
#include "gateway/replication/output.h"
#include "gateway/replication/sender.h"
#include "gateway/replication/slot.h"
#include "gateway/session/session_io.h"
#include "gateway/session/txn/txn_travel.h"

#define RESULT_COLUMNS 4u

struct result_column {
	const char *name;
	uint32_t type;
	struct str value; /* p is NULL for a NULL */
};

struct err *
gw_current_lsn(struct gw_stmt *s, struct arena *a, uint64_t *lsn)
{
	struct gw_snapshot *snap = gw_snapshot_new(a, s->worker);
	struct err *e = gw_snapshot_take(snap, s, a, 0);

	*lsn = gw_lsn_after(gw_position_at(s->worker, snap->kept.stamp));
	gw_snapshot_unref(snap);
	return e;
}

static struct str
lsn_text(struct arena *a, uint64_t lsn)
{
	return str_c(arena_printf(a, "%X/%X", WIRE_LSN(lsn)));
}

static void
put_result(struct gw_session *s, struct arena *a,
    const struct result_column row[RESULT_COLUMNS], const char *tag)
{
	struct wire_column columns[RESULT_COLUMNS];
	struct buf *b = gw_session_output(s);
	size_t at;

	for (uint32_t i = 0; i < RESULT_COLUMNS; i++)
		columns[i] = (struct wire_column){.name = str_c(row[i].name),
		    .type = row[i].type,
		    .typlen = row[i].type == EX_INT4 ? 4 : -1,
		    .typmod = -1};
	wire_row_description(b, columns, RESULT_COLUMNS);
	at = wire_begin(b, 'D');
	buf_be16(b, RESULT_COLUMNS);
	for (uint32_t i = 0; i < RESULT_COLUMNS; i++) {
		struct str value = row[i].value;

		if (value.p)
			value = ex_charset_encode_lossy(
			    a, gw_session_charset(s), value);
		buf_be32(b, row[i].value.p ? (uint32_t)value.len : UINT32_MAX);
		buf_str(b, value);
	}
	wire_end(b, at);
	wire_command_complete(b, tag);
}

static struct err *
identify_system(struct gw_session *s, struct arena *a)
{
	struct gw_stmt *stmt = gw_session_stmt(s);
	uint64_t id = cl_cluster_tag(stmt->catalog) >> 1, lsn;

	TRY(gw_current_lsn(stmt, a, &lsn));
	put_result(s, a,
	    (struct result_column[]){
		{"systemid", EX_TEXT,
		    str_c(arena_printf(a, "%llu", (unsigned long long)id))},
		{"timeline", EX_INT4, STR("1")},
		{"xlogpos", EX_TEXT, lsn_text(a, lsn)},
		{"dbname", EX_TEXT, gw_session_info(s).database_name}},
	    "IDENTIFY_SYSTEM");
	return NULL;
}

static struct err *
read_slot_option(
    struct arena *a, const struct wire_param_pair *p, struct str *snapshot)
{
	bool two_phase, failover;

	/* Every slot is replicated. */
	if (str_eq(p->name, STR("failover")))
		return gw_option_bool(a, p, &failover);
	if (str_eq(p->name, STR("two_phase"))) {
		TRY(gw_option_bool(a, p, &two_phase));
		return two_phase ? ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				       "two-phase decoding is not supported")
				 : NULL;
	}
	if (!str_eq(p->name, STR("snapshot")))
		return ERR(a, ERRCODE_SYNTAX_ERROR, "unrecognized option: %.*s",
		    STR_FMT(p->name));
	*snapshot = p->value;
	if (str_eq(p->value, STR("export")) || str_eq(p->value, STR("use")) ||
	    str_eq(p->value, STR("nothing")))
		return NULL;
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "unrecognized value for CREATE_REPLICATION_SLOT option "
	    "\"snapshot\": \"%.*s\"",
	    STR_FMT(p->value));
}

static struct err *
create_slot(struct gw_session *s, struct arena *a, const struct wire_command *c)
{
	struct str snapshot = STR("export"), exported = STR_NONE;
	bool exports, uses;
	cl_stamp position;

	for (uint32_t i = 0; i < c->n_options; i++)
		TRY(read_slot_option(a, &c->options[i], &snapshot));
	exports = str_eq(snapshot, STR("export"));
	uses = str_eq(snapshot, STR("use"));
	if (exports && gw_txn_info(s).in_block)
		return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "CREATE_REPLICATION_SLOT ... (SNAPSHOT 'export') must not "
		    "be called inside a transaction");
	if (uses)
		TRY(gw_travel_may_adopt(
		    s, a, "CREATE_REPLICATION_SLOT ... (SNAPSHOT 'use')"));
	TRY(gw_slot_create(s, a, c->slot, c->plugin, c->temporary, &position));
	if (uses)
		gw_travel_adopt(s, position);
	if (exports)
		gw_slot_keep_snapshot(s, position);
	if (exports)
		exported = gw_travel_identifier(s, a, position);
	put_result(s, a,
	    (struct result_column[]){{"slot_name", EX_TEXT, c->slot},
		{"consistent_point", EX_TEXT,
		    lsn_text(a, gw_lsn_after(position))},
		{"snapshot_name", EX_TEXT, exported},
		{"output_plugin", EX_TEXT, c->plugin}},
	    "CREATE_REPLICATION_SLOT");
	return NULL;
}

struct err *
gw_replication_command(
    struct gw_session *s, struct arena *a, const struct wire_command *c)
{
	TRY(gw_snapshots_check(gw_session_worker(s), a, "logical replication"));
	gw_slot_keep_snapshot(s, 0);
	switch (c->kind) {
	case WIRE_IDENTIFY_SYSTEM:
		return identify_system(s, a);
	case WIRE_CREATE_SLOT:
		return create_slot(s, a, c);
	case WIRE_DROP_SLOT:
		TRY(gw_slot_drop(s, a, c->slot, c->wait));
		wire_command_complete(
		    gw_session_output(s), "DROP_REPLICATION_SLOT");
		return NULL;
	case WIRE_START_REPLICATION:
		if (gw_txn_info(s).in_block)
			return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
			    "START_REPLICATION cannot run inside a transaction "
			    "block");
		return gw_send_changes(s, a, c);
	case WIRE_NO_COMMAND:
		break;
	}
	UNREACHABLE();
}
