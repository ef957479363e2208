#include "gateway/schema/role_users.h"

#include "cluster/pending.h"
#include "cluster/roles.h"
#include "gateway/schema/pending.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"

/* Returns the other transaction that has dropped the role, if any. */
static struct cl_blocker
dropper_of(const struct gw_stmt *s, struct arena *a, uint32_t role)
{
	struct cl_hold h;

	return cl_hold_read(a,
		   cl_find(gw_catalog_now(s->worker->catalog), CL_HOLD, role),
		   &h) &&
		       h.dropped && h.txn != s->view->txn
		   ? cl_hold_blocker(&h)
		   : (struct cl_blocker){0};
}

/* The use counts as a load, because the statement cannot restart, and so DROP
 * ROLE must never overtake it. */
struct err *
gw_role_use(struct gw_stmt *s, struct arena *a, uint32_t role)
{
	struct gw_uses *uses = s->view->uses;
	struct cl_blocker by;

	if (role < CL_ID_FIRST)
		return NULL;
	if (gw_gates_stop(uses, role, GW_TO_WRITE))
		TRY(gw_gates_await(uses, s, a, role, GW_TO_WRITE));
	(void)gw_uses_add(uses, role, GW_TO_WRITE | GW_TO_LOAD);
	while ((by = dropper_of(s, a, role)).txn)
		TRY(gw_pending_await(s, a, by));
	if (cl_catalog_role(gw_view_now(s->view, s->worker), role))
		return NULL;
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "role %u was concurrently dropped", role);
}

struct err *
gw_role_exclude_users(
    struct gw_user_wait *w, struct gw_gate **gate, bool *reopened)
{
	*reopened = gw_has_level(w->stmt, CL_FEATURE_TABLE_USERS) &&
		    !(*gate && gw_gate_covers(*gate, w));
	if (!*reopened)
		return NULL;
	gw_gate_open(gate);
	return gw_users_exclude(w, gate);
}
