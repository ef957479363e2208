/* SQL: statement text in, rows out, over a table source.
 *
 *   text --sql_parse--> struct sql_stmt (ast.h) --sql_prepare--> struct
 *   sql_prepared --sql_open--> struct sql_cursor --sql_next--> rows
 *
 * Queries and data changes (SELECT, VALUES, INSERT, UPDATE, DELETE, EXPLAIN)
 * run here; every other statement is a *utility*: it is parsed here and carried
 * out by the gateway, which finds its tree in sql_prepared.stmt. */
#ifndef SQL_SQL_H
#define SQL_SQL_H

#include "expr/text/charset.h"
#include "sql/ast/ast.h"
#include "sql/source.h"
#include "sql/virtual.h"

/* Limits a client cannot raise. */
#define SQL_TEXT_MAX        (64u << 20)
#define SQL_PARAMS_MAX      65535u
#define SQL_COLUMNS_OUT_MAX 1664u

struct ex_func;
struct sql_body;
struct sql_deferred;
struct sql_prepared;
struct sql_steps; /* routine/steps.h */
struct sql_stored_names;
struct sql_trigger_data; /* ast/ast_trigger.h */

/* Running totals of the time that a session has waited. */
struct sql_waits {
	uint64_t remote_us; /* for other processes, except for locks */
	uint64_t lock_us;
};

struct sql_env {
	const struct cl_catalog *catalog;
	uint32_t database;
	/* The database whose locale applies instead, while a definition or a
	 * routine's body of that database is bound; or 0. */
	uint32_t locale_of;
	const uint32_t *path; /* schema ids, in order of search */
	uint32_t n_path;
	uint32_t role;   /* whose privileges count; 0: a superuser's */
	bool skips_temp; /* pg_temp is searched only if the path lists it */
	bool refuses_policies; /* row_security is off */
	bool in_cascade;       /* FORCE ROW LEVEL SECURITY has no effect */
	uint32_t postgres; /* the version that the session sees; 0 means 15 */
	/* Set while SQL of the catalog is bound (bind/stored.h), else NULL. */
	struct sql_stored_names *stored;
	/* The virtual table of that name, if need be made in `a`; NULL: none.
	 * May be NULL itself. */
	const struct sql_virtual *(*find_virtual)(struct arena *a,
	    const struct sql_env *env, const struct sql_name *name);
	/* Set while the body of an SQL function is bound, else NULL. */
	const struct sql_body *body;
	const struct ex_env *ex;
	/* What results are converted to; NULL: they stay in UTF-8. */
	const struct ex_charset *client_charset;
	/* The result formats as in Bind: none (text), one for all columns, or
	 * one for each. A nonzero format is binary. */
	const uint16_t *formats;
	uint32_t n_formats;
	/* WHERE CURRENT OF: the primary key of the cursor's current row of t.
	 * It may lock the row: FOR UPDATE if `excludes_sharers`, and else FOR
	 * NO KEY UPDATE. It is called with ex->arg. NULL: there are no cursors.
	 */
	struct err *(*current_of)(void *arg, struct arena *a,
	    const char *cursor, const struct cl_table *t, bool excludes_sharers,
	    struct str *key);
	/* Whether the client may use the objects of another database, apart
	 * from privileges. It is called with ex->arg. NULL: it may. */
	struct err *(*may_visit)(
	    void *arg, struct arena *a, const struct cl_database *db);
	/* Whether the planner may read rows through the index. NULL: it may. */
	bool (*may_use_index)(void *arg, const struct cl_index *index);
	void *may_use_index_arg;
	/* Whether rows that are inserted into `root` may go to its partition
	 * `leaf`. NULL: they may. */
	struct err *(*may_route)(const struct sql_env *env, struct arena *a,
	    const struct cl_table *root, const struct cl_table *leaf);
	/* Returns the source for the next product of rules, which sees the
	 * writes of the earlier ones. NULL: the statement's source does. */
	struct sql_source *(*next_source)(
	    const struct sql_env *env, const struct sql_prepared *product);
	struct sql_part_cache *partitions; /* partition/cache.h; may be NULL */
	bool for_cursor; /* a query gets sql_prepared.row_keys */
	bool for_table;  /* its columns become those of a new table */
	bool simplified; /* and have the types of simplified_type.h */
	size_t row_max;  /* row_size_max */
	bool no_params;  /* a simple query: $1 does not exist */
	bool
	    simple_query; /* of a client: it gets the rows of a rule's SELECT */
	size_t memory_max; /* of one statement's sorts and groups; 0: 256 MiB */
	size_t work_mem;   /* of one sort or store before it spills; 0: 4 MiB */
	const struct spill *spill; /* temporary files; NULL: none */
	size_t batch_bytes; /* rows that are inserted together; 0: 8 MiB */
	bool no_pushdown;   /* nodes evaluate no filter, aggregate or top-k */
	uint32_t disabled;  /* bits of enum sql_method (plan/methods.h) */
	uint32_t join_collapse_limit; /* 1: joins keep their written order */
	/* The snapshot may be older than the constraints, so rewrites rely
	 * neither on unique indexes nor on NOT NULL. */
	bool old_snapshot;
	/* The checks that wait for COMMIT (constraint/deferred.h). NULL: all
	 * are made when the statement ends. */
	struct sql_deferred *deferred;
	bool replica; /* session_replication_role: foreign keys are ignored */
	bool applies; /* for a subscription: UPDATE may set identity columns */
	/* Runs a stored trigger function; it is called with ex->arg. For a
	 * BEFORE ROW or INSTEAD OF trigger, *out is a record of the relation's
	 * row type, or NULL. The result and errors are in `a`. */
	struct err *(*run_trigger)(void *arg, struct arena *a,
	    const struct sql_trigger_data *data, struct val *out);
	/* Runs all the steps, and batches their requests where it can. It is
	 * called with ex->arg. NULL: there is no session. */
	struct err *(*run_steps)(
	    void *arg, struct arena *a, const struct sql_steps *steps);
	/* Returns the session's totals, which count from the first call until
	 * the client's statement ends. It is called with ex->arg. NULL: there
	 * is no session. */
	struct sql_waits (*waits)(void *arg);
	/* Runs a foreign key's action with `owner` as the current role of the
	 * session and of `env`. NULL: there is no session. */
	struct err *(*cascade_as)(const struct sql_env *env, uint32_t owner,
	    struct err *(*action)(void *arg), void *arg);
	/* The trigger call that this statement is directly in, or NULL. The
	 * statement can read its transition tables. */
	const struct sql_trigger_data *trigger;
	void (*notice)(void *arg, struct err *e); /* WARNING, NOTICE */
	void *notice_arg;
	bool no_predictions; /* routines may do anything (routine/effects.h) */
};

