/* What the files of the printer share. */
#ifndef SQL_PRINT_PRINT_INT_H
#define SQL_PRINT_PRINT_INT_H

#include "sql/bind/trace.h"
#include "sql/print/print.h"

/* What kind of construct a phrase is, which decides its parentheses. */
enum sql_form {
	SQL_FORM_ATOM, /* never needs parentheses */
	SQL_FORM_CONSTANT,
	SQL_FORM_COLUMN,
	SQL_FORM_WHOLE_ROW,
	SQL_FORM_CALL,
	SQL_FORM_FIELD,
	SQL_FORM_SUBSCRIPT,
	SQL_FORM_CAST,
	SQL_FORM_OPERATOR,
	SQL_FORM_TEST, /* IS ..., or a test on a subquery */
	SQL_FORM_SUBQUERY,
	SQL_FORM_AND,
	SQL_FORM_OR,
	SQL_FORM_NOT,
	SQL_FORM_OTHER /* always needs them as an operand */
};

struct sql_piece;

/* Text under construction: strings, line breaks and other phrases. A phrase may
 * be part of several others. */
struct sql_phrase {
	enum sql_form form;
	int precedence; /* 1 for + and -, 2 for *, / and %; else 0 */
	struct sql_traced_type value; /* type 0: not known */
	bool is_query;                /* indentation is restored after it */
	bool reads_columns;
	bool has_query;
	bool mixed; /* a column of an open table, with values of any type */
	/* Of a literal without a type: its text, or NULL for NULL. */
	bool untyped;
	const char *literal;
	/* Of such a literal with COLLATE: the literal, and the collation. */
	struct sql_phrase *collated;
	const char *collation;
	const char *name;             /* of a column */
	struct sql_phrase *unlabeled; /* a constant or row without ::type */
	struct sql_phrase **fields;   /* of ROW(...) */
	uint32_t n_fields;
	struct sql_piece *pieces;
	uint32_t n, cap;
};

/* A column of an item as the reader of the printed text finds it. */
struct sql_shown_column {
	const char *name;
	uint32_t seen; /* its position in the bound item, or SQL_COLUMN_LATER */
};
/* The relation gained the column after the text was stored. */
#define SQL_COLUMN_LATER UINT32_MAX

/* The names under which an item of FROM and its columns are printed. */
struct sql_shown_item {
	const char *name;
	const char *written;  /* the name in the stored text */
	const char *relation; /* a table or view, qualified as needed */
	const char *own_name; /* of that relation */
	const char **columns; /* by position in the item */
	const char **aliases; /* the column list that the alias needs */
	uint32_t n_aliases;
	struct sql_shown_column *all;
	uint32_t n_all, all_cap;
	/* Of a join, by position: the column of one side that has the same
	 * value. It has no `item` if the join computes the value. */
	struct sql_traced_column *sources;
	const char *using_alias;
	struct sql_phrase
	    *after_using; /* " AS using_alias", once there is one */
	const struct sql_query *query; /* in whose FROM it is, or NULL */
};

struct sql_printer {
	struct arena *arena;
	const struct sql_env *session;
	struct sql_bind bind; /* its environment is that of the stored text */
	struct sql_trace *trace;
	bool pretty;
	int32_t width;                /* see sql_print_view_wrapped */
	const struct cl_table *table; /* of an expression outside a query */
	bool of_trigger;              /* its columns are those of OLD and NEW */
	/* Of a policy: the query over `table`, which subqueries may refer to.
	 */
	const struct sql_query *policy;
	/* The query whose USING columns may be printed without a qualifier. */
	const struct sql_query *bare;
	/* The query none of whose columns gets a qualifier, or NULL. */
	const struct sql_query *lone;
	uint32_t n_using_aliases;
	const struct cl_object *ruled; /* whose rows OLD and NEW are, or NULL */
	/* The relation that the statement changes, and its names. */
	const struct cl_object *changed;
	const struct sql_shown_item *target;
	struct map *items; /* sql_item to sql_shown_item */
	/* The items and the names of the WITH queries in scope. */
	const struct sql_shown_item **scope;
	const char **ctes;
	uint32_t n_scope, scope_cap, n_ctes, ctes_cap;
	struct err *failure; /* the first; the text is void after it */
};

