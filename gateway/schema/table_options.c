#include "gateway/schema/table_options.h"

#include "cluster/options.h"
#include "cluster/zones.h"
#include "expr/datetime/datetime.h"
#include "gateway/schema/sharding.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/parse/annotation.h"

#define DURATION_MAX (1000 * 365 * DT_DAY)

enum type {
	COUNT,    /* uint32_t */
	NODES,    /* gw_placing.nodes */
	ZONES,    /* struct str, a zone list */
	ZONE,     /* struct str */
	NEGATED,  /* bool, true if the option is off */
	DURATION, /* int64_t, in microseconds */
	/* These have no field: the statement reads them with the key. */
	SERIES_KEY,
	TIME_COLUMN,
	DISTRIBUTION,
	SHARDING
};

#define PLACEMENT(f) GW_GROUP_PLACEMENT, .at = offsetof(struct gw_placing, f)
#define SERIES(f)    GW_GROUP_SERIES, .at = offsetof(struct cl_series, f)
/* Compiles only for a struct str, which begins with `p`. */
#define STORED(f) .stored = offsetof(struct cl_placement, f.p)

/* In the order of pg_class.reloptions. A field of 0 means the default. */
static const struct descriptor {
	const char *name;
	enum type type;
	enum gw_option_group group;
	size_t at;     /* of the field in the group's struct */
	size_t stored; /* of the same text in struct cl_placement; 0: none */
	unsigned bit, excludes; /* GW_PLACE_: its own, and those it resets */
	int64_t least;          /* of a DURATION: 0 or a second */
	bool fixed;
} options[] = {
    {"replication", COUNT, PLACEMENT(replication), .bit = GW_PLACE_REPLICATION,
	.excludes = GW_PLACE_NODES},
    {"nodes", NODES, PLACEMENT(n_nodes), .bit = GW_PLACE_NODES,
	.excludes = GW_PLACE_REPLICATION | GW_PLACE_ZONES},
    {"zones", ZONES, PLACEMENT(zones), STORED(zones), .bit = GW_PLACE_ZONES,
	.excludes = GW_PLACE_NODES},
    {"leader_zone", ZONE, PLACEMENT(leader_zone), STORED(leader_zone),
	.bit = GW_PLACE_LEADER_ZONE},
    {"series_key", SERIES_KEY, GW_GROUP_SERIES, .fixed = true},
    {"time_column", TIME_COLUMN, GW_GROUP_SERIES, .fixed = true},
    {"retention", DURATION, SERIES(retention_us)},
    {"ooo", DURATION, SERIES(late_us)},
    {"chunk_interval", DURATION, SERIES(window_us), .least = DT_SEC,
	.fixed = true},
    {"distribute_by", DISTRIBUTION, .group = GW_GROUP_LAYOUT},
    {"sharding", SHARDING, .group = GW_GROUP_LAYOUT},
    {"witness", NEGATED, PLACEMENT(unmirrored), .fixed = true},
};

#define EACH_OPTION(d)                                                         \
	for (const struct descriptor *d = options;                             \
	     (d) < options + sizeof options / sizeof *options; (d)++)
#define FIELD(type, base, at) (*(type *)(void *)((char *)(base) + (at)))
#define VALUE(type, base, at)                                                  \
	(*(const type *)(const void *)((const char *)(base) + (at)))

static const struct descriptor *
find(const char *name)
{
	EACH_OPTION (d)
		if (strcmp(d->name, name) == 0)
			return d;
	return NULL;
}

enum gw_option_group
gw_option_group(const struct sql_option *o)
{
	const struct descriptor *d = o->space ? NULL : find(o->name);

	return d ? d->group : GW_GROUP_NONE;
}

bool
gw_option_is_fixed(const struct sql_option *o)
{
	return find(o->name)->fixed;
}

/* ---- parsing ---- */

struct err *
gw_option_unknown(struct arena *a, const struct sql_option *o)
{
	if (o->space)
		return GW_OPTION_ERR(
		    a, o, "unrecognized parameter namespace \"%s\"", o->space);
	return GW_OPTION_ERR(a, o, "unrecognized parameter \"%s\"", o->name);
}

struct err *
gw_option_repeated(struct arena *a, const struct sql_option *o)
{
	return GW_OPTION_ERR(
	    a, o, "parameter \"%s\" specified more than once", o->name);
}

struct err *
gw_option_names(
    struct arena *a, const struct sql_option *o, const char ***out, uint32_t *n)
{
	const char *whole;
	char *text, *save = NULL;

