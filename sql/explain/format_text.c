/* EXPLAIN as lines of text. Plan viewers parse the parentheses behind a title,
 * so these have exactly PostgreSQL's form. */
#include <inttypes.h>

#include "sql/explain/explain_cost.h"
#include "sql/explain/format.h"

static void
begin_detail(struct buf *b, int depth)
{
	buf_printf(b, "%*s", 6 * depth + 2, "");
}

static void
put_actual(struct sql_explain_output *o, const struct sql_actual *a)
{
	struct buf *b = &o->text;

	if (!a->loops) {
		buf_str(b, STR(" (never executed)"));
		return;
	}
	buf_str(b, STR(" (actual "));
	if (o->options->timing)
		buf_printf(b, "time=%.3f..%.3f ",
		    sql_ms_per_loop(a->first_us, a->loops),
		    sql_ms_per_loop(a->spent.us, a->loops));
	buf_str(b, STR("rows="));
	sql_put_rows(b, o, a->rows, a->loops);
	buf_printf(b, " loops=%" PRIu64 ")", a->loops);
}

static void
put_totals(struct sql_explain_output *o, const struct sql_actual *a)
{
	struct buf *b = &o->text;

	buf_printf(b, " (actual rows=%" PRIu64, a->rows);
	if (a->loops > 1)
		buf_printf(b, " loops=%" PRIu64, a->loops);
	if (o->shows_remote && a->spent.round_trips)
		buf_printf(b, " round trips=%" PRIu64, a->spent.round_trips);
	buf_u8(b, ')');
}

static void
put_remote(struct sql_explain_output *o, const struct sql_shown_step *s)
{
	const struct sql_spent *spent = &s->actual.spent;
	struct sql_waits waits = {0};
	struct buf *b = &o->text;

	if (o->options->timing)
		waits = spent->waits;
	if (!spent->round_trips && !waits.remote_us && !waits.lock_us)
		return;
	begin_detail(b, s->depth);
	buf_str(b, STR("Remote:"));
	if (spent->round_trips)
		buf_printf(b, " round trips=%" PRIu64, spent->round_trips);
	if (waits.remote_us)
		buf_printf(b, " wait=%.3f", sql_ms(waits.remote_us));
	if (waits.lock_us)
		buf_printf(b, " lock wait=%.3f", sql_ms(waits.lock_us));
	buf_u8(b, '\n');
}

static void
put_step(struct sql_explain_output *o, const struct sql_shown_step *s)
{
	struct sql_node_estimate e = sql_explain_costs(s->node);
	struct buf *b = &o->text;

	if (s->begins_subplan)
		buf_printf(b, "  %s\n", s->subplan);
	if (s->depth)
		buf_printf(b, "%*s->  ", 6 * s->depth - 4, "");
	buf_str(b, str_c(s->node->title));
	if (o->options->costs && !o->level_8)
		buf_printf(b, "  (cost=%.2f..%.2f rows=%.0f width=%u)",
		    e.startup, e.total, e.rows, e.width);
	if (s->counted && o->level_9)
		put_totals(o, &s->actual);
	else if (s->counted)
		put_actual(o, &s->actual);
	buf_u8(b, '\n');
	for (const struct sql_prop *p = s->node->props; p; p = p->next) {
		if (!p->text || p->json_only)
			continue;
		begin_detail(b, s->depth);
		buf_printf(b, "%s: %s\n", sql_shown_name(o, p), p->text);
	}
	if (!s->counted || o->level_9)
		return;
	if (s->actual.removed) {
		begin_detail(b, s->depth);
		buf_printf(b, "Rows Removed by Filter: %llu\n",
		    sql_rows_per_loop(s->actual.removed, s->actual.loops));
	}
	if (o->shows_remote)
		put_remote(o, s);
}

/* Names are unique only within a relation. */
static bool
spans_relations(const struct sql_trigger_use *t)
{
	for (; t && t->next; t = t->next)
		if (strcmp(t->relation, t->next->relation) != 0)
			return true;
	return false;
}

static void
put_triggers(struct sql_explain_output *o, const struct sql_trigger_use *t)
{
	bool qualified = spans_relations(t);
	struct buf *b = &o->text;

	for (; t; t = t->next) {
		buf_printf(b, "Trigger %s%s%s:", t->name,
		    qualified ? " on " : "", qualified ? t->relation : "");
		if (o->options->timing)
			buf_printf(b, " time=%.3f", sql_ms(t->us));
		buf_printf(b, " calls=%" PRIu64 "\n", t->calls);
	}
}

static void
put_end(struct sql_explain_output *o, const struct sql_shown_summary *s)
{
	struct buf *b = &o->text;

	/* SERIALIZE is newer than that form, and needs the summary. */
	if (o->level_9 && !s->serialize)
		return;
	if (o->options->summary)
		buf_printf(
		    b, "Planning Time: %.3f ms\n", sql_ms(s->planning_us));
	put_triggers(o, s->triggers);
	if (s->serialize) {
		buf_str(b, STR("Serialization: "));
		if (o->options->timing)
			buf_printf(
			    b, "time=%.3f ms  ", sql_ms(s->serialize_us));
		buf_printf(b, "output=%llukB  format=%s\n",
		    sql_kb(s->serialized), s->serialize);
	}
	if (o->options->summary && o->options->analyze)
		buf_printf(
		    b, "Execution Time: %.3f ms\n", sql_ms(s->execution_us));
}

const struct sql_explain_format sql_explain_text = {put_step, put_end};
