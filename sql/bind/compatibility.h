/* The parameter by which a program asks for the behaviour of the release that
 * it was written for, where a later release behaves differently by default.
 * Every role may set it, so it must never weaken an access check or a
 * durability guarantee. doc/manual/release-changes.md lists its effects. */
#ifndef SQL_BIND_COMPATIBILITY_H
#define SQL_BIND_COMPATIBILITY_H

#include "sql/sql.h"
#include "upgrade/catalog/compat.h"

#define SQL_COMPATIBILITY_SETTING EX_COMPAT_SETTING

/* Releases, by their feature level. */
enum sql_release {
	SQL_RELEASE_2 = 2,
	SQL_RELEASE_8 = 8,
	SQL_RELEASE_9 = 9,
	SQL_RELEASE_10 = 10,
	SQL_RELEASE_11 = 11
};

/* Whether this value of the parameter names the release or an earlier one. */
bool sql_compatibility_includes(const char *value, enum sql_release release);
/* The same for the session's value. It is false for SQL of the catalog, which
 * must mean the same to every session. */
bool sql_written_for(
    struct arena *a, const struct sql_env *env, enum sql_release release);

/* For an error or a wait that a program of that release did not meet. */
#define SQL_RELEASE_10_HINT                                                    \
	"A program written for skaidb 0.4.0 keeps its behaviour "              \
	"with " SQL_COMPATIBILITY_SETTING " = 10."
#define SQL_RELEASE_11_HINT                                                    \
	"A program written for skaidb 0.5.0 keeps its behaviour "              \
	"with " SQL_COMPATIBILITY_SETTING " = 11."
/* These append that sentence to the error's hint, and return `e`. */
struct err *sql_hint_release_10(struct err *e);
struct err *sql_hint_release_11(struct err *e);

/* Whether the session's new objects get the rules of CL_FEATURE_EXACT_TYPES. */
bool sql_creates_exact_types(struct arena *a, const struct sql_env *env);
/* Whether a domain, or an array of it, has them. The rules belong to the
 * domain, so that an index and a query agree however old their texts are. */
bool sql_domain_is_exact(const struct cl_catalog *c, uint32_t domain);
/* The domain's modifier if it is exact; otherwise -1. */
int32_t sql_exact_typmod(const struct cl_catalog *c, uint32_t domain);

#endif
