/* Which triggers a statement may fire, and whether they need a transaction.
 *
 * A trigger is *simple* if it fires BEFORE each row and only computes. That is
 * decided from the tokens of its function; when in doubt, it is not simple. */
#include "base/map.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "sql/bind/change.h"
#include "sql/parse/lex.h"
#include "sql/trigger/trigger_int.h"

/* ---- one function ---- */

struct body {
	struct arena *arena;
	const struct sql_env *env;
	struct str text;
	bool repeats; /* it may fire again for the same row */
};

static bool
is_one_of(const struct body *b, struct sql_token t, const char *const *words)
{
	while (*words && !sql_token_is_word(b->text, t, *words))
		words++;
	return *words != NULL;
}

static bool
is_simple_call(
    const struct body *b, struct sql_token before, struct sql_token t)
{
	static const char *const effects[] = {"setval", "set_config", NULL};
	const struct sql_env *env = b->env;
	const char *name = sql_token_name(b->arena, b->text, t);

	if (t.kind == SQL_TOK_QUOTED ||
	    sql_token_is_char(b->text, before, '.') ||
	    is_one_of(b, t, effects) || strncmp(name, "pg_", 3) == 0 ||
	    (b->repeats && strcmp(name, "nextval") == 0))
		return false;
	for (uint32_t i = 0; i < env->n_path; i++) {
		size_t at = 0;

		if (cl_routine_each(
			env->catalog, env->path[i], str_c(name), &at))
			return false;
	}
	return true;
}

/* `t` is the first token of a statement. */
static bool
is_simple_statement(
    const struct body *b, struct sql_token t, struct sql_token after)
{
	static const char *const control[] = {"if", "elsif", "elseif", "else",
	    "end", "case", "when", "return", "null", "begin", NULL};
	static const char *const messages[] = {
	    "debug", "log", "info", "notice", "warning", NULL};

	if (sql_token_is_word(b->text, t, "raise"))
		return !b->repeats || !is_one_of(b, after, messages);
	return t.kind != SQL_TOK_WORD || is_one_of(b, t, control) ||
	       (after.kind == SQL_TOK_CHAR &&
		   strchr(":=.[", b->text.p[after.start]));
}

static bool
only_computes(const struct body *b)
{
	static const char *const queries[] = {
	    "select", "values", "table", "from", NULL};
	static const char *const openers[] = {"begin", "then", "else", NULL};
	struct sql_lexer lexer = {.text = b->text};
	struct sql_token before = {SQL_TOK_END, 0, 0}, after;
	struct sql_token t = sql_lex_next(&lexer);
	bool begun = false;

	for (; t.kind != SQL_TOK_END; before = t, t = after) {
		bool named = t.kind == SQL_TOK_WORD || t.kind == SQL_TOK_QUOTED;
		bool first =
		    begun && (is_one_of(b, before, openers) ||
				 sql_token_is_char(b->text, before, ';'));

		after = sql_lex_next(&lexer);
		if (is_one_of(b, t, queries) &&
		    !sql_token_is_word(b->text, before, "distinct"))
			return false;
		if (named && sql_token_is_char(b->text, after, '(') &&
		    !is_simple_call(b, before, t))
			return false;
		if (first && !is_simple_statement(b, t, after))
			return false;
		begun |= sql_token_is_word(b->text, t, "begin");
	}
	return true;
}

static bool
names_routine(const struct cl_stored_sql *when)
{
	for (uint32_t i = 0; when && i < when->n_references; i++)
		if (when->references[i].kind == CL_ROUTINE)
			return true;
	return false;
}

bool
sql_trigger_is_simple(struct arena *a, const struct sql_env *env,
    const struct cl_trigger *t, uint32_t event)
{
	const uint32_t before_row = CL_TRIGGER_BEFORE | CL_TRIGGER_ROW;
	const struct cl_object *o =
	    cl_find(env->catalog, CL_ROUTINE, t->routine);
	struct body b = {a, env, .repeats = event != CL_TRIGGER_INSERT};

	if ((t->type & before_row) != before_row || names_routine(t->when))
		return false;
	if (!o)
		return t->routine < CL_ID_FIRST;
	b.text = o->u.routine.body.text;
	return !o->u.routine.settings.len && !o->u.routine.security_definer &&
	       only_computes(&b);
}

/* ---- one statement ---- */

/* A table that the statement may change. */
struct reached {
	const struct cl_table *table;
	uint32_t event;
	bool direct; /* not through a foreign key or a partitioned table */
};

struct search {
	struct arena *arena;
	const struct sql_env *env;
	struct reached *items;
	uint32_t n, cap;
	struct map *seen;
	bool fires, runs_sql;
};

static void
reach(struct search *s, const struct cl_table *t, uint32_t event, bool direct)
{
	const uint32_t key[3] = {t->id, event, direct + 2 * cl_is_hierarchy(t)};

	if (map_get(s->seen, MAP_KEY(&key)))
		return;
	map_put(s->seen, MAP_KEY(&key), s);
	s->items =
	    arena_more(s->arena, s->items, s->n, &s->cap, sizeof *s->items);
	s->items[s->n++] = (struct reached){t, event, direct};
}