/* ---- phrase.c ---- */
/* Directives: %s a C string, %i an identifier, %p a phrase, and %l a list of
 * phrases (an array, then its length) with commas between them. */
struct sql_phrase *sql_phrase(
    struct sql_printer *p, enum sql_form form, const char *format, ...);
void sql_phrase_add(
    struct sql_printer *p, struct sql_phrase *to, const char *format, ...);
/* Starts a new line, indented by the current level plus `offset`. */
void sql_phrase_break(struct sql_printer *p, struct sql_phrase *to, int offset);
/* Appends an item of a list, on a new line if it does not fit the width. */
enum sql_list_place { SQL_FIRST_TARGET, SQL_NEXT_TARGET, SQL_NEXT_FROM };
void sql_phrase_item(struct sql_printer *p, struct sql_phrase *to,
    struct sql_phrase *item, enum sql_list_place place);
void sql_phrase_indent(struct sql_printer *p, struct sql_phrase *to, int by);
struct err *sql_phrase_text(
    struct sql_printer *p, const struct sql_phrase *x, struct str *out);
/* x as an operand of a construct of the given form and precedence. */
struct sql_phrase *sql_phrase_operand(struct sql_printer *p,
    struct sql_phrase *x, enum sql_form parent, int precedence);
/* x in the parentheses that only the plain style has. */
struct sql_phrase *sql_phrase_enclosed(
    struct sql_printer *p, struct sql_phrase *x);

/* ---- print_stored.c ---- */
struct sql_printer sql_print_start(
    const struct sql_print *how, const struct cl_stored_sql *stored);
/* Moves the outcome to the caller's arena, and frees the printer. */
struct err *sql_print_finish(const struct sql_print *how, struct sql_printer *p,
    struct err *e, struct str *text);

/* ---- print_value.c ---- */
struct sql_phrase *sql_print_constant(
    struct sql_printer *p, const struct sql_expr *e);
/* x with the implicit cast to `type` spelled out. */
struct sql_phrase *sql_print_coerced(
    struct sql_printer *p, struct sql_phrase *x, uint32_t type);
/* Whether the result of e has the domain of its operand x, which a cast of x to
 * the base type would remove. */
bool sql_print_passes_domain(const struct sql_printer *p,
    const struct sql_expr *e, const struct sql_phrase *x);
/* Gives a type only to a literal that has none. */
struct sql_phrase *sql_print_settled(
    struct sql_printer *p, struct sql_phrase *x, uint32_t type);
/* The same with a typmod, by which an interval literal is read. */
struct sql_phrase *sql_print_settled_as(
    struct sql_printer *p, struct sql_phrase *x, uint32_t type, int32_t typmod);
/* x COLLATE collation. A literal still takes the type of its context. */
struct sql_phrase *sql_print_collated(
    struct sql_printer *p, struct sql_phrase *x, const char *collation);
/* The array of a domain that `domain` is, or is built on; or 0. */
uint32_t sql_print_array_below(const struct sql_printer *p, uint32_t domain);
/* As sql_print_settled_as, for a type that may have such an array. */
struct sql_phrase *sql_print_read_as(
    struct sql_printer *p, struct sql_phrase *x, struct sql_traced_type to);
struct sql_phrase *sql_print_cast(
    struct sql_printer *p, struct sql_phrase *x, struct sql_traced_type to);

/* ---- print_compare.c ---- */
struct sql_shown_op {
	const char *text; /* qualified if the session would find another one */
	uint32_t result;  /* 0: it cannot be resolved */
};

static inline struct sql_op
sql_bare_op(const char *name)
{
	return (struct sql_op){NULL, name};
}

/* Resolves an operator and casts its operands. pair[0] may be NULL. */
struct sql_shown_op sql_print_resolve(
    struct sql_printer *p, struct sql_op op, struct sql_phrase *pair[2]);
struct sql_phrase *sql_print_logic(struct sql_printer *p, enum sql_form form,
    struct sql_phrase *const *args, uint32_t n);
/* Prints a node whose arguments are printed already. */
typedef struct sql_phrase *sql_print_fn(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args);
sql_print_fn sql_print_operator, sql_print_distinct, sql_print_between,
    sql_print_in, sql_print_any, sql_print_nullif;

