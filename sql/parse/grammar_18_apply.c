/* Gives the constraints of a parsed statement what grammar_18.c took out. */
#include "sql/ast/ast_grant.h"
#include "sql/parse/grammar_18.h"

/* The last constraint that begins at or before a position. */
struct search {
	int position;
	struct sql_constraint *found;
	bool of_column, alters;
};

static void
search_list(struct search *x, struct sql_constraints list, bool of_column)
{
	for (struct sql_constraint *c = list.items;
	     c && c < list.items + list.n; c++)
		if (c->position <= x->position &&
		    (!x->found || c->position > x->found->position)) {
			x->found = c;
			x->of_column = of_column;
			x->alters = false;
		}
}

static void
search_commands(struct search *x, const struct sql_alter_table *at)
{
	for (const struct sql_alter_cmd *cmd = at->cmds;
	     cmd < at->cmds + at->n_cmds; cmd++) {
		if (cmd->column)
			search_list(x, cmd->column->constraints, true);
		if (!cmd->constraint)
			continue;
		search_list(
		    x, (struct sql_constraints){cmd->constraint, 1}, false);
		if (x->found == cmd->constraint)
			x->alters = cmd->kind == SQL_ALTER_CONSTRAINT;
	}
}

static void
search_table(struct search *x, const struct sql_stmt *s)
{
	if (s->kind == SQL_STMT_ALTER_TABLE)
		search_commands(x, &s->u.alter_table);
	if (s->kind != SQL_STMT_CREATE_TABLE)
		return;
	search_list(x, s->u.create_table->constraints, false);
	for (uint32_t i = 0; i < s->u.create_table->n_columns; i++)
		search_list(x, s->u.create_table->columns[i].constraints, true);
}

static struct search
search_statement(const struct sql_stmt *s, int position)
{
	struct search x = {.position = position};

	search_table(&x, s);
	for (uint32_t i = 0; s->kind == SQL_STMT_CREATE_SCHEMA &&
			     i < s->u.create_schema.n_elements;
	     i++)
		search_table(&x, s->u.create_schema.elements[i]);
	return x;
}

static struct err *
set_enforcement(struct arena *a, const struct search *x, bool enforced)
{
	struct sql_constraint *c = x->found;
	const char *words = enforced ? "ENFORCED" : "NOT ENFORCED";

	if (c->enforcement)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    x->of_column
			? "multiple ENFORCED/NOT ENFORCED clauses not allowed"
			: "conflicting constraint properties");
	c->enforcement = enforced ? SQL_ENFORCED : SQL_NOT_ENFORCED;
	c->not_valid |= !enforced;
	if (c->kind == SQL_CON_CHECK || c->kind == SQL_CON_FOREIGN_KEY)
		return NULL;
	if (x->of_column)
		return ERR(
		    a, ERRCODE_SYNTAX_ERROR, "misplaced %s clause", words);
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s constraints cannot be marked %s",
	    c->kind == SQL_CON_PRIMARY_KEY ? "PRIMARY KEY"
	    : c->kind == SQL_CON_UNIQUE    ? "UNIQUE"
	    : c->kind == SQL_CON_NOT_NULL  ? "NOT NULL"
					   : "EXCLUDE",
	    words);
}

/* A temporal key is an exclusion constraint: its last column must not overlap
 * where the others are equal. */
static struct err *
make_temporal(struct arena *a, struct sql_constraint *c)
{
	static const struct sql_name equal = {.name = "="},
				     overlap = {.name = "&&"};
	struct sql_create_index *x = NEW(a, struct sql_create_index);
	const uint32_t n = c->n_columns;

	if (n < 2)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "constraint using WITHOUT OVERLAPS needs at least two "
		    "columns");
	if (c->nulls_not_distinct)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "NULLS NOT DISTINCT is not supported with WITHOUT "
		    "OVERLAPS");
	*x = (struct sql_create_index){.method = "gist",
	    .columns = NEW_N(a, struct sql_index_elem, n),
	    .n_columns = n,
	    .including = NEW_N(a, struct sql_index_elem, c->n_including + 1),
	    .n_including = c->n_including,
	    .options = c->options};
	c->operators = NEW_N(a, const struct sql_name *, n);
	for (uint32_t i = 0; i < n; i++) {
		x->columns[i].column = c->columns[i];
		c->operators[i] = i + 1 < n ? &equal : &overlap;
	}
	for (uint32_t i = 0; i < c->n_including; i++)
		x->including[i].column = c->including[i];
	c->temporal = c->kind == SQL_CON_PRIMARY_KEY ? 'p' : 'u';
	c->kind = SQL_CON_EXCLUDE;
	c->index = x;
	return NULL;
}

