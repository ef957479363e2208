/* How a file adds relations and functions to the system schemas.
 *
 *   static struct err *
 *   fill_planets(struct gw_fill *f)
 *   {
 *           gw_set_int(f, "oid", 3);
 *           gw_set_text(f, "name", "Earth");
 *           return gw_emit(f);
 *   }
 *   static const struct gw_relation relations[] = {
 *       {.oid = 12345, .name = "pg_planets", .fill = fill_planets,
 *           .columns = "oid oid!*, name name!, moons text[]"}};
 *   GW_RELATIONS(planets);
 *
 * The file also needs the line RELATIONS(planets) in gateway/builtin.def. */
#ifndef GATEWAY_SYSTEM_RELATION_H
#define GATEWAY_SYSTEM_RELATION_H

#include "expr/func_define.h"
#include "sql/bind/system.h"

struct gw_fill;
struct gw_session;

/* ---- declaring ---- */

struct gw_relation {
	uint32_t oid;
	const char *schema; /* NULL: pg_catalog */
	const char *name;
	/* "name type, ...", with the names of pg_type and [] for arrays. After
	 * the type, ! means NOT NULL and * marks a key: an OID, integer or name
	 * that `fill` can look up (gw_key_oid, gw_key_name). + marks a coarse
	 * key (sql/virtual.h). @ marks the name or OID of the schema that has
	 * the object from which the row is made (gw_wants_schema). */
	const char *columns;
	/* Emits the rows; it may wait. NULL: there are none, or `query` has
	 * them. */
	struct err *(*fill)(struct gw_fill *f);
	const char *query; /* of a view in SQL text */
	uint32_t row_type; /* OIDs in pg_type; 0: sql/bind/system_row.h */
	uint32_t array_type;
	uint32_t rows;       /* typical number, for the planner; 0: 1,000 */
	uint32_t visibility; /* this and the next: sql/virtual.h */
	bool of_roles;
	bool is_table;   /* pg_class shows a table instead of a view */
	bool shared;     /* the same in all databases */
	bool restricted; /* only superusers may read it */
	/* The first version that has it, if not 15. */
	uint32_t since;
	/* Its column with passwords, which only superusers and their views may
	 * read. */
	const char *secret;
};

/* The start of the entry of a base relation. */
#define GW_TABLE(oid_, name_, row_type_, array_type_)                          \
	.oid = oid_, .name = name_, .row_type = row_type_,                     \
	.array_type = array_type_, .is_table = true

struct gw_relations {
	const struct gw_relation *p;
	size_t n;
};
/* Ends a file that has a table named `relations`. */
#define GW_RELATIONS(x)                                                        \
	const struct gw_relations gw_relations_##x = {                         \
	    relations, sizeof relations / sizeof *relations}
/* Ends a file that has a table named `funcs` (expr/func_define.h). They are
 * stable or volatile. One outside pg_catalog is named "schema.function". */
#define GW_FUNCTIONS(x) EX_FUNCS(gw_functions_##x)

/* ---- the registry ---- */

struct gw_system {
	struct sql_virtual table;
	const struct gw_relation *def;
	uint32_t schema;               /* its id; 0 for schema skaidb */
	uint64_t not_null;             /* bits by column */
	uint32_t row_type, array_type; /* OIDs in pg_type; 0: none */
	/* The form for a later version whose columns differ (versions.h). */
	const struct gw_system *newer;
	uint32_t version; /* the first that has this form */
};

/* gateway/builtin.c adds all relations before main, and then indexes them. */
void gw_system_add(const struct gw_relations *list);
void gw_system_index(void);

/* Given the oldest form of a relation or NULL, returns the form for the
 * version; NULL if that has none. */
const struct gw_system *gw_system_as(
    const struct gw_system *s, uint32_t version);

