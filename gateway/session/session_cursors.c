/* What statements can learn about the session's cursors: the current row for
 * WHERE CURRENT OF, and the view pg_cursors. */
#include "gateway/pgcatalog/relation.h"
#include "gateway/session/session_int.h"

static struct err *
bad_state(struct arena *a, const char *cursor, const char *why,
    const struct cl_table *t)
{
	if (!t)
		return ERR(a, ERRCODE_INVALID_CURSOR_STATE, "cursor \"%s\" %s",
		    cursor, why);
	return ERR(a, ERRCODE_INVALID_CURSOR_STATE,
	    "cursor \"%s\" %s table \"%.*s\"", cursor, why, STR_FMT(t->name));
}

struct err *
gw_session_current_of(void *arg, struct arena *a, const char *cursor,
    const struct cl_table *t, struct str *key)
{
	struct gw_session *s = TAKE(struct gw_session, arg, GW_SESSION_MAGIC);
	struct gw_portal *c = map_get(s->portals, str_c(cursor));
	const struct sql_prepared *pr;
	const struct val *keys;
	uint32_t found = 0, which = 0;

	if (!c)
		return ERR(a, ERRCODE_INVALID_CURSOR_NAME,
		    "cursor \"%s\" does not exist", cursor);
	if (!c->plan || c->st->stmt->kind != SQL_STMT_SELECT)
		return bad_state(a, cursor, "is not a SELECT query", NULL);
	if (c->hold && !c->kept)
		return bad_state(
		    a, cursor, "is held from a previous transaction", NULL);
	pr = c->plan->prepared;
	for (uint32_t i = 0; i < pr->n_row_keys; i++)
		if (pr->row_keys[i].table == t->id) {
			found++;
			which = i;
		}
	if (found != 1)
		return bad_state(a, cursor,
		    found ? "has multiple FOR UPDATE/SHARE references to"
		    : pr->locks
			? "does not have a FOR UPDATE/SHARE reference to"
			: "is not a simply updatable scan of",
		    t);
	TRY(gw_portal_current_keys(c, &keys));
	if (!keys)
		return bad_state(a, cursor, "is not positioned on a row", NULL);
	*key = arena_str(a, keys[which].u.s);
	return NULL;
}

/* ---- pg_cursors ---- */

static struct err *
list_cursors(struct gw_fill *f)
{
	struct str name;
	void *value;
	size_t at = 0;

	while (map_next(f->session->portals, &at, &name, &value)) {
		const struct gw_portal *p = value;

		gw_set_str(f, "name", name);
		gw_set_str(
		    f, "statement", p->st->stmt ? p->st->stmt->text : STR(""));
		gw_set_bool(f, "is_holdable", p->hold);
		gw_set_bool(f, "is_binary", p->binary);
		gw_set_bool(f, "is_scrollable", p->scroll != GW_SCROLL_NEVER);
		if (p->opened)
			gw_set_int(f, "creation_time", p->ex.statement_us);
		TRY(gw_emit(f));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 12077,
	.name = "pg_cursors",
	.columns = "name text, statement text, is_holdable bool, "
		   "is_binary bool, is_scrollable bool, "
		   "creation_time timestamptz",
	.fill = list_cursors},
};
GW_RELATIONS(cursors);