/* Statements of a string, in order; none for an empty one. Text must be valid
 * UTF-8 without NUL (22021 otherwise). Syntax errors: 42601 with position. */
struct err *sql_parse(
    struct arena *a, struct str text, struct sql_stmt **stmts, size_t *n);

struct sql_column_out {
	const char *name;
	uint32_t type;
	int32_t typmod;
	uint32_t table; /* for plain columns of a table, else 0 */
	int16_t attnum;
	uint32_t domain; /* that the value was declared with, or 0 */
};

/* A column that a write to an open table brings along. */
struct sql_new_column {
	uint32_t table;
	const char *name;
	uint32_t type;
};

/* Value `at` of a result row, after its visible columns, is the primary key of
 * the row of this table that it was made from. */
struct sql_row_key {
	uint32_t table;
	uint32_t at;
	bool routed; /* the key begins with the id of a partition or child */
};

struct sql_exact_column;
struct sql_need;
struct sql_plan;

struct sql_prepared {
	const struct sql_stmt *stmt;
	bool utility;
	uint64_t catalog; /* version it was bound against */
	const char *tag;  /* "SELECT", "INSERT 0", "CREATE TABLE", ... */
	uint32_t n_params;
	uint32_t *params; /* type OIDs, inferred where the client gave none */
	/* Set for those whose domain has a modifier; NULL if there are none. */
	struct sql_declared *param_domains;
	/* Set for those that got their type from such a column
	 * (bind/modify/exact_cast.h); NULL if there are none. */
	const struct sql_exact_column **exact_params;
	uint32_t n_columns;
	struct sql_column_out
	    *columns;         /* 0 columns and !returns_rows: NoData */
	uint32_t *collations; /* of the columns of a SELECT; else NULL */
	bool returns_rows;
	bool writes;
	bool indivisible; /* its writes cannot be committed in batches */
	bool locks;       /* FOR UPDATE or its like, of any query in it */
	bool calls_volatile;
	bool calls_routines; /* it may run a stored routine, even indirectly */
	/* It may fire triggers, also through foreign keys; and some of those
	 * may run statements or wait for COMMIT. */
	bool fires_triggers, triggers_run_sql;
	/* Either is refused in a read-only transaction, by this name. */
	const char *verb;
	/* Open tables: env->catalog has to have them before sql_open, for which
	 * the statement is prepared again. */
	uint32_t n_new;
	struct sql_new_column *new_columns;
	struct sql_row_key *row_keys;
	uint32_t n_row_keys;
	struct sql_plan *plan;
	struct expr **pins; /* of BEGIN ATOMIC PARTITION */
	struct expr *call;  /* of CALL (routine/call.h) */
	struct expr *as_of; /* for sql_system_time; NULL: no such clause */
	/* The privileges that each execution requires (bind/privilege.h). */
	const struct sql_need *needs;
	/* A built-in function has another effect than to draw a value. */
	bool has_side_effects;
};

