/* Resolves the operator class of an index column, and checks its options. */
#ifndef SQL_DEFINE_BIND_OPCLASS_H
#define SQL_DEFINE_BIND_OPCLASS_H

#include "sql/constraint/opclass.h"
#include "sql/sql.h"

/* Sets the class and its options for out->type. A recording environment notes
 * the class's extension. 42704, 42804, 22023. */
struct err *sql_bind_opclass(struct arena *a, const struct sql_env *env,
    const struct sql_index_method *m, const struct sql_index_elem *el,
    struct cl_index_column *out);

/* A numeric option of an index or of an operator class. */
struct sql_number_option {
	const char *name;
	double min, max;
	bool real;
	int step; /* of an integer; 0 stands for 1 */
};
struct err *sql_check_number_option(
    struct arena *a, const struct sql_number_option *o, const char *text);

/* Whether the method, which may be NULL, exists in the current database. */
bool sql_has_index_method(
    const struct sql_env *env, const struct sql_index_method *m);

#endif
