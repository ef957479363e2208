/* PL/pgSQL programs as parsed. Variables and labels are resolved; types and the
 * names in SQL are resolved when the program runs (gateway/plpgsql). */
#ifndef SQL_PLPGSQL_PROGRAM_H
#define SQL_PLPGSQL_PROGRAM_H

#include "sql/ast/ast_routine.h"
#include "sql/sql.h"

/* How deep statements may nest in one body; deeper ones are 54001. */
#define PL_DEPTH_MAX 100u
/* Variables of one body (54000). */
#define PL_VARS_MAX 10000u

/* Types are OIDs as declared, so they may be domains. */
struct pl_arg {
	const char *name; /* or NULL */
	uint32_t type;
	bool in, out;
};

struct pl_function {
	const char *name; /* NULL: a DO block */
	const char *body;
	struct pl_arg *args;
	uint32_t n_args;
	uint32_t returns;
	bool returns_set, read_only;
	bool procedure;
	uint32_t version;        /* sql/bind/version.h */
	bool polymorphic_result; /* it has the variable $0 */
	/* A trigger function returns EX_TRIGGER, and this is the type of NEW.
	 */
	uint32_t row_type;
	uint32_t system_fields; /* of OLD and NEW, as of sql_trigger_fields */
	uint32_t collation;     /* as in sql_callable */
	/* The defaults of the options that a body may set. */
	enum sql_name_conflict conflict;
	bool print_strict_params;
};

/* The variables of a trigger function, which follow FOUND. If it has system
 * fields, one variable for each system column of NEW and then of OLD follows.
 */
enum pl_trigger_var {
	PL_NEW,
	PL_OLD,
	PL_TG_NAME,
	PL_TG_WHEN,
	PL_TG_LEVEL,
	PL_TG_OP,
	PL_TG_RELID,
	PL_TG_RELNAME,
	PL_TG_TABLE_NAME,
	PL_TG_TABLE_SCHEMA,
	PL_TG_NARGS,
	PL_TG_ARGV,
	PL_TRIGGER_VARS
};

enum pl_scroll { PL_SCROLL_DEFAULT, PL_SCROLL, PL_NO_SCROLL };

/* The definition of a bound cursor. */
struct pl_cursor {
	struct pl_sql *query;
	struct pl_var *args;
	uint32_t n_args;
	enum pl_scroll scroll;
};

/* Room for the name of a cursor, with its NUL. */
#define PL_NAME_SIZE 64u

enum pl_type_kind {
	PL_TYPE_KNOWN,    /* oid */
	PL_TYPE_NAMED,    /* name */
	PL_TYPE_VARIABLE, /* variable%TYPE */
	PL_TYPE_COLUMN,   /* table.column%TYPE */
	PL_TYPE_ROW,      /* table%ROWTYPE */
	PL_TYPE_ANY       /* that of the value: the operand of CASE */
};

struct pl_var {
	const char *name;
	uint32_t index; /* the function's arguments come first */
	int line;
	enum pl_type_kind kind;
	uint32_t oid;
	const struct sql_typename *type_name;
	const struct pl_var *like;
	struct sql_name table;
	const char *column;
	bool is_array; /* %TYPE[] or %ROWTYPE[] */
	bool constant, not_null;
	bool shadows; /* a declaration hides an outer variable */
	/* Of an output argument: the input of the same name, whose
	 * value it shows until it is assigned; or NULL. */
	const struct pl_var *namesake;
	const struct sql_name *collation; /* or NULL */
	struct pl_cursor *cursor;         /* or NULL */
	struct pl_sql *initial;           /* or NULL */
	struct pl_var *next;              /* of the same block */
};

/* Parameter i + 1 of a statement is the variable params[i]. */
struct pl_param {
	const struct pl_var *var;
	struct sql_variable *binding;
};

/* An SQL statement, or an expression as a SELECT. */
struct pl_sql {
	uint32_t index; /* among those of the program */
	const struct sql_stmt *stmt;
	const char *text;
	bool is_expression;
	struct pl_param *params;
	uint32_t n_params;
	/* WHERE CURRENT OF a variable. `stmt` refers to cursor_name, which the
	 * interpreter fills in before each run. */
	const struct pl_var *cursor;
	char *cursor_name;
};

struct pl_exprs {
	struct pl_sql **items;
	uint32_t n, cap;
};

/* One step from a value to a part of it: a field, or a run of subscripts. */
struct pl_step {
	const char *field; /* NULL: subscripts */
	/* A lower and an upper bound for each subscript; either may be NULL. */
	struct pl_exprs bounds;
	uint32_t colons; /* bit i: subscript i has a colon */
	struct pl_step *next;
};

/* A variable, or a part of one. */
struct pl_target {
	const struct pl_var *var;
	struct pl_step *path; /* or NULL */
	int item;             /* GET DIAGNOSTICS: an enum pl_item */
	struct pl_target *next;
};

/* Parts of an error, for RAISE ... USING and GET DIAGNOSTICS. */
enum pl_item {
	PL_SQLSTATE,
	PL_MESSAGE,
	PL_DETAIL,
	PL_HINT,
	PL_COLUMN,
	PL_CONSTRAINT,
	PL_DATATYPE,
	PL_TABLE,
	PL_SCHEMA,
	PL_CONTEXT,
	PL_ROW_COUNT,
	PL_ROUTINE_OID,
	PL_CALL_STACK
};
#define PL_RAISE_OPTIONS PL_CONTEXT

enum pl_level {
	PL_DEBUG,
	PL_LOG,
	PL_INFO,
	PL_NOTICE,
	PL_WARNING,
	PL_EXCEPTION
};

