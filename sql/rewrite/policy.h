/* Row-level security: binds the policies of a table
 * (doc/internals/policies-and-view-updates.md).
 *
 * A *table row* is a base row that has the columns of one table in table order.
 * Policies are bound over it. */
#ifndef SQL_REWRITE_POLICY_H
#define SQL_REWRITE_POLICY_H

#include "sql/bind/bind_int.h"

/* The letters of cl_policy.command. */
enum sql_policy_command {
	SQL_POLICY_ALL = '*',
	SQL_POLICY_SELECT = 'r',
	SQL_POLICY_INSERT = 'a',
	SQL_POLICY_UPDATE = 'w',
	SQL_POLICY_DELETE = 'd'
};

/* One mention of a table whose policies apply. */
struct sql_secured {
	const struct cl_table *table;
	const struct sql_env *env;
	uint32_t definer; /* as in sql_bind */
	bool locked;      /* the UPDATE policies have been added */
};

/* One condition that the policies put on a row. */
struct sql_policy_test {
	struct expr *condition; /* over the table row */
	const char *name;       /* of a restrictive policy; else NULL */
};

struct sql_policy_tests {
	struct sql_policy_test *items;
	uint32_t n, cap;
};

/* Finds out whether policies apply to the table when `definer` uses it; *out is
 * NULL if not. 42501 if they do and row_security is off. */
struct err *sql_policies_apply(struct sql_bind *b, const struct cl_table *t,
    uint32_t definer, struct sql_secured **out);
/* Whether the policy is for this command and for the role that uses the table.
 */
bool sql_policy_applies(const struct sql_secured *s, const struct cl_policy *p,
    enum sql_policy_command command);
/* Binds the policies for a command: first one test for all permissive ones,
 * then the restrictive ones by name. With `new_row`, WITH CHECK takes the place
 * of USING where a policy has it. 42P17 if the policies read themselves. */
struct err *sql_bind_policies(struct sql_bind *b, const struct sql_secured *s,
    enum sql_policy_command command, bool new_row,
    struct sql_policy_tests *out);
/* Adds the USING conditions for a command to *filter, over the table row. */
struct err *sql_policy_filter(struct sql_bind *b, const struct sql_secured *s,
    enum sql_policy_command command, struct expr **filter);

/* Sets r->security of a table in the FROM of q from its SELECT policies. */
struct err *sql_secure_rel(
    struct sql_bind *b, struct sql_query *q, struct sql_rel *r);
/* Adds its UPDATE policies, for FOR UPDATE and its like. */
struct err *sql_secure_locked(
    struct sql_bind *b, struct sql_query *q, struct sql_rel *r);

/* ---- the stored form ---- */

/* Binds a condition of a new policy, which `text` spells, and records it. */
struct err *sql_policy_define(struct arena *a, const struct sql_env *env,
    const struct cl_object *table, const struct sql_expr *e, struct str text,
    struct cl_stored_sql *out);
/* Binds such a condition, which has no subquery, over the table row. */
struct err *sql_policy_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_stored_sql *sql,
    struct expr **out);
/* Makes the query over which a condition of a policy on `t` is bound. b->env is
 * that of the stored text. */
struct err *sql_policy_query(
    struct sql_bind *b, const struct cl_table *t, struct sql_query **out);

/* As sql_query_of_table, for a table as stored SQL sees it: the columns that it
 * has gained since have their places in the table row too. */
struct err *sql_stored_row_query(struct sql_bind *b, const struct cl_table *t,
    const char *alias, struct sql_query **out);

#endif
