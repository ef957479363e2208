/* EXPLAIN as JSON, with PostgreSQL's names and types of members. */
#include <inttypes.h>

#include "expr/json/to_json.h"
#include "sql/explain/explain_cost.h"
#include "sql/explain/format.h"

/* ---- members ---- */

/* An object that is being written. */
struct object {
	struct buf *b;
	int level; /* of the indentation of its members */
	bool has_members;
};

static void
put_line(struct buf *b, int level, const char *text)
{
	buf_printf(b, "\n%*s%s", 2 * level, "", text);
}

static void
put_key(struct object *j, const char *key)
{
	if (j->has_members)
		buf_u8(j->b, ',');
	j->has_members = true;
	put_line(j->b, j->level, "");
	json_quote(j->b, str_c(key));
	buf_str(j->b, STR(": "));
}

static void
put_text(struct object *j, const char *key, const char *text)
{
	put_key(j, key);
	json_quote(j->b, str_c(text));
}

static void
put_count(struct object *j, const char *key, uint64_t count)
{
	put_key(j, key);
	buf_printf(j->b, "%" PRIu64, count);
}

static void
put_time(struct object *j, const char *key, double ms)
{
	put_key(j, key);
	buf_printf(j->b, "%.3f", ms);
}

static void
put_items(struct buf *b, const struct sql_prop *p)
{
	buf_u8(b, '[');
	for (uint32_t i = 0; i < p->n_items; i++) {
		if (i)
			buf_str(b, STR(", "));
		json_quote(b, str_c(p->items[i]));
	}
	buf_u8(b, ']');
}

/* ---- the properties of a step ---- */

static bool
is_named(const struct sql_prop *p, const char *name)
{
	return p && p->text && strcmp(p->name, name) == 0;
}

/* Returns the first property with this name from p on, or NULL. */
static const struct sql_prop *
find_prop(const struct sql_prop *p, const char *name)
{
	while (p && !is_named(p, name))
		p = p->next;
	return p;
}

static bool
is_grouping(const struct sql_prop *p)
{
	return is_named(p, "Group Key") || is_named(p, "Hash Key");
}

/* Writes the grouping sets that begin at p, and returns the property after
 * them. Each hashed set has its own object, and adjacent other sets share one.
 */
static const struct sql_prop *
put_grouping_sets(struct object *step, const struct sql_prop *p)
{
	struct buf *b = step->b;

	put_key(step, "Grouping Sets");
	buf_u8(b, '[');
	while (is_grouping(p)) {
		struct object j = {b, step->level + 2, false};
		bool hashed = is_named(p, "Hash Key"), more = true;

		put_line(b, step->level + 1, "{");
		put_key(&j, hashed ? "Hash Keys" : "Group Keys");
		for (buf_u8(b, '['); more; p = p->next) {
			more = !hashed && is_named(p->next, "Group Key");
			put_line(b, j.level + 1, "");
			put_items(b, p);
			if (more)
				buf_u8(b, ',');
		}
		put_line(b, j.level, "]");
		put_line(b, step->level + 1, is_grouping(p) ? "}," : "}");
	}
	put_line(b, step->level, "]");
	return p;
}

/* Returns the conjunction of a step's filters, up to its `last` one. */
static const char *
all_filters(
    struct arena *a, const struct sql_prop *props, const struct sql_prop *last)
{
	struct buf b = {.arena = a};

	for (const struct sql_prop *p = props; p && p != last; p = p->next)
		if (is_named(p, "Filter"))
			buf_printf(&b, "%s AND ", p->text);
	return b.len ? arena_printf(a, "(%s%s)", buf_cstr(&b), last->text)
		     : last->text;
}

/* The text format can repeat a line, but an object must not repeat a member.
 * Grouping sets and filters are combined. Of other properties, such as those
 * that each rescan adds, the last one counts. */
static void
put_props(struct object *j, const struct sql_prop *props)
{
	for (const struct sql_prop *p = props, *next; p; p = next) {
		next = p->next;
		if (!p->text)
			continue;
		if (is_grouping(p) && is_grouping(next)) {
			next = put_grouping_sets(j, p);
		} else if (find_prop(next, p->name)) {
			continue;
		} else if (is_named(p, "Filter")) {
			put_text(
			    j, p->name, all_filters(j->b->arena, props, p));
		} else if (p->items) {
			put_key(j, p->name);
			put_items(j->b, p);
		} else {
			put_text(j, p->name, p->text);
		}
	}
}

/* The level 9 release wrote one string for each line of the text format. */
static void
put_lines(const struct sql_explain_output *o, struct object *j,
    const struct sql_prop *p)
{
	for (; p; p = p->next)
		if (p->text && !p->json_only)
			put_text(j, sql_shown_name(o, p), p->text);
}

/* ---- steps ---- */

/* Closes the open steps at `depth` and below. The list of plans that holds the
 * step at `depth` stays open. */
static void
close_steps(struct sql_explain_output *o, int depth)
{
	while (o->open > depth) {
		put_line(&o->text, 2 * o->open--, "}");
		if (o->open > depth)
			put_line(&o->text, 2 * o->open + 1, "]");
	}
}

static struct object
open_step(struct sql_explain_output *o, int depth)
{
	struct buf *b = &o->text;

	if (o->open > depth) {
		close_steps(o, depth);
		buf_u8(b, ',');
	} else if (o->open > 0) {
		put_key(&(struct object){b, 2 * o->open + 1, true}, "Plans");
		buf_u8(b, '[');
	} else {
		buf_u8(b, '[');
		put_line(b, 1, "{");
	}
	o->open++;
	put_line(b, 2 * o->open, depth ? "{" : "\"Plan\": {");
	return (struct object){b, 2 * o->open + 1, false};
}

