/* VACUUM and ANALYZE. The engine reclaims space by itself, so both only check
 * the statement and expire the planner's cached row counts. */
#include "gateway/session/row_counts.h"
#include "gateway/session/session_int.h"
#include "gateway/worker/access.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/worker.h"

static struct err *
check_options(struct gw_portal *p, const struct sql_vacuum *v)
{
	static const struct {
		const char *name;
		bool of_analyze;
	} known[] = {{"verbose", true}, {"skip_locked", true},
	    {"analyze", false}, {"freeze", false}, {"full", false},
	    {"disable_page_skipping", false}, {"index_cleanup", false},
	    {"process_toast", false}, {"truncate", false}, {"parallel", false}};

	for (uint32_t i = 0; i < v->options.n; i++) {
		const struct sql_option *o = &v->options.items[i];
		bool found = false;

		for (size_t k = 0; k < sizeof known / sizeof *known; k++)
			found |= strcmp(known[k].name, o->name) == 0 &&
				 (!v->analyze_only || known[k].of_analyze);
		if (!found)
			return err_at(ERR(p->arena, ERRCODE_SYNTAX_ERROR,
					  "unrecognized %s option \"%s\"",
					  sql_tag(p->st->stmt), o->name),
			    o->position);
	}
	return NULL;
}

static void
skip(struct gw_portal *p, const char *name, const char *why)
{
	struct err *e =
	    ERR(p->arena, ERRCODE_WARNING, "skipping \"%s\" --- %s", name, why);

	e->severity = ERR_WARNING;
	gw_session_notice(p->session, e);
}

static bool
is_owner(const struct gw_portal *p, const struct cl_table *t)
{
	const struct cl_object *db =
	    cl_find(p->env.catalog, CL_DATABASE, t->database);

	return gw_owns(&p->stmt, t->database, t->owner) ||
	       (db && gw_owns(&p->stmt, t->database, db->u.database.owner));
}

/* Afterwards pg_class.reltuples includes the table's latest commits. */
static void
refresh(struct gw_session *s, const struct cl_table *t)
{
	gw_counts_await(s, t);
	gw_stats_expire(s->w->stats, t->id);
}

struct err *
gw_util_vacuum(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_vacuum *v = &p->st->stmt->u.vacuum;
	const char *verb = v->analyze_only ? "analyze" : "vacuum";
	const struct cl_object *o = NULL;
	size_t at = 0;

	TRY(check_options(p, v));
	while (!v->tables.n && (o = cl_each(p->env.catalog, CL_TABLE, &at)))
		refresh(s, &o->u.table);
	for (uint32_t i = 0; i < v->tables.n; i++) {
		const char *name = v->tables.items[i].name;
		const struct sql_virtual *system =
		    sql_find_virtual(p->arena, &p->env, &v->tables.items[i]);

		/* A table of pg_catalog stores nothing. */
		if (system && system->is_table)
			continue;
		if (!system)
			TRY(gw_util_find(p, &v->tables.items[i], false, &o));
		if (system || o->kind != CL_TABLE)
			skip(p, name,
			    arena_printf(p->arena,
				"cannot %s non-tables or special system tables",
				verb));
		else if (!is_owner(p, &o->u.table))
			skip(p, name,
			    arena_printf(p->arena,
				"only table or database owner can %s it",
				verb));
		else
			refresh(s, &o->u.table);
	}
	return NULL;
}
