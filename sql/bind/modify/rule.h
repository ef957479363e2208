/* Rewrite rules on INSERT, UPDATE and DELETE (doc/internals/rules.md).
 *
 * The rules of a statement's target turn it into a list of *products*: their
 * actions, and the statement itself unless a rule replaces it. Each product is
 * bound as a statement of its own, which binds its source again. */
#ifndef SQL_BIND_MODIFY_RULE_H
#define SQL_BIND_MODIFY_RULE_H

#include "sql/bind/rule_rows.h"
#include "sql/bind/stored_rule.h"

struct sql_product {
	const struct sql_stmt *stmt;
	/* The rule whose action this is, and the statement that the rule has
	 * rewritten. Both are NULL for the client's statement. */
	const struct sql_rule *rule;
	const struct sql_product *source;
	/* The conditional INSTEAD rules of its target, which take rows from it.
	 */
	const struct sql_rule *diverting;
	uint32_t n_diverting;
	bool returns; /* it computes the client's RETURNING list */
};

struct sql_products {
	struct sql_product *items; /* in order of execution */
	uint32_t n, cap;
	bool rewritten; /* false: no rule applies, and there are no items */
};

/* How rules affect the binding of one change. */
struct sql_rewriting {
	const struct sql_product *product;
	/* A source: the rule that reads its rows, or NULL for none. */
	const struct sql_rule *reader;
	struct sql_rule_rows *own; /* of a source, once it is bound */
	/* An action: the rows that it joins, and their change. Else NULL. */
	struct sql_rule_rows *rows;
	const struct sql_change *source;
};

/* ---- rule_expand.c ---- */

struct err *sql_parse_rule(struct arena *a, const struct cl_catalog *c,
    const struct cl_rule *stored, struct sql_rule *out);
/* The RETURNING list of a statement; it is empty for a query. */
struct sql_targets sql_returning_of(const struct sql_stmt *s);
/* Lists the products of a statement. 42P17 if rules lead back to themselves. */
struct err *sql_apply_rules(
    struct sql_bind *b, const struct sql_stmt *s, struct sql_products *out);
/* The one product of a change in WITH, or NULL if no rule applies. 0A000 unless
 * there is exactly one. */
struct err *sql_apply_rules_in_with(struct sql_bind *b,
    const struct sql_stmt *s, const struct sql_product **out);

/* ---- rule_bind.c ---- */

/* Sets the kind of `out`, and its query or its change. */
struct err *sql_bind_product(
    struct sql_bind *b, const struct sql_product *p, struct sql_plan *out);
/* Binds a change as it is written, only for its errors and parameters. */
struct err *sql_bind_unapplied(
    struct sql_bind *b, const struct sql_stmt *s, struct sql_change **out);
/* Binds an action over `rows`, in the environment of its rule. */
struct err *sql_bind_action(struct sql_bind *b, const struct sql_stmt *action,
    struct sql_rewriting *w, struct sql_plan *out);
/* Steps of the binders of changes; they do nothing without ch->rewriting. The
 * first follows RETURNING, and the second all clauses. */
struct err *sql_rule_returning(struct sql_bind *b, struct sql_change *ch);
struct err *sql_rule_conditions(struct sql_bind *b, struct sql_change *ch);
/* Turns the VALUES of an action, which are bound over q, into a query. */
struct err *sql_rule_values(
    struct sql_bind *b, struct sql_change *ch, struct sql_query *q);

/* ---- rule_define.c ---- */

/* Gives PostgreSQL's errors for CREATE RULE. Nothing of the result can run. */
sql_rule_binder sql_bind_stored_rule;
/* Checks a CREATE RULE, and makes the stored form of its text. */
struct err *sql_rule_define(struct arena *a, const struct sql_env *env,
    const struct cl_object *relation, const struct sql_stmt *s,
    struct cl_rule *out);

#endif