static void
follow_keys(struct search *s, const struct reached r)
{
	const struct cl_catalog *c = s->env->catalog;
	bool deletes = r.event == CL_TRIGGER_DELETE;
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_to_rows(c, r.table->id, &at))) {
		enum cl_action what = deletes ? f->on_delete : f->on_update;

		if (what != CL_NO_ACTION && what != CL_RESTRICT)
			reach(s, cl_catalog_table(c, f->table),
			    what == CL_CASCADE ? r.event : CL_TRIGGER_UPDATE,
			    false);
	}
}

static void
reach_members(struct search *s, const struct reached r)
{
	const struct cl_catalog *c = s->env->catalog;
	uint32_t n;
	const struct cl_table **all =
	    cl_descendants(s->arena, c, cl_catalog_table(c, r.table->id), &n);

	for (uint32_t i = 0; i < n; i++)
		reach(s, all[i], r.event, false);
}

static void
visit(struct search *s, const struct reached r)
{
	const struct cl_catalog *c = s->env->catalog;
	uint32_t oid = cl_table_oid(r.table);
	const struct cl_table *part;
	const struct cl_trigger *t;

	for (size_t at = 0; (t = cl_trigger_each(c, oid, &at));) {
		if (!(t->type & r.event) || t->enabled == 'D')
			continue;
		s->fires = true;
		s->runs_sql |= !r.direct || !sql_trigger_is_simple(
						s->arena, s->env, t, r.event);
	}
	if (r.event & (CL_TRIGGER_UPDATE | CL_TRIGGER_DELETE))
		follow_keys(s, r);
	if (cl_is_hierarchy(r.table))
		reach_members(s, r);
	for (size_t at = 0; (part = cl_partition_each(c, oid, &at));) {
		reach(s, part, r.event, false);
		/* A row may move to another partition. */
		if (r.event == CL_TRIGGER_UPDATE) {
			reach(s, part, CL_TRIGGER_DELETE, false);
			reach(s, part, CL_TRIGGER_INSERT, false);
		}
	}
}

/* Returns false if the database has no triggers to look for. */
static bool
begin(struct search *s, struct arena *a, const struct sql_env *env)
{
	size_t at = 0;

	if (!cl_each(env->catalog, CL_TRIGGER, &at))
		return false;
	*s = (struct search){.arena = arena_new(a, "triggers"), .env = env};
	s->seen = map_new(s->arena);
	return true;
}

static void
finish(struct search *s)
{
	for (uint32_t i = 0; i < s->n && !s->runs_sql; i++)
		visit(s, s->items[i]);
	arena_free(s->arena);
}

static void
reach_change(struct search *s, const struct sql_change *ch)
{
	const struct sql_joining *j = ch->joining;

	for (uint32_t i = 0; j && i < j->n_actions; i++)
		if (sql_action_event(&j->actions[i]))
			reach(s, ch->table, sql_action_event(&j->actions[i]),
			    true);
	if (ch->kind == SQL_STMT_INSERT)
		reach(s, ch->table, CL_TRIGGER_INSERT, true);
	if (ch->kind == SQL_STMT_UPDATE || ch->conflict == SQL_DO_UPDATE)
		reach(s, ch->table, CL_TRIGGER_UPDATE, true);
	if (ch->kind == SQL_STMT_DELETE)
		reach(s, ch->table, CL_TRIGGER_DELETE, true);
}

void
sql_note_triggers(
    struct arena *a, const struct sql_env *env, struct sql_prepared *p)
{
	const struct sql_nested *nested = &p->plan->nested;
	struct search s;

	if (!p->writes || !begin(&s, a, env))
		return;
	if (p->plan->change)
		reach_change(&s, p->plan->change);
	for (uint32_t i = 0; i < nested->n_ctes; i++)
		if (nested->ctes[i]->change)
			reach_change(&s, nested->ctes[i]->change);
	finish(&s);
	p->fires_triggers = s.fires;
	p->triggers_run_sql = p->plan->triggers_run_sql = s.runs_sql;
	p->indivisible |= s.runs_sql;
}

bool
sql_triggers_run_sql(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, uint32_t event)
{
	struct search s;

	if (!begin(&s, a, env))
		return false;
	reach(&s, t, event, true);
	finish(&s);
	return s.runs_sql;
}

uint32_t
sql_action_event(const struct sql_action *a)
{
	switch (a->kind) {
	case SQL_ACTION_INSERT:
		return CL_TRIGGER_INSERT;
	case SQL_ACTION_UPDATE:
		return CL_TRIGGER_UPDATE;
	case SQL_ACTION_DELETE:
		return CL_TRIGGER_DELETE;
	default:
		return 0;
	}
}
