/* What statements can learn about the session's cursors: the current row for
 * WHERE CURRENT OF, and the view pg_cursors. */
#include "gateway/session/session_int.h"
#include "gateway/sysview/virtual.h"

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

static const struct sql_virtual_column columns[] = {{"name", EX_TEXT},
    {"statement", EX_TEXT}, {"is_holdable", EX_BOOL}, {"is_binary", EX_BOOL},
    {"is_scrollable", EX_BOOL}, {"creation_time", EX_TIMESTAMPTZ}};

static struct err *
list_cursors(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *src, struct arena *a, struct sql_virtual_rows *out)
{
	struct gw_session *s =
	    TAKE(struct gw_session, env->ex->arg, GW_SESSION_MAGIC);
	struct str name;
	void *value;
	size_t at = 0;

	(void)t;
	(void)src;
	while (map_next(s->portals, &at, &name, &value)) {
		const struct gw_portal *p = value;
		struct val *row = sql_virtual_add(out);

		row[0] = val_str(EX_TEXT, arena_str(a, name));
		row[1] = val_str(EX_TEXT,
		    p->st->stmt ? arena_str(a, p->st->stmt->text) : STR(""));
		row[2] = val_bool(p->hold);
		row[3] = val_bool(p->binary);
		row[4] = val_bool(p->scroll != GW_SCROLL_NEVER);
		if (p->opened)
			row[5] = val_int(EX_TIMESTAMPTZ, p->ex.statement_us);
	}
	return NULL;
}

const struct sql_virtual *
gw_session_find_view(
    struct arena *a, const struct sql_env *env, const struct sql_name *name)
{
	static const struct sql_virtual cursors = {.schema = "pg_catalog",
	    .name = "pg_cursors",
	    .columns = columns,
	    .n_columns = sizeof columns / sizeof *columns,
	    .fill = list_cursors};

	if (strcmp(name->name, cursors.name) == 0 &&
	    (!name->schema || strcmp(name->schema, cursors.schema) == 0))
		return &cursors;
	return gw_virtual_find(a, env, name);
}