static bool
fits(const struct sql_note *n, const struct search *x)
{
	const enum sql_constraint_kind kind = x->found->kind;

	switch (n->kind) {
	case SQL_NOTE_VIRTUAL:
		return kind == SQL_CON_CHECK && x->of_column &&
		       !x->found->no_inherit;
	case SQL_NOTE_NOT_NULL:
		return kind == SQL_CON_CHECK && !x->of_column;
	case SQL_NOTE_NO_INHERIT:
		return kind == SQL_CON_NOT_NULL;
	case SQL_NOTE_WITHOUT_OVERLAPS:
		return kind == SQL_CON_PRIMARY_KEY || kind == SQL_CON_UNIQUE;
	default:
		return true;
	}
}

static struct err *
apply(struct arena *a, const struct sql_note *n, const struct search *x)
{
	struct sql_constraint *c = x->found;

	switch (n->kind) {
	case SQL_NOTE_VIRTUAL:
		c->kind = SQL_CON_GENERATED;
		c->is_virtual = true;
		return NULL;
	case SQL_NOTE_NOT_NULL:
		c->kind = SQL_CON_NOT_NULL;
		c->expr = NULL;
		c->columns = arena_dup(a, &n->name, sizeof n->name);
		c->n_columns = 1;
		return NULL;
	case SQL_NOTE_NO_INHERIT:
		c->no_inherit = true;
		return NULL;
	case SQL_NOTE_ENFORCED:
	case SQL_NOTE_NOT_ENFORCED:
		return set_enforcement(a, x, n->kind == SQL_NOTE_ENFORCED);
	case SQL_NOTE_KEEPS_DEFERRAL:
		c->keeps_deferral = true;
		return NULL;
	case SQL_NOTE_WITHOUT_OVERLAPS:
		return make_temporal(a, c);
	case SQL_NOTE_PERIOD:
		c->period = true;
		return NULL;
	case SQL_NOTE_REFERENCED_PERIOD:
		c->ref_period = true;
		return NULL;
	default:
		c->kind = SQL_CON_NOT_NULL;
		c->no_inherit = n->kind == SQL_NOTE_DISINHERIT;
		return NULL;
	}
}

/* What the dumps of earlier versions cannot describe, or NULL. */
static const char *
feature_of(const struct sql_note *n, const struct sql_constraint *c)
{
	switch (n->kind) {
	case SQL_NOTE_VIRTUAL:
		return "a virtual generated column";
	case SQL_NOTE_NOT_NULL:
	case SQL_NOTE_NO_INHERIT:
		return c->no_inherit  ? "NOT NULL with NO INHERIT"
		       : c->not_valid ? "NOT NULL with NOT VALID"
				      : NULL;
	case SQL_NOTE_INHERIT:
	case SQL_NOTE_DISINHERIT:
		return "ALTER CONSTRAINT with INHERIT";
	case SQL_NOTE_NOT_ENFORCED:
		return "NOT ENFORCED";
	case SQL_NOTE_WITHOUT_OVERLAPS:
		return "WITHOUT OVERLAPS";
	case SQL_NOTE_PERIOD:
		return "PERIOD";
	default:
		return NULL;
	}
}

static struct err *
apply_to(struct arena *a, const struct sql_note *n, int position,
    struct sql_stmt *s, struct err *refusal)
{
	struct search x;
	struct err *e;

	if (n->used || s->kind == SQL_STMT_UNSUPPORTED)
		return NULL;
	/* BEGIN ATOMIC is kept as text, and parsed again. */
	if ((n->kind == SQL_NOTE_OLD_NAME || n->kind == SQL_NOTE_NEW_NAME) &&
	    s->kind == SQL_STMT_CREATE_FUNCTION)
		return NULL;
	if (n->kind == SQL_NOTE_LARGE_OBJECTS && s->kind == SQL_STMT_GRANT) {
		s->u.grant->object = SQL_OBJ_OTHER;
		s->needs_18 = "a default privilege on large objects";
		return NULL;
	}
	x = search_statement(s, position);
	if (n->kind >= SQL_NOTE_ONLY || !x.found || !fits(n, &x))
		return refusal;
	if ((e = apply(a, n, &x)))
		return err_at(e, position);
	if (!s->needs_18)
		s->needs_18 = feature_of(n, x.found);
	return NULL;
}

struct err *
sql_grammar_18_apply(struct arena *a, const struct sql_pg_input *in,
    const struct sql_notes *notes, struct sql_stmt *stmts, size_t n,
    struct err *refusal)
{
	size_t at = 0;

	for (uint32_t i = 0; i < notes->n; i++) {
		const int position = sql_text_position(
		    in->text, in->base + notes->items[i].offset);

		while (at + 1 < n && stmts[at + 1].position <= position)
			at++;
		TRY(n ? arena_check(a) : refusal);
		TRY(apply_to(
		    a, &notes->items[i], position, &stmts[at], refusal));
	}
	return NULL;
}