/* A title without the relation and the index that it names. */
static const char *
node_type(struct arena *a, const char *title)
{
	const char *end = title;

	while (*end && strncmp(end, " on ", 4) != 0 &&
	       strncmp(end, " using ", 7) != 0)
		end++;
	return arena_cstr(a, str_of(title, (size_t)(end - title)));
}

/* Returns NULL unless the step is a join. */
static const char *
join_type(const char *type)
{
	static const char *const kinds[] = {"Right Semi", "Right Anti", "Semi",
	    "Anti", "Full", "Left", "Right"};

	if (!strstr(type, " Join") && strcmp(type, "Nested Loop") != 0)
		return NULL;
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (strstr(type, kinds[i]))
			return kinds[i];
	return "Inner";
}

static const char *
relationship(const struct sql_shown_step *s, bool first)
{
	struct str parent = str_c(s->parent->title);

	if (s->subplan)
		return str_has_prefix(str_c(s->subplan), STR("CTE "))
			   ? "InitPlan"
			   : "SubPlan";
	if (str_eq(parent, STR("Append")) ||
	    str_eq(parent, STR("Merge Append")))
		return "Member";
	if (str_has_prefix(parent, STR("Subquery Scan")))
		return "Subquery";
	return first ? "Outer" : "Inner";
}

static void
put_costs(struct object *j, const struct sql_node *n)
{
	struct sql_node_estimate costs = sql_explain_costs(n);

	put_key(j, "Startup Cost");
	buf_printf(j->b, "%.2f", costs.startup);
	put_key(j, "Total Cost");
	buf_printf(j->b, "%.2f", costs.total);
	put_count(j, "Plan Rows", (uint64_t)costs.rows);
	put_count(j, "Plan Width", costs.width);
}

static void
put_actual(const struct sql_explain_output *o, struct object *j,
    const struct sql_actual *a)
{
	if (o->options->timing) {
		put_time(j, "Actual Startup Time",
		    sql_ms_per_loop(a->first_us, a->loops));
		put_time(j, "Actual Total Time",
		    sql_ms_per_loop(a->spent.us, a->loops));
	}
	put_key(j, "Actual Rows");
	sql_put_rows(j->b, o, a->rows, a->loops);
	put_count(j, "Actual Loops", a->loops);
	if (a->removed)
		put_count(j, "Rows Removed by Filter",
		    sql_rows_per_loop(a->removed, a->loops));
	if (!o->shows_remote)
		return;
	put_count(j, "Round Trips", a->spent.round_trips);
	if (o->options->timing) {
		put_time(
		    j, "Remote Wait Time", sql_ms(a->spent.waits.remote_us));
		put_time(j, "Lock Wait Time", sql_ms(a->spent.waits.lock_us));
	}
}

static void
put_step(struct sql_explain_output *o, const struct sql_shown_step *s)
{
	const char *type = node_type(o->text.arena, s->node->title);
	bool first = o->open == s->depth;
	struct object j = open_step(o, s->depth);

	put_text(&j, "Node Type", type);
	put_text(&j, "Description", s->node->title);
	if (s->parent)
		put_text(&j, "Parent Relationship", relationship(s, first));
	if (s->subplan)
		put_text(&j, "Subplan Name", s->subplan);
	if (join_type(type))
		put_text(&j, "Join Type", join_type(type));
	if (o->options->costs)
		put_costs(&j, s->node);
	if (s->counted)
		put_actual(o, &j, &s->actual);
	if (o->level_9)
		put_lines(o, &j, s->node->props);
	else
		put_props(&j, s->node->props);
}

/* ---- the summary ---- */

static void
put_triggers(struct object *top, bool timing, const struct sql_trigger_use *t)
{
	put_key(top, "Triggers");
	buf_u8(top->b, '[');
	for (; t; t = t->next) {
		struct object j = {top->b, top->level + 2, false};

		put_line(j.b, top->level + 1, "{");
		put_text(&j, "Trigger Name", t->name);
		put_text(&j, "Relation", t->relation);
		if (timing)
			put_time(&j, "Time", sql_ms(t->us));
		put_count(&j, "Calls", t->calls);
		put_line(j.b, top->level + 1, t->next ? "}," : "}");
	}
	put_line(top->b, top->level, "]");
}

static void
put_serialization(
    struct object *top, bool timing, const struct sql_shown_summary *s)
{
	struct object j = {top->b, top->level + 1, false};

	put_key(top, "Serialization");
	buf_u8(j.b, '{');
	if (timing)
		put_time(&j, "Time", sql_ms(s->serialize_us));
	put_count(&j, "Output Volume", sql_kb(s->serialized));
	put_text(&j, "Format", s->serialize);
	put_line(j.b, top->level, "}");
}

static void
put_end(struct sql_explain_output *o, const struct sql_shown_summary *s)
{
	const struct sql_plan *options = o->options;
	struct object top = {&o->text, 2, true};

	close_steps(o, 0);
	if (options->summary)
		put_time(&top, "Planning Time", sql_ms(s->planning_us));
	if (options->analyze)
		put_triggers(&top, options->timing, s->triggers);
	if (s->serialize)
		put_serialization(&top, options->timing, s);
	if (options->summary && options->analyze)
		put_time(&top, "Execution Time", sql_ms(s->execution_us));
	put_line(top.b, 1, "}");
	put_line(top.b, 0, "]");
}

const struct sql_explain_format sql_explain_json = {put_step, put_end};