	*n = 0;
	if (o->kind == SQL_OPT_LIST) {
		*out = NEW_N(a, const char *, o->list.n + 1);
		for (; *n < o->list.n; ++*n) {
			(*out)[*n] = sql_option_word(o->list.items[*n]);
			if (!(*out)[*n])
				return GW_OPTION_ERR(a, o,
				    "option \"%s\" takes a list of names",
				    o->name);
		}
	} else {
		TRY(sql_option_text(a, o, &whole));
		text = arena_strdup(a, whole);
		*out = NEW_N(a, const char *, strlen(text) + 1);
		for (char *w = strtok_r(text, ", ", &save); w;
		     w = strtok_r(NULL, ", ", &save))
			(*out)[(*n)++] = w;
	}
	return *n ? NULL
		  : GW_OPTION_ERR(
			a, o, "option \"%s\" must not be empty", o->name);
}

struct err *
gw_option_count(struct arena *a, const struct sql_option *o, uint32_t *out)
{
	int64_t n;

	TRY(sql_option_int(a, o, &n));
	if (n < 1)
		return GW_OPTION_ERR(a, o, "%s must be at least 1", o->name);
	if (n > UINT32_MAX)
		return GW_OPTION_ERR(a, o, "%s is out of range", o->name);
	*out = (uint32_t)n;
	return NULL;
}

static struct err *
read_nodes(
    struct arena *a, const struct sql_option *o, struct gw_placing *place)
{
	const char **names;
	struct str *nodes;
	uint32_t n;

	TRY(gw_option_names(a, o, &names, &n));
	if (n > CL_COPIES_MAX)
		return GW_OPTION_ERR(
		    a, o, "option \"nodes\" lists too many nodes");
	nodes = NEW_N(a, struct str, n);
	for (uint32_t i = 0; i < n; i++) {
		nodes[i] = str_c(names[i]);
		for (uint32_t k = 0; k < i; k++)
			if (str_eq(nodes[k], nodes[i]))
				return GW_OPTION_ERR(a, o,
				    "option \"nodes\" lists a node more than "
				    "once");
	}
	place->nodes = nodes;
	place->n_nodes = n;
	return NULL;
}

static struct err *
check_zone_name(struct arena *a, const struct sql_option *o, const char *name)
{
	if (*name && strlen(name) <= CL_ZONE_NAME_MAX)
		return NULL;
	return GW_OPTION_ERR(a, o,
	    "a zone name must have between 1 and %u bytes", CL_ZONE_NAME_MAX);
}

static struct err *
read_zones(struct arena *a, const struct sql_option *o, struct str *out)
{
	const char **names;
	uint32_t n;

	TRY(gw_option_names(a, o, &names, &n));
	if (n > CL_ZONES_MAX)
		return GW_OPTION_ERR(
		    a, o, "option \"%s\" lists too many zones", o->name);
	for (uint32_t i = 0; i < n; i++) {
		TRY(check_zone_name(a, o, names[i]));
		if (cl_zones_have(*out, str_c(names[i])))
			return GW_OPTION_ERR(a, o,
			    "option \"%s\" lists a zone more than once",
			    o->name);
		*out = cl_zones_add(a, *out, str_c(names[i]));
	}
	return NULL;
}

/* A dump gives a name with a blank or comma as a list of one. */
static struct err *
read_zone(struct arena *a, const struct sql_option *o, struct str *out)
{
	const char *name = NULL;

	if (o->kind != SQL_OPT_LIST)
		TRY(sql_option_text(a, o, &name));
	else if (o->list.n == 1)
		name = sql_option_word(o->list.items[0]);
	if (!name)
		return GW_OPTION_ERR(
		    a, o, "option \"%s\" takes the name of one zone", o->name);
	*out = str_c(name);
	return check_zone_name(a, o, name);
}

/* A year counts as 365 days, and a month as 30. A number other than 0 needs a
 * unit. */
static struct err *
read_duration(
    struct arena *a, const struct sql_option *o, int64_t least, int64_t *out)
{
	const char *text;
	struct val v;
	__int128 us;

	TRY(sql_option_text(a, o, &text));
	if (ex_in(a, &ex_env_default, EX_INTERVAL, -1, str_c(text), &v) ||
	    (!text[strspn(text, "0123456789.+- ")] && v.u.iv.us))
		return err_hint(
		    GW_OPTION_ERR(a, o,
			"invalid duration for option \"%s\": \"%s\"", o->name,
			text),
		    "Write a number with a unit, such as 90d or '10 minutes'.");
	us = dt_interval_span(v.u.iv) +
	     (__int128)(v.u.iv.months / 12) * 5 * DT_DAY;
	if (us < least || us > DURATION_MAX)
		return GW_OPTION_ERR(a, o,
		    "option \"%s\" must be between %s and 1000 years", o->name,
		    least ? "1 second" : "0");
	*out = (int64_t)us;
	return NULL;
}

