#include "sql/ast/json.h"
#include "sql/ast/ast_query.h"

static const struct {
	const char *name, *opening;
	int n_args; /* of the form without clauses; -1: any number */
} constructs[] = {
    [SQL_JSON_OBJECT] = {"json_object", "JSON_OBJECT(", 0},
    [SQL_JSON_ARRAY] = {"json_array", "JSON_ARRAY(", -1},
    [SQL_JSON_OBJECTAGG] = {"json_objectagg", "JSON_OBJECTAGG(", INT16_MAX},
    [SQL_JSON_ARRAYAGG] = {"json_arrayagg", "JSON_ARRAYAGG(", 1},
    [SQL_JSON_PARSE] = {"json", "JSON(", 1},
    [SQL_JSON_SCALAR] = {"json_scalar", "JSON_SCALAR(", 1},
    [SQL_JSON_SERIALIZE] = {"json_serialize", "JSON_SERIALIZE(", 1},
    [SQL_JSON_IS] = {"?column?", "(", INT16_MAX},
    [SQL_JSON_EXISTS] = {"json_exists", "JSON_EXISTS(", 2},
    [SQL_JSON_QUERY] = {"json_query", "JSON_QUERY(", 2},
    [SQL_JSON_VALUE] = {"json_value", "JSON_VALUE(", 2},
    [SQL_JSON_TABLE] = {"json_table", "JSON_TABLE(", INT16_MAX},
};

const char *
sql_json_name(enum sql_json_kind kind)
{
	return constructs[kind].name;
}

bool
sql_json_is_array_query(const struct sql_select *s)
{
	return s->n_from && s->from[0]->one_column;
}

bool
sql_json_reserves(const char *name)
{
	for (int kind = SQL_JSON_ARRAY; kind <= SQL_JSON_TABLE; kind++)
		if (kind != SQL_JSON_IS &&
		    strcmp(name, constructs[kind].name) == 0)
			return true;
	return false;
}

const struct sql_json *
sql_json_of(const struct sql_expr *e)
{
	static const struct sql_json plain[] = {{.kind = SQL_JSON_OBJECT},
	    {.kind = SQL_JSON_ARRAY, .options = EX_JSON_ABSENT_ON_NULL},
	    {.kind = SQL_JSON_ARRAYAGG, .options = EX_JSON_ABSENT_ON_NULL},
	    {.kind = SQL_JSON_PARSE}, {.kind = SQL_JSON_SCALAR},
	    {.kind = SQL_JSON_SERIALIZE}, {.kind = SQL_JSON_EXISTS, .path = 1},
	    {.kind = SQL_JSON_QUERY, .path = 1},
	    {.kind = SQL_JSON_VALUE, .path = 1}};
	const struct sql_call *c = e->u.call;

	if (e->kind != SQL_E_CALL || c->json)
		return e->kind == SQL_E_CALL ? c->json : NULL;
	if (c->form != SQL_CALL_FUNCTION || c->name.schema || c->arg_names ||
	    c->star || c->distinct || c->variadic || c->within_group ||
	    strncmp(c->name.name, "json", 4) != 0)
		return NULL;
	for (size_t i = 0; i < sizeof plain / sizeof *plain; i++) {
		int n = constructs[plain[i].kind].n_args;

		if (strcmp(c->name.name, sql_json_name(plain[i].kind)) == 0 &&
		    (n < 0 || (uint32_t)n == e->n_args))
			return &plain[i];
	}
	return NULL;
}

/* ---- equality ---- */

static struct sql_json_format
format_of(const struct sql_json *j, uint32_t arg)
{
	return j->formats ? j->formats[arg] : (struct sql_json_format){0};
}

static bool
format_equal(struct sql_json_format x, struct sql_json_format y)
{
	return x.given == y.given &&
	       str_eq(str_c(x.encoding), str_c(y.encoding));
}

