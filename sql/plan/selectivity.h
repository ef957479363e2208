/* Selectivity: the fraction of a table's rows that satisfy conditions
 * (doc/internals/access-paths.md). */
#ifndef SQL_PLAN_SELECTIVITY_H
#define SQL_PLAN_SELECTIVITY_H

#include "sql/plan/statistics.h"
#include "sql/plan/tree.h"

/* What the planner knows of one table. Statistics are fetched on first use. */
struct sql_profile {
	struct sql_exec *x;
	const struct sql_rel *rel;
	double rows; /* at least 1 */
	bool fetched;
	const struct sql_statistics *statistics;
	const struct cl_table *described; /* by them: the table or its parent */
	uint32_t trials; /* sample rows on which a condition may be tried */
	/* Set by each estimate that has no current statistics to rest on. */
	bool guessed;
};

/* A column or an expression that conditions compare with constants. */
struct sql_subject {
	const struct expr *e; /* without a cast that keeps the order */
	uint32_t column;      /* its id; 0: an expression */
};

enum sql_clause_kind { SQL_CLAUSE_VALUES, SQL_CLAUSE_RANGE, SQL_CLAUSE_OTHER };

struct sql_clause_bound {
	const struct val *v; /* NULL: there is none */
	bool inclusive;
};

/* A condition in the form that statistics answer. */
struct sql_clause {
	enum sql_clause_kind kind;
	struct sql_subject subject; /* of OTHER: the whole condition */
	bool unknown;               /* the constants only stand in for values */
	const struct val *values;   /* a NULL among them means IS NULL */
	uint32_t n_values;
	struct sql_clause_bound lo, hi; /* without both: IS NOT NULL */
	double fraction;                /* set by sql_clauses_fraction */
	bool combined; /* `fraction` accounts for correlated clauses */
};

struct sql_clauses {
	struct sql_clause *items;
	uint32_t n, cap;
};

/* ---- profile.c ---- */
void sql_profile_open(
    struct sql_profile *p, struct sql_exec *x, const struct sql_rel *r);
/* The same for the choice of a path. One of many small partitions is described
 * by its parent, so that planning asks for no row count of each. */
void sql_profile_open_roughly(
    struct sql_profile *p, struct sql_exec *x, const struct sql_rel *r);
/* These return NULL if nothing was collected. */
const struct sql_statistics *sql_profile_statistics(struct sql_profile *p);
const struct sql_column_statistics *sql_profile_column(
    struct sql_profile *p, uint32_t column);
const struct sql_distribution *sql_profile_values(
    struct sql_profile *p, struct sql_subject s);
/* Returns the fraction of the rows that are newer than the statistics. */
double sql_profile_growth(const struct sql_profile *p);
struct sql_subject sql_subject_of(
    const struct sql_rel *r, const struct expr *e);
bool sql_subject_is_unique(const struct sql_profile *p, struct sql_subject s);
/* Returns the number of values, at least 1. */
double sql_subject_distinct(struct sql_profile *p, struct sql_subject s);
/* Returns the position of the subject among the object's keys, or n_keys. */
uint32_t sql_extended_position(const struct sql_profile *p,
    const struct sql_extended_statistics *object, struct sql_subject s);

/* ---- distribution.c ---- */
/* Estimates a clause of values or a range, apart from all others. */
double sql_clause_fraction(struct sql_profile *p, const struct sql_clause *c);
/* If the subject is an order key, returns the distribution of its text, if any,
 * and sets *locale. */
const struct sql_distribution *sql_collated_values(
    struct sql_profile *p, struct sql_subject s, struct str *locale);
/* Whether a value of the clause's subject satisfies it. */
bool sql_clause_admits(
    struct sql_exec *x, const struct sql_clause *c, struct val v);

/* ---- correlation.c ---- */
/* Corrects the fractions of clauses whose subjects are not independent. */
void sql_clauses_correlate(struct sql_profile *p, struct sql_clauses *all);
/* Returns the number of combinations of values of up to 32 subjects. */
double sql_subjects_distinct(
    struct sql_profile *p, const struct sql_subject *s, uint32_t n);

/* ---- sample_trial.c ---- */
/* Both evaluate e on the row sample, and return false if that is impossible or
 * tells nothing. If no row passes, *fraction only gets an upper bound. */
bool sql_trial_fraction(
    struct sql_profile *p, const struct expr *e, double *fraction);
bool sql_trial_distinct(
    struct sql_profile *p, const struct expr *e, double *distinct);

/* ---- selectivity.c ---- */
/* Adds a clause, or narrows an earlier one with the same subject. */
void sql_clauses_add(
    struct sql_profile *p, struct sql_clauses *to, struct sql_clause c);
void sql_clauses_add_condition(
    struct sql_profile *p, struct sql_clauses *to, const struct expr *e);
double sql_clauses_fraction(struct sql_profile *p, struct sql_clauses *all);
double sql_condition_fraction(struct sql_profile *p, const struct expr *e);
/* Whether an operand of the condition is a sql_sample. */
bool sql_has_unknown_operand(const struct expr *e);

#endif