static struct err *
read_value(struct arena *a, const struct sql_option *o, void *group)
{
	const struct descriptor *d = find(o->name);
	bool on;

	switch (d->type) {
	case COUNT:
		return gw_option_count(a, o, &FIELD(uint32_t, group, d->at));
	case NODES:
		return read_nodes(a, o, group);
	case ZONES:
		return read_zones(a, o, &FIELD(struct str, group, d->at));
	case ZONE:
		return read_zone(a, o, &FIELD(struct str, group, d->at));
	case NEGATED:
		TRY(sql_option_bool(a, o, &on));
		FIELD(bool, group, d->at) = !on;
		return NULL;
	case DURATION:
		return read_duration(
		    a, o, d->least, &FIELD(int64_t, group, d->at));
	default:
		return NULL;
	}
}

/* ---- time series ---- */

struct err *
gw_series_read(
    struct arena *a, const struct sql_options *all, struct cl_series *series)
{
	for (uint32_t i = 0; i < all->n; i++) {
		const struct sql_option *o = &all->items[i];

		if (gw_option_group(o) != GW_GROUP_SERIES)
			continue;
		if (sql_option_find(all, o->name) != o)
			return gw_option_repeated(a, o);
		TRY(read_value(a, o, series));
	}
	return NULL;
}

void
gw_series_reset(const struct sql_options *all, struct cl_series *series)
{
	EACH_OPTION (d)
		if (d->group == GW_GROUP_SERIES &&
		    sql_option_find(all, d->name)) {
			ASSERT(d->type == DURATION && !d->fixed);
			FIELD(int64_t, series, d->at) = 0;
		}
}

/* ---- placement ---- */

struct err *
gw_placing_read(
    struct arena *a, const struct sql_option *o, struct gw_placing *how)
{
	const unsigned counted = GW_PLACE_REPLICATION | GW_PLACE_NODES;
	const unsigned bit = find(o->name)->bit, given = gw_placing_given(how);

	if (((bit | given) & GW_PLACE_NODES) &&
	    ((bit | given) & GW_PLACE_ZONES))
		return GW_OPTION_ERR(
		    a, o, "options \"zones\" and \"nodes\" cannot be combined");
	if ((bit & counted) && (given & counted))
		return err_hint(GW_OPTION_ERR(a, o,
				    "options \"replication\" and \"nodes\" "
				    "cannot be combined"),
		    "Specify only one of them, once. With \"nodes\", each "
		    "listed node stores a replica.");
	if (bit & given)
		return gw_option_repeated(a, o);
	/* Only the options of a dump's annotation have no position. The dump
	 * may be of a cluster with other zones. */
	if (!o->position)
		how->inherited |= bit;
	return read_value(a, o, how);
}

unsigned
gw_placing_option(const char *name)
{
	const struct descriptor *d = find(name);

	return d ? d->bit : 0;
}

unsigned
gw_placing_given(const struct gw_placing *how)
{
	unsigned bits = 0;

	EACH_OPTION (d)
		if (d->bit && (d->stored ? VALUE(struct str, how, d->at).len
					 : VALUE(uint32_t, how, d->at)))
			bits |= d->bit;
	return bits;
}

unsigned
gw_placing_affected(unsigned bits)
{
	unsigned all = bits;

	EACH_OPTION (d)
		if (d->bit & bits)
			all |= d->excludes;
	return all;
}

struct gw_placing
gw_placing_of(struct arena *a, const struct cl_placement *p)
{
	struct gw_placing how = {0};
	struct str *nodes;

	if (!p)
		return how;
	how.replication = p->kind == CL_PLACE_REPLICATION ? p->replication : 0;
	how.nodes = nodes = NEW_N(a, struct str, p->n_pins + 1);
	how.n_nodes = p->n_pins;
	for (uint32_t i = 0; i < p->n_pins; i++)
		nodes[i] = str_c(arena_printf(a, "%u", p->pins[i]));
	EACH_OPTION (d)
		if (d->stored)
			FIELD(struct str, &how, d->at) =
			    arena_str(a, VALUE(struct str, p, d->stored));
	how.inherited = gw_placing_given(&how);
	return how;
}

struct gw_placing
gw_placing_of_table(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	struct gw_placing how = gw_placing_of(a, cl_table_destination(c, t));

	how.unmirrored = t->unmirrored;
	return how;
}

struct gw_placing
gw_placing_over(struct gw_placing own, struct gw_placing base)
{
	unsigned kept =
	    ~(gw_placing_affected(gw_placing_given(&own)) | own.reset);

	EACH_OPTION (d)
		if (d->bit & kept)
			memcpy((char *)&own + d->at, (char *)&base + d->at,
			    d->stored ? sizeof(struct str) : sizeof(uint32_t));
	if (kept & GW_PLACE_NODES)
		own.nodes = base.nodes;
	own.inherited |= base.inherited & kept;
	own.reset |= base.reset;
	return own;
}