struct pl_raise {
	enum pl_level level;
	const char *condition; /* a name or an SQLSTATE, or NULL */
	const char *format;    /* or NULL */
	struct pl_sql *options[PL_RAISE_OPTIONS];
	uint32_t repeated; /* bit i: option i was given twice */
};

extern const char *const sql_pl_raise_options[PL_RAISE_OPTIONS];

/* A branch of IF or CASE, or an exception handler. */
struct pl_branch {
	struct pl_sql *test; /* NULL: ELSE */
	const char **conditions;
	uint32_t n_conditions;
	struct pl_stmt *body;
	struct pl_branch *next;
};

enum pl_kind {
	PL_BLOCK,       /* vars, body, branches, var (SQLSTATE, then SQLERRM) */
	PL_ASSIGN,      /* targets, sql */
	PL_IF,          /* branches */
	PL_CASE,        /* branches; var and sql for an operand */
	PL_LOOP,        /* body; sql for WHILE */
	PL_FOR_INTEGER, /* var, args (from, to, [step]), reverse, body */
	PL_FOR_QUERY,   /* targets, query, body */
	PL_FOR_CURSOR,  /* cursor, args, var (also in targets), body */
	PL_FOREACH,     /* targets, slice, sql, body */
	PL_EXIT,        /* leaves, [sql] */
	PL_CONTINUE,    /* leaves, [sql] */
	PL_RETURN,      /* [sql] */
	PL_RETURN_NEXT, /* [sql] */
	PL_RETURN_QUERY, /* query */
	PL_RAISE,        /* raise (NULL: raise again), args */
	PL_ASSERT,       /* sql, args (the message) */
	PL_PERFORM,      /* query */
	PL_SQL,          /* query, [targets], strict */
	PL_DIAGNOSTICS,  /* targets, stacked */
	PL_OPEN,     /* cursor; args if it is bound, else scroll and query */
	PL_FETCH,    /* cursor, fetch, [sql] (the count), [targets] */
	PL_CLOSE,    /* cursor */
	PL_COMMIT,   /* chain */
	PL_ROLLBACK, /* chain */
	PL_NULL
};

/* A query is `sql`. If `dynamic`, sql computes its text and args are USING. */
struct pl_stmt {
	enum pl_kind kind;
	int line;
	struct pl_sql *sql;
	struct pl_exprs args;
	struct pl_target *targets;
	struct pl_var *vars, *var;
	struct pl_branch *branches;
	struct pl_stmt *body;
	struct str body_text; /* of a loop */
	const struct pl_stmt *leaves;
	struct pl_raise *raise;
	const struct pl_var *cursor;
	struct sql_fetch *fetch;
	enum pl_scroll scroll;
	uint32_t slice;
	bool dynamic, strict, reverse, stacked, chain;
	bool ends_early; /* of a loop: a statement in its body leaves it */
	struct pl_stmt *next;
};

struct pl_program {
	struct pl_stmt *block;
	struct pl_var **vars;
	uint32_t n_vars, n_sql;
	const struct pl_var *found; /* follows the arguments and $0 */
	bool print_strict_params;
};

/* Parses f->body, which is valid UTF-8, and the SQL in it. 42601 for syntax
 * errors, 0A000 for constructs that the interpreter lacks. */
struct err *sql_pl_parse(
    struct arena *a, const struct pl_function *f, struct pl_program **out);

struct pl_function sql_pl_function_copy(
    struct arena *a, const struct pl_function *f);
uint32_t sql_pl_count_outputs(const struct pl_function *f);
/* The expression of a SELECT with one target; else NULL. */
const struct sql_expr *sql_pl_only_target(const struct pl_sql *sql);

/* ---- direct.c ---- */

/* A simple expression reads no table and returns exactly one value. */
struct pl_simple {
	struct expr *expr; /* column i is variable i; NULL: it is not simple */
	bool mutable;      /* it calls a function that is not immutable */
	bool has_effects;  /* it may run statements or change the session */
	/* It calls a STABLE routine, which reads with its caller's snapshot. */
	bool needs_snapshot;
};

/* The simple form of `sql`, which was prepared as `pr`; made in `a`. */
struct pl_simple sql_pl_simplify(struct arena *a, const struct ex_env *ex,
    const struct pl_sql *sql, const struct sql_prepared *pr);
/* e with an immutable cast that does what sql_pl_convert would; else NULL. */
struct expr *sql_pl_cast(struct arena *a, const struct ex_env *ex,
    struct expr *e, struct sql_declared to);

/* ---- conditions.c ---- */

bool sql_pl_is_sqlstate(const char *text);
/* The SQLSTATE of a condition name or SQLSTATE; 42704. */
struct err *sql_pl_condition(
    struct arena *a, const char *condition, const char **sqlstate);
/* Whether a handler for the condition, or "others", catches this SQLSTATE. */
bool sql_pl_catches(const char *condition, const char *sqlstate);

/* ---- convert.c ---- */

/* Converts a value as an assignment does: by an assignment cast, field by field
 * for a row, and otherwise through its text form. */
struct err *sql_pl_convert(struct arena *a, const struct ex_env *ex,
    struct val v, struct sql_declared to, struct val *out);
/* Whether that applies a cast of CREATE CAST. */
bool sql_pl_has_user_cast(uint32_t from, uint32_t to);
/* Reads the part of *container that a step's subscripts select into *part, or
 * with `replace` puts *part there. `bounds` are the values of step->bounds. */
struct err *sql_pl_subscript(struct arena *a, const struct sql_env *env,
    const struct pl_step *step, const struct val *bounds, bool replace,
    struct val *container, struct val *part);

#endif
