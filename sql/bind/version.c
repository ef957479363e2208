#include "sql/bind/version.h"

#include "cluster/options.h"
#include "expr/corrected.h"
#include "sql/access/need.h"
#include "sql/bind/stored.h"
#include "sql/parse/lex.h"
#include "sql/routine/aggregate.h"
#include "sql/routine/call.h"

/* The option of a routine: 1 for version 17, and the number of a later one. */
#define RULES_OPTION "rules_17"

uint32_t
sql_routine_version(const struct cl_routine *r)
{
	const uint32_t n = sql_aggregate_number(r, RULES_OPTION);

	return !n ? 15 : n == 1 ? 17 : n;
}

void
sql_routine_set_version(struct arena *a, struct cl_routine *r, uint32_t version)
{
	if (version >= 17)
		r->options = cl_options_set(a, r->options, STR(RULES_OPTION),
		    version == 17 ? STR("1") : STR("18"));
}

uint32_t
sql_rules_version(const struct sql_env *env)
{
	if (env->body)
		return sql_routine_version(env->body->callable->routine);
	return env->stored ? sql_stored_version(env->stored)
			   : ex_rules_version(env->ex);
}

/* The names under which SQL can reach the functions of ex_form_17. */
enum family { NO_FAMILY, POWERS, BUCKETS };

static enum family
family_of(struct str name)
{
	static const char *const powers[] = {
	    "^", "pow", "power", "numeric_power"};

	for (size_t i = 0; i < sizeof powers / sizeof *powers; i++)
		if (str_ieq(name, str_c(powers[i])))
			return POWERS;
	return str_ieq(name, STR("width_bucket")) ? BUCKETS : NO_FAMILY;
}

static bool
mentions(struct str sql, enum family family)
{
	struct sql_lexer x = {sql, 0};

	for (struct sql_token t; (t = sql_lex_next(&x)).kind != SQL_TOK_END;)
		if (family_of(sql_token_text(sql, t)) == family)
			return true;
	return false;
}

static bool
index_mentions(const struct cl_index *x, enum family family)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (mentions(x->columns[i].expr_sql, family))
			return true;
	return mentions(x->where_sql, family);
}

/* Sets used[1] if an index or the partition key of the table names the family
 * under version 17, and used[0] if one does under 15. */
static void
find_uses(const struct cl_catalog *c, uint32_t table, enum family family,
    bool used[2])
{
	const struct cl_object *o = cl_find(c, CL_TABLE, table);
	const struct cl_stored_sql *key =
	    o ? o->u.table.partitioning.key : NULL;
	const struct cl_index *x;

	if (key && mentions(key->text, family))
		used[sql_noted_version(key->references, key->n_references) >=
		     17] = true;
	for (size_t at = 0; (x = cl_index_each(c, table, &at));)
		if (index_mentions(x, family))
			used[sql_noted_version(
				 x->references, x->n_references) >= 17] = true;
}

/* A statement takes the other version if only that one can match the indexes
 * and partition keys of its tables. Stored text cannot depend on those. */
static bool
chooses_17(const struct sql_bind *b, enum family family)
{
	bool wanted = sql_rules_version(b->env) >= 17, used[2] = {false, false};

	if (b->env->stored || b->env->body)
		return wanted;
	for (const struct sql_need *n = b->needs; n; n = n->next)
		if (n->kind == CL_TABLE && !n->system)
			find_uses(b->env->catalog, n->id, family, used);
	return used[0] != used[1] ? used[1] : wanted;
}

/* ---- version 18 ---- */

static bool
differs_in_18(const struct expr *e, void *arg)
{
	(void)arg;
	if (e->node != EX_CALL || ex_form_18(e->u.func) == e->u.func)
		return false;
	/* Of the fields of an interval, only the quarter differs. */
	return e->n_args == 1 || e->args[0]->node != EX_CONST ||
	       (!e->args[0]->u.con.null &&
		   str_ieq(str_of(e->args[0]->u.con.u.s.p,
			       e->args[0]->u.con.u.s.len > 0),
		       STR("q")));
}

static bool
encodes_older_form(struct arena *a, struct str encoded)
{
	struct expr *e;

	return encoded.len && !ex_decode(a, encoded, &e) &&
	       sql_expr_any(e, differs_in_18, NULL);
}

/* Whether an index of the statement's tables has such a call in its older form.
 */
static bool
indexes_older_form(const struct sql_bind *b)
{
	const struct cl_index *x;
	bool found = false;

	for (const struct sql_need *n = b->needs; n; n = n->next)
		for (size_t at = 0;
		     n->kind == CL_TABLE && !n->system &&
		     (x = cl_index_each(b->env->catalog, n->id, &at));) {
			found |= encodes_older_form(b->arena, x->where);
			for (uint32_t i = 0; i < x->n_columns; i++)
				found |= encodes_older_form(
				    b->arena, x->columns[i].expr);
		}
	return found;
}

/* A text of an older version takes no note, so that it is stored as before. */
static void
choose_18(const struct sql_bind *b, struct expr *bound)
{
	const struct sql_stored_names *stored = b->env->stored;

	if (bound->node == EX_TYPMOD)
		bound = bound->args[0];
	if (!differs_in_18(bound, NULL) ||
	    (stored && stored->recording && b->env->postgres < 18) ||
	    sql_rules_version(b->env) < 18)
		return;
	if (stored || b->env->body || !indexes_older_form(b))
		bound->u.func = ex_form_18(bound->u.func);
}

void
sql_choose_version(
    struct sql_bind *b, const struct sql_expr *written, struct expr *bound)
{
	enum family family = NO_FAMILY;

	if (written->kind == SQL_E_OP)
		family = family_of(str_c(written->u.op.name));
	else if (written->kind == SQL_E_CALL)
		family = family_of(str_c(written->u.call->name.name));
	/* Every use of a name takes the note, as find_uses sees only names. */
	if (family != NO_FAMILY && chooses_17(b, family) &&
	    bound->node == EX_CALL)
		bound->u.func = ex_form_17(bound->u.func);
	choose_18(b, bound);
}
