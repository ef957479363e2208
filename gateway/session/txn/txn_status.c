/* skaidb.txn_id() and skaidb.txn_status(): what became of a transaction whose
 * COMMIT was not answered (gateway/txn/outcome.h).
 *
 * Below CL_FEATURE_TRANSACTIONAL_DDL, DDL commits what a block has written
 * before.  The outcome row has no value then, and gets one with the rest of the
 * block. */
#include "gateway/schema/ddl.h"
#include "gateway/session/session_int.h"
#include "gateway/txn/outcome.h"
#include "gateway/worker/route.h"

struct err *
gw_session_txn_id(void *arg, struct arena *a, uint8_t id[16])
{
	struct gw_session *s = gw_session_of(arg);

	if (!s->overlay || !s->stmt)
		return ERR(a, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
		    "skaidb.txn_id() can only be used in transaction blocks");
	if (s->txn_named == GW_TXN_UNNAMED) {
		TRY(gw_pending_identify(
		    s->pending, s->stmt, a, s->locks, s->txn_id));
		s->txn_named = GW_TXN_NAMED;
	}
	memcpy(id, s->txn_id, sizeof s->txn_id);
	return NULL;
}

static struct err *
put_outcome(struct gw_session *s, struct arena *a, struct val value)
{
	if (s->txn_named == GW_TXN_UNNAMED)
		return NULL;
	return gw_outcome_put(s->w, a, s->overlay, s->txn_id,
	    s->txn_named == GW_TXN_NAMED, value);
}

struct err *
gw_txn_name_whole(struct gw_session *s, struct arena *a)
{
	return put_outcome(s, a, val_bool(true));
}

struct err *
gw_txn_name_part(struct gw_session *s, struct arena *a)
{
	return put_outcome(s, a, val_null(EX_BOOL));
}

struct err *
gw_txn_name_again(struct gw_session *s, struct gw_stmt *stmt, struct arena *a)
{
	if (s->txn_named == GW_TXN_UNNAMED)
		return NULL;
	s->txn_named = GW_TXN_NAMED_PART;
	return gw_outcome_lock(stmt, a, s->locks, s->txn_id);
}

struct err *
gw_session_txn_status(
    void *arg, struct arena *a, const uint8_t id[16], const char **out)
{
	static const char *const names[] = {[GW_OUTCOME_NONE] = "unknown",
	    [GW_OUTCOME_PART] = "unknown",
	    [GW_OUTCOME_COMMITTED] = "committed",
	    [GW_OUTCOME_ABORTED] = "aborted",
	    [GW_OUTCOME_RUNNING] = "in progress"};
	struct gw_session *s = gw_session_of(arg);
	uint64_t now = gw_peers_time_us(s->w->peers) / 1000;
	uint64_t begun = gw_outcome_ms(id);
	bool standby = gw_settings_derived(s->settings)->standby;
	enum gw_outcome outcome;
	struct gw_route to;

	*out = "unknown";
	if (!s->stmt || begun > now + 60000)
		return NULL;
	/* Before the first id there may be no place for outcomes. */
	if (!standby)
		TRY(gw_ddl_default_slots(s->stmt, a));
	else if (!gw_route_slot(gw_catalog_now(s->w->catalog),
		     CL_PLACEMENT_DEFAULT, 0, &to))
		return NULL;
	TRY(gw_outcome_ask(s->stmt, a, id,
	    begun + GW_OUTCOME_RETENTION_MS >= now && !standby, &outcome));
	*out = names[outcome];
	return NULL;
}
