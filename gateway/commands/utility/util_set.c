/* SET, RESET, SHOW. */
#include "cluster/settings.h"
#include "gateway/commands/utility/utility.h"
#include "gateway/session/txn/txn_travel.h"

/* Outside a block a LOCAL value would end with its own statement. */
static struct err *
assign(struct gw_session *s, struct gw_portal *p, const char *name,
    const char *value, bool local)
{
	if (local && !gw_txn_info(s).in_block) {
		gw_session_warn(s, p->arena, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
		    "SET LOCAL can only be used in transaction blocks");
		return NULL;
	}
	return gw_session_set(s, p->arena, name, value, local);
}

struct err *
gw_util_current_value(
    struct gw_session *s, struct arena *a, const char *name, const char **value)
{
	*value = gw_session_show(s, a, name);
	if (!*value) {
		struct err *e = ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "unrecognized configuration parameter \"%s\"", name);

		return cl_node_option(str_c(name))
			   ? err_hint(e, "The view skaidb.settings shows the "
					 "options of each node.")
			   : e;
	}
	*value = arena_strdup(a, *value);
	return NULL;
}

struct err *
gw_util_set(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_set *set = &p->st->stmt->u.set;
	const char *text;

	switch (set->kind) {
	case SQL_SET_TRANSACTION:
	case SQL_SET_SESSION_TRANSACTION:
		return gw_txn_set(s, p);
	case SQL_SET_SNAPSHOT:
		return gw_travel_import(s, p);
	case SQL_SET_RESET_ALL:
		gw_settings_reset_all(gw_session_settings(s));
		return NULL;
	case SQL_SET_CURRENT:
		TRY(gw_util_current_value(s, p->arena, set->name, &text));
		return assign(s, p, set->name, text, set->is_local);
	case SQL_SET_VALUE:
	case SQL_SET_DEFAULT:
	case SQL_SET_RESET:
		break;
	}
	if (set->kind != SQL_SET_VALUE)
		return assign(s, p, set->name, NULL, set->is_local);
	TRY(gw_setting_text(p->arena, set->name, &set->args, &text));
	return assign(s, p, set->name, text, set->is_local);
}

static struct val
text(struct gw_rows *r, const char *t)
{
	return val_str(EX_TEXT, str_c(arena_strdup(r->arena, t)));
}

static void
show_all(struct gw_session *s, struct gw_portal *p)
{
	const char *name, *value, *help;

	p->rows = gw_rows_new(p->arena, 3);
	for (size_t i = 0;
	     gw_setting_at(gw_session_settings(s), i, &name, &value, &help);
	     i++) {
		struct val *v = gw_rows_add(p->rows);

		v[0] = text(p->rows, name);
		v[1] = text(p->rows, value);
		v[2] = text(p->rows, help);
	}
}

struct err *
gw_util_show(struct gw_session *s, struct gw_portal *p)
{
	const char *name = p->st->stmt->u.show.name, *value;

	if (strcmp(name, "all") == 0) {
		show_all(s, p);
		return NULL;
	}
	TRY(gw_util_current_value(s, p->arena, name, &value));
	p->rows = gw_rows_new(p->arena, 1);
	*gw_rows_add(p->rows) = text(p->rows, value);
	return NULL;
}