/* `given` are the client's parameter types (0 = infer). The prepared statement
 * lives in `a`, which must also hold stmt. For utilities that return rows
 * (SHOW, SHOW TABLES, DESCRIBE, EXPLAIN) the columns are filled in. */
struct err *sql_prepare(struct arena *a, const struct sql_env *env,
    const struct sql_stmt *stmt, const uint32_t *given, uint32_t n_given,
    struct sql_prepared **out);

struct sql_cursor;

/* `a` must outlive the cursor. */
struct err *sql_open(struct arena *a, const struct sql_env *env,
    const struct sql_prepared *p, const struct val *params, uint32_t n,
    struct sql_source *src, struct sql_cursor **out);
/* The caller is about to take n rows, and may stop there; 0: all that come. A
 * query that locks its rows then locks no others. */
void sql_ask(struct sql_cursor *c, uint64_t n);
/* Whether the first row of the query has needed all of its input. */
bool sql_has_read_input(const struct sql_cursor *c);
/* The next result row (n_columns values); *vals NULL at the end. The values
 * live in `row` or in the cursor, until the next call on it; the caller resets
 * `row` between rows. Changes are carried out, all of them, at the first
 * call. Errors live in the arena given to sql_open. */
struct err *sql_next(
    struct sql_cursor *c, struct arena *row, struct val **vals);
/* Rows returned or changed so far, for the command tag. */
uint64_t sql_rows(const struct sql_cursor *c);
/* Returns whether it is certain that the cursor reads no `wanted` partition or
 * child through the table with this OID. It allocates nothing. */
bool sql_cursor_prunes(const struct sql_cursor *c, uint32_t oid,
    bool (*wanted)(const void *arg, const struct cl_table *t), const void *arg);
void sql_close(struct sql_cursor *c);

/* ---- names, for utilities ---- */
/* The OID and typmod of a type as written; 42704, 0A000 for arrays and other
 * types that only PostgreSQL has. */
struct err *sql_type_resolve(struct arena *a, const struct sql_typename *t,
    uint32_t *type, int32_t *typmod);
/* A type as written, which may be a user's. Values of a domain have its base
 * type. */
struct sql_declared {
	uint32_t type;
	int32_t typmod;
	uint32_t domain; /* the OID of a domain or of its array type; or 0 */
};
struct err *sql_type_find(struct arena *a, const struct sql_env *env,
    const struct sql_typename *t, struct sql_declared *out);
/* Resolves COLLATE n for a value of that type. If n is NULL, *number stays as
 * it is. 42804, 42704. */
struct err *sql_check_collation(struct arena *a, const struct sql_env *env,
    const struct sql_name *n, uint32_t type, uint32_t *number);
/* A table by the session's search path; `a.b` is schema.table, or table b of
 * database a when there is no schema a. 42P01 with position; 42809 for virtual
 * tables, which are read by queries only. */
struct err *sql_find_table(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, const struct cl_table **out);
/* The same for what is to be changed: 42809 for a sequence. */
struct err *sql_find_target(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, const struct cl_table **out);
/* A table, a sequence or an index. */
struct err *sql_find_relation(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, const struct cl_object **out);
/* The relation that an unqualified name means: pg_temp comes first, unless the
 * search path gives it another place. NULL: none. */
const struct cl_object *sql_visible_relation(
    const struct sql_env *env, struct str name);
/* A name as nextval() and regclass read it: a.b, "A".b; 42602. */
struct err *sql_name_read(
    struct arena *a, struct str text, struct sql_name *out);

/* The virtual table of that name; NULL: none. */
const struct sql_virtual *sql_find_virtual(
    struct arena *a, const struct sql_env *env, const struct sql_name *name);

/* 23505 on the primary key, for a row of values by table column. */
struct err *sql_duplicate_error(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct val *vals);
/* The values that a condition `column = given` on a key column finds: none when
 * no value of its type equals it; in an open table each encoding of an equal
 * value, first the one that `given` itself is stored with. */
#define SQL_KEY_VALUES_MAX 12
struct sql_key_value {
	const struct cl_column *column;
	struct val given; /* of unknown type: a literal without one */
	uint32_t n;
	struct val vals[SQL_KEY_VALUES_MAX];
};
struct err *sql_key_values(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct sql_key_value *kv);