bool
sql_json_equal(const struct sql_json *x, const struct sql_json *y, uint32_t n)
{
	if (x == y || !x || !y || x->kind == SQL_JSON_TABLE)
		return x == y;
	if (x->kind != y->kind || x->options != y->options ||
	    x->n_variables != y->n_variables || x->wrapper != y->wrapper ||
	    x->omit_quotes != y->omit_quotes || !x->type != !y->type ||
	    (x->type && !sql_typename_equal(x->type, y->type)) ||
	    !format_equal(x->returning, y->returning))
		return false;
	for (int i = 0; i < 2; i++)
		if (x->on[i].given != y->on[i].given ||
		    x->on[i].how != y->on[i].how)
			return false;
	for (uint32_t i = 0; i < x->n_variables; i++)
		if (strcmp(x->variables[i], y->variables[i]) != 0)
			return false;
	if (x->kind >= SQL_JSON_EXISTS)
		n = SQL_JSON_VARIABLES + x->n_variables;
	for (uint32_t i = 0; i < n; i++)
		if (!format_equal(format_of(x, i), format_of(y, i)))
			return false;
	return true;
}

/* ---- syntax ---- */

enum { OUTWARDS, LEVEL, INWARDS };

struct syntax {
	struct arena *arena;
	struct sql_json_piece *last;
};

static struct sql_json_piece *
add(struct syntax *s, const char *words, enum sql_json_role role, uint32_t arg)
{
	struct sql_json_piece p = {.words = words, .role = role, .arg = arg};

	s->last->next = arena_dup(s->arena, &p, sizeof p);
	return s->last = s->last->next;
}

static void
add_words(struct syntax *s, const char *words)
{
	add(s, words, SQL_JSON_AS_NOTHING, 0);
}

static void
add_name(struct syntax *s, const char *words, const char *name)
{
	if (name)
		add(s, words, SQL_JSON_AS_NAME, 0)->name = name;
}

static void
add_format(struct syntax *s, struct sql_json_format f)
{
	if (f.given)
		add_words(s, " FORMAT JSON");
	if (f.encoding)
		add_words(
		    s, arena_printf(s->arena, " ENCODING %s", f.encoding));
}

static void
add_value(
    struct syntax *s, const char *words, const struct sql_json *j, uint32_t arg)
{
	add(s, words, SQL_JSON_AS_VALUE, arg);
	add_format(s, format_of(j, arg));
}

static void
add_type(struct syntax *s, const char *words, const struct sql_json *j)
{
	if (j->type)
		add(s, words, SQL_JSON_AS_TYPE, 0)->of = j;
	add_format(s, j->returning);
}

static void
add_constructor(struct syntax *s, const struct sql_json *j, uint32_t n)
{
	bool object =
	    j->kind == SQL_JSON_OBJECT || j->kind == SQL_JSON_OBJECTAGG;
	bool array = j->kind == SQL_JSON_ARRAY || j->kind == SQL_JSON_ARRAYAGG;
	bool absent = j->options & EX_JSON_ABSENT_ON_NULL;
	int32_t kinds = j->options & EX_JSON_IS_ANY;

	for (uint32_t i = 0; i < n; i++)
		add_value(s, !i ? "" : object && i % 2 ? " : " : ", ", j, i);
	if (j->kind == SQL_JSON_ARRAYAGG)
		add(s, "", SQL_JSON_AS_ORDER, 0);
	if (j->kind == SQL_JSON_IS)
		add_words(s, kinds == EX_JSON_IS_OBJECT   ? " IS JSON OBJECT"
			     : kinds == EX_JSON_IS_ARRAY  ? " IS JSON ARRAY"
			     : kinds == EX_JSON_IS_SCALAR ? " IS JSON SCALAR"
							  : " IS JSON");
	if (absent ? object : array)
		add_words(s, absent ? " ABSENT ON NULL" : " NULL ON NULL");
	if (j->options & EX_JSON_UNIQUE_KEYS)
		add_words(s, " WITH UNIQUE KEYS");
	add_type(s, " RETURNING ", j);
}

