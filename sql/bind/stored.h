/* SQL that the catalog stores (doc/internals/stored-definitions.md).
 *
 * A definition is first bound in a recording environment, which notes what
 * every name in it resolved to. Each later binding resolves names by those
 * notes alone, so the text keeps its meaning. */
#ifndef SQL_BIND_STORED_H
#define SQL_BIND_STORED_H

#include "sql/sql.h"

struct sql_stored_names {
	struct arena *arena;
	const struct sql_env *session; /* the environment of the statement */
	const struct sql_stored_names *up; /* of the text that uses this one */
	uint32_t view;                     /* whose text this is, or 0 */
	bool recording;
	bool converting; /* it adds missing notes on fields and literals */
	bool bare; /* of a default or index: no settings, no notes on relations
		    */
	bool skips_constants; /* the values of reg* literals do not matter */
	struct sql_column_uses *uses; /* column_use.h; or NULL */
	const struct cl_reference *references;
	uint32_t n, cap;
	struct sql_trace *trace; /* trace.h; NULL: none is kept */
};

/* Copies of env, in `a`. */
struct sql_env *sql_recording_env(struct arena *a, const struct sql_env *env);
struct sql_env *sql_stored_env(
    struct arena *a, const struct sql_env *env, const struct cl_stored_sql *s);
/* The same for a definition of an object in that schema. It keeps the order of
 * its own database, also in a session of another one. */
struct sql_env *sql_relation_env(struct arena *a, const struct sql_env *env,
    uint32_t schema, const struct cl_stored_sql *s);
/* What the catalog keeps of a text that was bound in a recording env. */
struct cl_stored_sql sql_recorded(const struct sql_env *env, struct str text);

/* 55000 if env is recording and the cluster is below that feature level. Every
 * gateway binds stored text again, so it may use only what all of them have. */
struct err *sql_stored_need_level(
    struct arena *a, const struct sql_env *env, uint32_t level, int position);
/* The version whose system catalogs the text sees. Stored text keeps
 * the version under which it was written. Ask only about a relation whose
 * columns differ, because this takes a note. */
uint32_t sql_catalogs_version(const struct sql_env *env);
/* Whether the text follows the rules of CL_FEATURE_EXACT_TYPES. Rows,
 * partitions and keys rely on older definitions and routines keeping their
 * meaning. Ask only where the rules differ, because this takes a note. */
bool sql_has_exact_types(struct arena *a, const struct sql_env *env);
/* Whether a definition has that note. */
bool sql_notes_exact_types(const struct cl_stored_sql *sql);
/* For sql_rules_version (version.h), and the version that references note. */
uint32_t sql_stored_version(struct sql_stored_names *s);
uint32_t sql_noted_version(const struct cl_reference *references, uint32_t n);
/* Keeps a decision of the binder under this label. A recording text gets `now`,
 * and a note if that is not `usual`. Later it gets the same answer again. */
bool sql_stored_choice(
    struct sql_stored_names *s, struct str label, bool usual, bool now);

/* Parses a stored expression.  XX001 if it is none. */
struct err *sql_stored_expr(
    struct arena *a, struct str text, const struct sql_expr **out);

/* ---- for name resolution ---- */

/* The note on a name of a type or of a relation; NULL if there is none. */
const struct cl_reference *sql_stored_find(
    const struct sql_stored_names *s, bool type, const struct sql_name *n);
/* Takes a note, if env is recording. */
void sql_stored_note_relation(const struct sql_env *env,
    const struct sql_name *n, const struct cl_object *o);
/* The text calls a function of this extension. The note has no name. */
void sql_stored_note_extension(const struct sql_env *env, uint32_t id);
/* The same for a member whose name had this qualifier, which may be NULL. */
void sql_stored_note_member(
    const struct sql_env *env, uint32_t extension, const char *qualifier);
void sql_stored_note_type(const struct sql_env *env, const struct sql_name *n,
    uint32_t oid, uint32_t schema);
/* The text depends on this column of `t`, which may be NULL. */
void sql_stored_note_column(
    const struct sql_env *env, const struct cl_table *t, uint32_t column);
/* Whether notes of CL_FEATURE_BOUND_DEFINITIONS are being taken. */
bool sql_stored_binds(const struct sql_stored_names *s);
/* Returns a new note, which is valid until the next one is taken. */
struct cl_reference *sql_stored_append(struct sql_stored_names *s,
    enum cl_kind kind, struct str qualifier, struct str name);
void sql_stored_list_columns(
    struct arena *a, struct cl_reference *r, const struct cl_object *o);
/* The noted value of a literal of a reg* type; false if there is none. */
bool sql_stored_recall(
    struct sql_stored_names *s, uint32_t reg, struct str text, uint32_t *id);
void sql_stored_remember(
    struct sql_stored_names *s, uint32_t reg, struct str text, uint32_t id);
/* The present name of the constraint of `t` that ON CONFLICT names. */
const char *sql_stored_constraint(
    const struct sql_env *env, const struct cl_table *t, const char *written);
/* The schema by which the text may qualify the columns of a relation: "" if it
 * names none, and `now` if the text is not a stored one. */
const char *sql_stored_schema(
    const struct sql_env *env, const struct sql_name *n, const char *now);
/* The relation that a note means; NULL if it is gone. */
const struct cl_object *sql_stored_relation(
    const struct cl_catalog *c, const struct cl_reference *r);
/* The table as the text sees it: under the name and with the columns that it
 * had when the text was stored. */
const struct cl_table *sql_stored_table(const struct sql_env *env,
    const struct sql_name *n, const struct cl_table *t);

/* The note on a table or view in stored SQL that is bound again; or NULL. */
const struct cl_reference *sql_stored_note_on(
    const struct sql_env *env, uint32_t relation);

#endif
