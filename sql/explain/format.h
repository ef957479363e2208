/* The output formats of EXPLAIN. A format gets the steps of the plan in
 * preorder, and then the summary. */
#ifndef SQL_EXPLAIN_FORMAT_H
#define SQL_EXPLAIN_FORMAT_H

#include "sql/exec/meter.h"

/* A node that has a title, with the work of the untitled nodes above it. */
struct sql_shown_step {
	const struct sql_node *node;
	const struct sql_node *parent; /* NULL at the top */
	int depth;
	/* The name of the subplan that it is a top step of, or NULL. A subplan
	 * has several if its runs had different plans. */
	const char *subplan;
	bool begins_subplan;
	bool counted; /* `actual` is to be shown */
	struct sql_actual actual;
};

struct sql_shown_summary {
	uint64_t planning_us, execution_us;
	const struct sql_trigger_use *triggers;
	const char *serialize; /* the format of that option, or NULL */
	uint64_t serialized;   /* bytes of the result's DataRow messages */
	uint64_t serialize_us;
};

struct sql_explain_output {
	struct buf text;
	const struct sql_plan *options;
	bool shows_remote; /* round trips and waits */
	/* The form of the releases before 0.4.0: rows are totals, and keys are
	 * strings in JSON. */
	bool level_9;
	bool level_8;    /* the text has no estimates either */
	bool exact_rows; /* with two decimals, as since version 18 */
	int open;        /* JSON: steps whose objects are not closed yet */
};

struct sql_explain_format {
	void (*step)(
	    struct sql_explain_output *o, const struct sql_shown_step *s);
	void (*end)(
	    struct sql_explain_output *o, const struct sql_shown_summary *s);
};

extern const struct sql_explain_format sql_explain_text, sql_explain_json;

static inline const char *
sql_shown_name(const struct sql_explain_output *o, const struct sql_prop *p)
{
	return o->level_9 && strcmp(p->name, "Hash Key") == 0 ? "Group Key"
							      : p->name;
}

/* As in PostgreSQL, rows and times are shown as the mean of one loop. */
static inline unsigned long long
sql_rows_per_loop(uint64_t rows, uint64_t loops)
{
	return loops ? (rows + loops / 2) / loops : 0;
}

static inline void
sql_put_rows(struct buf *b, const struct sql_explain_output *o, uint64_t rows,
    uint64_t loops)
{
	if (o->exact_rows)
		buf_printf(b, "%.2f", loops ? (double)rows / (double)loops : 0);
	else
		buf_printf(b, "%llu", sql_rows_per_loop(rows, loops));
}

static inline double
sql_ms_per_loop(uint64_t us, uint64_t loops)
{
	return loops ? (double)us / 1000 / (double)loops : 0;
}

static inline double
sql_ms(uint64_t us)
{
	return sql_ms_per_loop(us, 1);
}

static inline unsigned long long
sql_kb(uint64_t bytes)
{
	return (bytes + 1023) / 1024;
}

#endif