static void
add_clauses(struct syntax *s, const struct sql_json *j)
{
	static const char *const wrappers[] = {" WITHOUT WRAPPER",
	    " WITH CONDITIONAL WRAPPER", " WITH UNCONDITIONAL WRAPPER"};

	if (j->has_wrapper)
		add_words(s, wrappers[j->wrapper]);
	if (j->has_quotes)
		add_words(s, j->omit_quotes ? " OMIT QUOTES" : " KEEP QUOTES");
	for (int i = 0; i < 2; i++) {
		if (!j->on[i].given)
			continue;
		add_words(s, " ");
		add_words(s, ex_json_behavior_name(j->on[i].how));
		if (j->on[i].how == EX_JSON_GIVE_DEFAULT)
			add(s, " ", SQL_JSON_AS_DEFAULT, j->on[i].arg)->of = j;
		add_words(s, i == EX_JSON_ON_EMPTY ? " ON EMPTY" : " ON ERROR");
	}
}

static void
add_input(struct syntax *s, const struct sql_json *j)
{
	bool lines = j->kind == SQL_JSON_TABLE && j->n_variables;

	add_value(s, "", j, 0);
	add(s, ", ", SQL_JSON_AS_PATH, j->path);
	add_name(s, " AS ", j->name);
	if (lines)
		add(s, " ", SQL_JSON_AS_LINE, LEVEL);
	for (uint32_t i = 0; i < j->n_variables; i++) {
		add(s,
		    i       ? ", "
		    : lines ? "PASSING "
			    : " PASSING ",
		    lines ? SQL_JSON_AS_LINE : SQL_JSON_AS_NOTHING,
		    i ? LEVEL : INWARDS);
		add_value(s, "", j, SQL_JSON_VARIABLES + i);
		add_name(s, " AS ", j->variables[i]);
	}
	if (lines)
		add(s, "", SQL_JSON_AS_INDENT, OUTWARDS);
}

/* SQL_JSON_NESTING_MAX bounds the recursion. */
static void
add_columns(struct syntax *s, const struct sql_json *j)
{
	add(s, " ", SQL_JSON_AS_LINE, LEVEL);
	for (uint32_t i = 0; i < j->n_columns; i++) {
		const struct sql_json *c = &j->columns[i];

		add(s, i ? ", " : "COLUMNS (", SQL_JSON_AS_LINE,
		    i ? LEVEL : INWARDS);
		if (c->kind == SQL_JSON_NESTED) {
			add(s, "NESTED PATH ", SQL_JSON_AS_PATH, c->path);
			add_name(s, " AS ", c->name);
			add_columns(s, c);
			continue;
		}
		add_name(s, "", c->name);
		if (c->kind == SQL_JSON_ORDINALITY) {
			add_words(s, " FOR ORDINALITY");
			continue;
		}
		add_type(s, " ", c);
		add(s, c->kind == SQL_JSON_EXISTS ? " EXISTS PATH " : " PATH ",
		    SQL_JSON_AS_PATH, c->path);
		add_clauses(s, c);
	}
	add(s, "", SQL_JSON_AS_LINE, OUTWARDS);
	add_words(s, ")");
}

const struct sql_json_piece *
sql_json_syntax(struct arena *a, const struct sql_json *j, uint32_t n_args)
{
	struct sql_json_piece head = {0};
	struct syntax s = {a, &head};

	add_words(&s, constructs[j->kind].opening);
	if (j->kind < SQL_JSON_EXISTS) {
		add_constructor(&s, j, n_args);
	} else if (j->kind == SQL_JSON_TABLE) {
		add(&s, "", SQL_JSON_AS_LINE, INWARDS);
		add_input(&s, j);
		add_columns(&s, j);
		add_clauses(&s, j);
		add(&s, "", SQL_JSON_AS_LINE, OUTWARDS);
	} else {
		add_input(&s, j);
		add_type(&s, " RETURNING ", j);
		add_clauses(&s, j);
	}
	add_words(&s, ")");
	return head.next;
}