/* Each returns the oldest form, or NULL if there is no such relation. */
const struct gw_system *gw_system_at(size_t n);
const struct gw_system *gw_system_by_oid(uint32_t oid);
const struct gw_system *gw_system_by_name(uint32_t schema, struct str name);
/* The system relation that an unqualified name means under the search path. */
const struct gw_system *gw_system_visible(
    const struct sql_env *env, struct str name);
/* For sql_env.find_virtual. */
const struct sql_virtual *gw_system_find(
    struct arena *a, const struct sql_env *env, const struct sql_name *name);

/* ---- filling ---- */

struct gw_fill {
	struct gw_session *session;
	const struct sql_env *env;
	const struct cl_catalog *catalog; /* the statement's snapshot */
	struct sql_source *source;
	struct arena *arena;   /* lasts as long as the rows; for errors, too */
	struct arena *scratch; /* gw_emit resets it */
	const struct sql_virtual_key *key; /* being looked up; NULL: a scan */
	/* The only schemas whose rows the query needs, sorted; NULL: all. */
	const uint32_t *schemas;
	uint32_t n_schemas;
	/* The rest belongs to fill.c. */
	const struct gw_system *system;
	struct sql_virtual_rows *out;
	struct val *row, *blank;
	uint32_t at;
	const struct sql_virtual_key *keys;
	uint32_t emitted;
};

/* For sql_virtual.fill. */
struct err *gw_system_fill(const struct sql_virtual *t,
    const struct sql_env *env, struct sql_source *source, struct arena *a,
    struct sql_virtual_rows *out);

/* Whether only rows with one value in this key column are wanted. `fill` is
 * called once for each such value. It may ignore the key, because gw_emit drops
 * the rows that have another value. */
bool gw_key_oid(const struct gw_fill *f, const char *column, uint32_t *oid);
bool gw_key_name(const struct gw_fill *f, const char *column, struct str *name);
/* Whether the query may need rows about the objects of this schema. */
bool gw_wants_schema(const struct gw_fill *f, uint32_t schema);
/* Whether the query reads the column. Ask before computing a costly value. */
bool gw_wants(struct gw_fill *f, const char *column);

/* Set a column of the next row; fastest in the order of the columns. One that
 * is not set is NULL, or zero, false or empty if it is NOT NULL. What a value
 * points to must last until gw_emit. A column that only another version of
 * PostgreSQL has is ignored. */
void gw_set(struct gw_fill *f, const char *column, struct val v);
/* Integers, OIDs, reg* types, xid, timestamps and floating-point numbers. */
void gw_set_int(struct gw_fill *f, const char *column, int64_t i);
void gw_set_bool(struct gw_fill *f, const char *column, bool b);
void gw_set_char(struct gw_fill *f, const char *column, char c);
void gw_set_str(struct gw_fill *f, const char *column, struct str s);
/* Leaves the column NULL for 0. */
void gw_set_time(struct gw_fill *f, const char *column, uint64_t wall_us);
/* Leaves the column NULL for an empty text. */
void gw_set_nonempty(struct gw_fill *f, const char *column, struct str text);
/* NULL leaves the column as it is. */
void gw_set_text(struct gw_fill *f, const char *column, const char *s);
/* An array or vector of integers or OIDs; an array of strings. */
void gw_set_ints(
    struct gw_fill *f, const char *column, const uint32_t *v, uint32_t n);
void gw_set_strs(
    struct gw_fill *f, const char *column, const struct str *v, uint32_t n);
/* Ends the row. It may yield, and fails if the statement is cancelled. */
struct err *gw_emit(struct gw_fill *f) MUST_USE;

/* ---- functions ---- */

/* What the body of a function sees of its session. Do not copy it. */
struct gw_caller {
	struct gw_session *session;
	const struct cl_catalog *catalog; /* the statement's snapshot */
	struct sql_env env;               /* with the current search path */
	struct ex_env ex;
	uint32_t path[16];
};
/* 0A000 where there is no session. */
struct err *gw_caller_of(const struct ex_ctx *ctx, struct gw_caller *out);

#endif