void
gw_placing_store(const struct gw_placing *how, struct cl_placement *p)
{
	EACH_OPTION (d)
		if (d->stored)
			FIELD(struct str, p, d->stored) =
			    VALUE(struct str, how, d->at);
}

/* ---- display ---- */

struct display {
	const struct cl_catalog *catalog;
	const struct cl_table *table;
	struct gw_placing placing;
	struct buf *out;
	bool annotates;   /* otherwise the values are joined by commas */
	const char *name; /* NULL after the option's first value */
};

static void
put(struct display *x, struct str value)
{
	if (x->annotates)
		sql_annotation_put(x->out, x->name, value);
	else
		buf_printf(
		    x->out, "%s%.*s", x->name ? "" : ",", STR_FMT(value));
	x->name = NULL;
}

static void
put_nodes(struct display *x, const struct gw_placing *how)
{
	const struct cl_placement *p =
	    cl_table_destination(x->catalog, x->table);

	for (uint32_t i = 0; i < how->n_nodes; i++) {
		const struct cl_object *m =
		    cl_find(x->catalog, CL_MEMBER, p->pins[i]);

		put(x, m && m->u.member.alias.len ? m->u.member.alias
						  : how->nodes[i]);
	}
}

static void
put_key(struct display *x, uint32_t from, uint32_t to)
{
	for (const struct cl_table *t = x->table; from < to; from++)
		put(x, cl_table_column_id(t, t->pkey[from])->name);
}

static void
put_distribution(struct display *x)
{
	const struct cl_table *t = x->table;

	if (cl_table_has_key(t))
		put_key(x, 0, t->series.window_us ? 0 : t->n_distribute);
	for (uint32_t i = 0; !cl_table_has_key(t) && i < t->n_columns; i++)
		if (t->columns[i].flags & CL_COL_DISTRIBUTES &&
		    !(x->annotates && t->columns[i].flags & CL_COL_DROPPED))
			put(x, t->columns[i].name);
}

/* Puts nothing if the option has its default. */
static void
put_option(struct display *x, const struct descriptor *d)
{
	const struct cl_table *t = x->table;
	const void *group = d->group == GW_GROUP_SERIES
				? (const void *)&t->series
				: &x->placing;
	struct arena *a = x->out->arena;
	struct str list, zone;

	x->name = d->name;
	if (d->group == GW_GROUP_SERIES && !t->series.window_us)
		return;
	switch (d->type) {
	case COUNT:
		if (VALUE(uint32_t, group, d->at))
			put(x, str_c(arena_printf(
				   a, "%u", VALUE(uint32_t, group, d->at))));
		break;
	case NODES:
		put_nodes(x, group);
		break;
	case ZONES:
	case ZONE: /* reads as a list of one */
		for (list = VALUE(struct str, group, d->at);
		     cl_zones_next(&list, &zone);)
			put(x, zone);
		break;
	case NEGATED:
		if (VALUE(bool, group, d->at))
			put(x, STR("false"));
		break;
	case DURATION:
		if (VALUE(int64_t, group, d->at))
			put(x, str_c(sql_series_duration(
				   a, VALUE(int64_t, group, d->at))));
		break;
	case SERIES_KEY:
		put_key(x, 0, t->n_pkey - 1);
		break;
	case TIME_COLUMN:
		put_key(x, t->n_pkey - 1, t->n_pkey);
		break;
	case DISTRIBUTION:
		put_distribution(x);
		break;
	case SHARDING:
		if (gw_sharding_of(x->catalog, t))
			put(x, gw_sharding_name(t));
		break;
	}
}

struct str
gw_table_options(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	struct buf value;
	struct display x = {c, t, gw_placing_of_table(a, c, t), .out = &value};
	struct str list = t->options;

	buf_init(&value, a);
	EACH_OPTION (d) {
		value.len = 0;
		put_option(&x, d);
		if (!x.name)
			list = cl_options_set(
			    a, list, str_c(d->name), buf_view(&value));
	}
	return list;
}

/* A dump lists the placement last. */
void
gw_table_options_annotate(
    struct buf *entries, const struct cl_catalog *c, const struct cl_table *t)
{
	struct display x = {c, t, gw_placing_of_table(entries->arena, c, t),
	    entries, .annotates = true};

	EACH_OPTION (d)
		if (d->group != GW_GROUP_PLACEMENT)
			put_option(&x, d);
	EACH_OPTION (d)
		if (d->group == GW_GROUP_PLACEMENT)
			put_option(&x, d);
}