/* ---- print_body.c ---- */
/* NULL unless e refers to a named argument of the routine. */
struct sql_phrase *sql_print_argument(
    struct sql_printer *p, const struct sql_expr *e);

/* ---- print_change.c ---- */
/* Prints a query, INSERT, UPDATE, DELETE or MERGE. */
struct sql_phrase *sql_print_statement(
    struct sql_printer *p, const struct sql_stmt *s, bool anonymous);

/* ---- print_call.c ---- */
sql_print_fn sql_print_call;
struct sql_phrase *sql_print_window(
    struct sql_printer *p, const struct sql_window *w);
struct sql_phrase *sql_print_order(
    struct sql_printer *p, const struct sql_orders *order);
/* x as an item of ORDER BY, or of GROUP BY if `o` is NULL. */
struct sql_phrase *sql_print_key(
    struct sql_printer *p, struct sql_phrase *x, const struct sql_order *o);

/* ---- print_xml.c ---- */
sql_print_fn sql_print_xml;

/* ---- print_json.c ---- */
/* Prints a call for which sql_json_of is not NULL, without FILTER and OVER. */
sql_print_fn sql_print_json;

/* ---- print_expr.c ---- */
struct sql_phrase *sql_print_expr(
    struct sql_printer *p, const struct sql_expr *e);
/* Selects a field of x, the phrase of e. Returns NULL if x has no such field.
 */
struct sql_phrase *sql_print_field(struct sql_printer *p,
    const struct sql_expr *e, struct sql_phrase *x, const char *name);
/* A list of phrases that grows. */
struct sql_phrases {
	struct sql_phrase **items;
	uint32_t n, cap;
};
void sql_phrases_add(
    struct sql_printer *p, struct sql_phrases *to, struct sql_phrase *x);
/* Appends x, the phrase of e, or what it expands to if e is a star. */
void sql_print_expanded(struct sql_printer *p, const struct sql_expr *e,
    struct sql_phrase *x, struct sql_phrases *to);
/* Whether there is stack left for one more level; sets `failure` if not. */
bool sql_print_may_nest(struct sql_printer *p);

/* ---- print_names.c ---- */
struct sql_shown_item *sql_print_shown(
    struct sql_printer *p, const struct sql_item *it);
/* The items of FROM, which are those of q from position `first` on. */
struct sql_from_list {
	struct sql_from *const *items;
	uint32_t n;
	const struct sql_query *q;
	uint32_t first;
};
/* Chooses the names of the items, and brings them into scope. */
void sql_print_name_items(struct sql_printer *p, struct sql_from_list from);
/* Does the same for the target of a change, and sets p->target. */
void sql_print_name_target(
    struct sql_printer *p, const struct sql_name *name, const char *alias);
bool sql_print_is_cte(const struct sql_printer *p, const char *name);
struct sql_phrase *sql_print_column(
    struct sql_printer *p, const struct sql_traced_column *c);
/* The printed name of the item in scope that the stored text calls `name`. */
const char *sql_print_item_name(const struct sql_printer *p, const char *name);

/* ---- print_from.c ---- */
/* Whether the function item is an XMLTABLE or a JSON_TABLE. */
bool sql_print_names_columns(const struct sql_from *f);
void sql_print_from(struct sql_printer *p, struct sql_phrase *to,
    const char *keyword, struct sql_from_list from);

/* ---- print_query.c ---- */
/* What the context asks of the result columns of a query. */
struct sql_wanted {
	const struct cl_column *columns; /* their names; or NULL */
	const struct sql_query *setop;   /* their types; or NULL */
	bool anonymous;                  /* nothing reads their names */
	bool is_view; /* the outermost query of a view; it has `columns` */
};
struct sql_phrase *sql_print_query(
    struct sql_printer *p, const struct sql_select *s, struct sql_wanted w);

/* Brings the names of WITH queries into scope; `with` may be NULL. */
void sql_print_name_ctes(struct sql_printer *p, const struct sql_with *with);
void sql_print_with(
    struct sql_printer *p, struct sql_phrase *to, const struct sql_with *with);

/* Brings the table of a policy into scope; q is the query over it. */
void sql_print_policy_scope(struct sql_printer *p, const struct sql_query *q);
/* Brings OLD and NEW of a rule on this relation into scope. */
void sql_print_rule_scope(struct sql_printer *p, const struct cl_object *o);

#endif