/* ---- for COPY, which has no tree of its own ---- */
/* Columns of a COPY: ids by the names given (or all visible ones). */
struct err *sql_copy_columns(struct arena *a, const struct cl_table *t,
    const struct sql_copy *copy, uint32_t **ids, uint32_t *n);
/* An inserter that takes rows of values for those columns, which they fit:
 * defaults, NOT NULL, hidden keys; writes in batches. */
struct sql_inserter;
struct err *sql_insert_begin(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const uint32_t *ids, uint32_t n,
    struct sql_source *src, struct sql_inserter **out);
/* COPY ... WHERE: only rows that pass are inserted. Call it before the first
 * row. */
struct err *sql_insert_where(
    struct sql_inserter *in, const struct sql_expr *where);
/* Declares that the values have the domains of their columns already. */
void sql_insert_in_domains(struct sql_inserter *in);
/* Computes the default of the column of value i, in `a`; 22P04 if it has none.
 */
struct err *sql_insert_default(
    struct sql_inserter *in, struct arena *a, uint32_t i, struct val *out);
struct err *sql_insert_row(struct sql_inserter *in, const struct val *vals);
/* The number of rows that have not passed WHERE. */
uint64_t sql_insert_excluded(const struct sql_inserter *in);
/* Whether it fires no trigger, and no function of it depends on the table. */
bool sql_insert_is_plain(const struct sql_inserter *in);
struct err *sql_insert_end(struct sql_inserter *in, uint64_t *rows);

/* As sql_prepared.triggers_run_sql, for COPY FROM (CL_TRIGGER_INSERT) and
 * TRUNCATE (CL_TRIGGER_TRUNCATE). */
bool sql_triggers_run_sql(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, uint32_t event);

/* For TRUNCATE in a transaction: deletes every row, and does nothing about
 * foreign keys. */
struct err *sql_delete_all(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct sql_source *src);

/* Binds and evaluates argument i of an EXECUTE of p. */
struct err *sql_eval_argument(struct arena *a, const struct sql_env *env,
    const struct sql_expr *e, const struct sql_prepared *p, uint32_t i,
    struct val *out);

static inline struct sql_declared
sql_param_type(const struct sql_prepared *p, uint32_t i)
{
	return p->param_domains && p->param_domains[i].domain
		   ? p->param_domains[i]
		   : (struct sql_declared){p->params[i], -1, 0};
}

/* What BEGIN ATOMIC PARTITION pins its i-th column to, with the type that the
 * value has by itself; a string has none (EX_UNKNOWN). */
struct err *sql_pin_value(struct arena *a, const struct sql_env *env,
    const struct sql_prepared *begin, uint32_t i, const struct val *params,
    struct val *out);
/* SQL text of an expression tree, normalised, for the catalog. */
char *sql_deparse(struct arena *a, const struct sql_expr *e);

/* Whether an identifier in the SQL text is spelled as `name`. */
bool sql_text_names(struct arena *a, struct str text, struct str name);

/* ---- indexes ---- */
/* Fills in what CREATE INDEX says of a table's index: schema, table, columns,
 * inputs, predicate; *names: what each column lends to the index's name.
 * PostgreSQL's errors: 42703, 42704, 42P17, 42804 ... */
struct err *sql_bind_index(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_create_index *ci,
    struct cl_index *out, struct str **names);
/* 42704 when values of the type have no order, which keys need. */
struct err *sql_check_ordered(struct arena *a, uint32_t type);
/* "a, lower(b) DESC": what it is ordered by. */
struct str sql_index_columns(
    struct arena *a, const struct cl_table *t, const struct cl_index *index);

/* ---- defaults that draw from sequences ---- */
/* A copy of e in which constant arguments of nextval() and its like name their
 * sequences by id: what the catalog keeps. 42P01 with position. */
struct sql_pinned {
	struct sql_expr *expr;
	uint32_t *ids; /* of the tables or sequences named */
	uint32_t n;
};
struct err *sql_pin_sequences(struct arena *a, const struct sql_env *env,
    const struct sql_expr *e, struct sql_pinned *out);
/* Text of a default that draws from this sequence. */
char *sql_default_sequence(struct arena *a, uint32_t id);
/* The next sequence that a stored default names; *at from 0. 0: no more. */
uint32_t sql_default_next_sequence(struct str text, size_t *at);
/* The same default, with another sequence in the place of this one. */
struct str sql_default_renumber(
    struct arena *a, struct str text, uint32_t from, uint32_t to);
/* A default as people see it, names in place of ids. */
struct str sql_default_shown(
    struct arena *a, const struct sql_env *env, struct str text);

/* ---- small things ---- */
bool sql_column_visible(const struct cl_column *c);

#endif
