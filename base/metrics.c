#include "base/metrics.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/err.h"

/* A histogram has a slot per power of two from 1 us to 2^26 us (67 s), one for
 * all above, and the sum of the values. */
#define HIST_BOUNDS 27
#define HIST_SUM    (HIST_BOUNDS + 1)

/* The SQLSTATE classes of errors. PL/pgSQL can raise any code: the last entry
 * counts those of other classes. */
static const char *const classes[] = {"08", "0A", "21", "22", "23", "24", "25",
    "26", "28", "2B", "2D", "2F", "34", "39", "3B", "3D", "3F", "40", "42",
    "44", "53", "54", "55", "57", "58", "F0", "P0", "XX", "other"};
#define CLASSES (sizeof classes / sizeof *classes)

/* Gauges that are set in milliseconds and shown in seconds, with the names
 * under which they were first released. */
static const struct {
	enum metric metric;
	const char *name;
} in_milliseconds[] = {
    {M_NODE_LAG_TIME, "skaidb_node_member_lag_milliseconds"},
    {M_NODE_GROUP_AGE, "skaidb_node_group_age_milliseconds"},
};
#define RENAMED (sizeof in_milliseconds / sizeof *in_milliseconds)

enum kind {
	COUNTER,
	GAUGE,
	PEAK,
	VALUE,
	TOTAL,
	TIME_TOTAL,
	HISTOGRAM,
	BY_MEMBER,
	BY_CLASS,
	BY_OBJECT,
	RANKING,
	INFO
};

#define SLOTS_COUNTER    1
#define SLOTS_GAUGE      1
#define SLOTS_PEAK       1
#define SLOTS_HISTOGRAM  (HIST_SUM + 1)
#define SLOTS_BY_MEMBER  1 /* unused */
#define SLOTS_VALUE      1
#define SLOTS_TOTAL      1
#define SLOTS_TIME_TOTAL 1
#define SLOTS_BY_CLASS   CLASSES
#define SLOTS_BY_OBJECT  1 /* unused */
#define SLOTS_RANKING    1 /* unused */
#define SLOTS_INFO       1 /* unused */

enum {
#define METRIC(id, kind, name, help)                                           \
	AT_##id, LAST_##id = AT_##id + SLOTS_##kind - 1,
#include "base/metrics.def"
#undef METRIC
	SLOTS
};

static const struct {
	enum kind kind;
	unsigned at, slots;
	const char *name;
	const char *help;
} defs[METRIC_COUNT] = {
#define METRIC(id, kind, name, help)                                           \
	[id] = {kind, AT_##id, SLOTS_##kind, name, help},
#include "base/metrics.def"
#undef METRIC
};

/* One writer, its thread; a scrape reads it from another: relaxed loads and
 * stores, which cost what plain ones do. */
struct metric_block {
	struct metric_block *next;
	bool registered;
	_Atomic uint64_t v[SLOTS];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct metric_block *blocks; /* of living threads */
static struct metric_block dead;    /* counters of ended ones; is_of_process */
/* What is known of members: few, and set now and then, so one lock does. */
#define BY_MEMBER_MAX 4096u
static struct by_member {
	enum metric metric;
	uint32_t member;
	int64_t value;
} by_member[BY_MEMBER_MAX];
static uint32_t n_by_member;
/* The series of BY_OBJECT metrics, oldest first, and of RANKING metrics. */
#define LABEL_BYTES 64u
static const char *const object_labels[] = {
    "database", "schema", "name", "index", "shard"};
#define LABELS_ALWAYS 3u /* the others are left out if they are empty */
#define OBJECT_LABELS (sizeof object_labels / sizeof *object_labels)
enum {
	OBJECT_METRICS = 0
#define METRIC(id, kind, name, help) +((kind) == BY_OBJECT || (kind) == RANKING)
#include "base/metrics.def"
#undef METRIC
};
static struct by_object {
	enum metric metric;
	char labels[OBJECT_LABELS][LABEL_BYTES];
	double value;
} by_object[OBJECT_METRICS * METRIC_OBJECTS_MAX];
static uint32_t n_by_object;
static pthread_key_t block_key;
static pthread_once_t block_once = PTHREAD_ONCE_INIT;
static _Thread_local struct metric_block own;

static uint64_t
get(const struct metric_block *b, unsigned at)
{
	return atomic_load_explicit(&b->v[at], memory_order_relaxed);
}

static void
put(struct metric_block *b, unsigned at, uint64_t v)
{
	atomic_store_explicit(&b->v[at], v, memory_order_relaxed);
}

static uint64_t
merge(uint64_t a, uint64_t b, bool peak)
{
	if (!peak)
		return a + b;
	return a > b ? a : b;
}

static bool
is_of_process(enum kind k)
{
	return k == VALUE || k == TOTAL || k == TIME_TOTAL;
}

/* A thread's end: its counts stay, its gauges go. */
static void
retire(void *arg)
{
	struct metric_block *b = arg, **at;

	pthread_mutex_lock(&lock);
	for (at = &blocks; *at && *at != b; at = &(*at)->next)
		continue;
	if (*at)
		*at = b->next;
	for (int m = 0; m < METRIC_COUNT; m++) {
		if (defs[m].kind == GAUGE || is_of_process(defs[m].kind))
			continue;
		for (unsigned i = defs[m].at; i < defs[m].at + defs[m].slots;
		     i++)
			put(&dead, i,
			    merge(get(&dead, i), get(b, i),
				defs[m].kind == PEAK));
	}
	pthread_mutex_unlock(&lock);
	b->registered = false;
}

static void
make_key(void)
{
	ASSERT(pthread_key_create(&block_key, retire) == 0);
}

static struct metric_block *
register_own(void)
{
	pthread_once(&block_once, make_key);
	pthread_setspecific(block_key, &own);
	pthread_mutex_lock(&lock);
	if (!own.registered) {
		for (unsigned i = 0; i < SLOTS; i++)
			put(&own, i, 0);
		own.registered = true;
		own.next = blocks;
		blocks = &own;
	}
	pthread_mutex_unlock(&lock);
	return &own;
}

static inline struct metric_block *
block(void)
{
	return own.registered ? &own : register_own();
}

void
metric_add(enum metric m, uint64_t n)
{
	struct metric_block *b = block();
	unsigned at = defs[m].at;

	put(b, at, get(b, at) + n);
}

void
metric_set(enum metric m, int64_t v)
{
	put(is_of_process(defs[m].kind) ? &dead : block(), defs[m].at,
	    (uint64_t)v);
}

void
metric_move(enum metric m, int64_t d)
{
	metric_add(m, (uint64_t)d);
}

/* Under the lock. */
static struct by_member *
find_member(enum metric m, uint32_t member)
{
	for (uint32_t i = 0; i < n_by_member; i++) {
		if (by_member[i].metric == m && by_member[i].member == member)
			return &by_member[i];
	}
	return NULL;
}

void
metric_set_member(enum metric m, uint32_t member, int64_t v)
{
	struct by_member *x;

	ASSERT(defs[m].kind == BY_MEMBER);
	pthread_mutex_lock(&lock);
	x = find_member(m, member);
	if (!x && n_by_member < BY_MEMBER_MAX)
		x = &by_member[n_by_member++];
	if (x)
		*x = (struct by_member){m, member, v};
	pthread_mutex_unlock(&lock);
}

/* Keeps a prefix that is valid UTF-8, or Prometheus would reject the page. */
static void
set_label(char *label, struct str value)
{
	size_t bad;

	if (value.len >= LABEL_BYTES)
		value.len = LABEL_BYTES - 1;
	if (!str_utf8(value, &bad))
		value.len = bad;
	if (value.len)
		memcpy(label, value.p, value.len);
}

/* Under the lock: returns the series that `x` replaces, or NULL. */
static struct by_object *
replaced_object(const struct by_object *x)
{
	struct by_object *oldest = NULL;
	uint32_t n = 0;

	for (struct by_object *o = by_object; o < by_object + n_by_object;
	     o++) {
		if (o->metric != x->metric)
			continue;
		if (memcmp(o->labels, x->labels, sizeof x->labels) == 0)
			return o;
		if (!n++)
			oldest = o;
	}
	return n == METRIC_OBJECTS_MAX ? oldest : NULL;
}

void
metric_note_object(enum metric m, uint64_t wall_us, struct str database,
    struct str schema, struct str name)
{
	uint64_t seconds = wall_us / 1000000;
	struct by_object x = {m, .value = (double)seconds}, *old;

	ASSERT(defs[m].kind == BY_OBJECT);
	set_label(x.labels[0], database);
	set_label(x.labels[1], schema);
	set_label(x.labels[2], name);
	pthread_mutex_lock(&lock);
	old = replaced_object(&x);
	if (old) {
		n_by_object--;
		memmove(old, old + 1,
		    (size_t)(by_object + n_by_object - old) * sizeof x);
	}
	by_object[n_by_object++] = x;
	pthread_mutex_unlock(&lock);
}

static int
by_labels(const void *x, const void *y)
{
	const struct metric_ranked *a = x, *b = y;
	int order = str_cmp(a->name, b->name);

	order = order ? order : str_cmp(a->schema, b->schema);
	order = order ? order : str_cmp(a->database, b->database);
	order = order ? order : str_cmp(a->index, b->index);
	return order ? order : str_cmp(a->shard, b->shard);
}

static int
highest_first(const void *x, const void *y)
{
	const struct metric_ranked *a = x, *b = y;
	int order = (a->value < b->value) - (a->value > b->value);

	return order ? order : by_labels(x, y);
}

void
metric_set_ranking(enum metric m, struct metric_ranked *items, size_t n)
{
	size_t distinct = 0;
	uint32_t kept = 0;

	ASSERT(defs[m].kind == RANKING);
	qsort(items, n, sizeof *items, by_labels);
	for (size_t i = 0; i < n; i++)
		if (distinct && by_labels(&items[distinct - 1], &items[i]) == 0)
			items[distinct - 1].value += items[i].value;
		else
			items[distinct++] = items[i];
	qsort(items, distinct, sizeof *items, highest_first);
	pthread_mutex_lock(&lock);
	for (uint32_t i = 0; i < n_by_object; i++)
		if (by_object[i].metric != m)
			by_object[kept++] = by_object[i];
	n_by_object = kept;
	for (size_t i = 0; i < distinct && i < METRIC_OBJECTS_MAX; i++) {
		const struct metric_ranked *r = &items[i];
		const struct str labels[OBJECT_LABELS] = {
		    r->database, r->schema, r->name, r->index, r->shard};
		struct by_object *x = &by_object[n_by_object++];

		*x = (struct by_object){m, .value = r->value};
		for (size_t k = 0; k < OBJECT_LABELS; k++)
			set_label(x->labels[k], labels[k]);
	}
	pthread_mutex_unlock(&lock);
}

void
metric_count_sqlstate(enum metric m, const char *sqlstate)
{
	struct metric_block *b = block();
	unsigned i = 0;

	ASSERT(defs[m].kind == BY_CLASS);
	while (i < CLASSES - 1 && strncmp(sqlstate, classes[i], 2) != 0)
		i++;
	put(b, defs[m].at + i, get(b, defs[m].at + i) + 1);
}

void
metric_peak(enum metric m, uint64_t v)
{
	struct metric_block *b = block();

	if (v > get(b, defs[m].at))
		put(b, defs[m].at, v);
}

void
metric_time(enum metric m, uint64_t us)
{
	unsigned slot = us <= 1 ? 0 : 64 - (unsigned)__builtin_clzl(us - 1);
	struct metric_block *b = block();
	unsigned at = defs[m].at;

	ASSERT(defs[m].kind == HISTOGRAM);
	if (slot > HIST_BOUNDS)
		slot = HIST_BOUNDS;
	put(b, at + slot, get(b, at + slot) + 1);
	put(b, at + HIST_SUM, get(b, at + HIST_SUM) + us);
}

/* Under the lock. */
static uint64_t
sum(unsigned at, bool peak)
{
	uint64_t total = get(&dead, at);

	for (const struct metric_block *b = blocks; b; b = b->next)
		total = merge(total, get(b, at), peak);
	return total;
}

uint64_t
metric_total(enum metric m)
{
	unsigned n = defs[m].kind == HISTOGRAM ? HIST_SUM : defs[m].slots;
	uint64_t total = 0;

	pthread_mutex_lock(&lock);
	for (unsigned i = 0; i < n; i++)
		total += sum(defs[m].at + i, defs[m].kind == PEAK);
	pthread_mutex_unlock(&lock);
	return total;
}

uint64_t
metric_time_total(enum metric m)
{
	uint64_t us;

	ASSERT(defs[m].kind == HISTOGRAM);
	pthread_mutex_lock(&lock);
	us = sum(defs[m].at + HIST_SUM, false);
	pthread_mutex_unlock(&lock);
	return us;
}

/* ---- printing, under the lock ---- */

/* A name may carry labels: foo_total{kind="a"}. */
static struct str
bare(const char *name)
{
	return str_of(name, strcspn(name, "{"));
}

static void
print_head(struct buf *out, enum metric m)
{
	struct str name = bare(defs[m].name);
	enum kind k = defs[m].kind;
	bool counts =
	    k == COUNTER || k == BY_CLASS || k == TOTAL || k == TIME_TOTAL;

	if (m > 0 && str_eq(name, bare(defs[m - 1].name)))
		return;
	buf_printf(out, "# HELP %.*s %s\n# TYPE %.*s %s\n", STR_FMT(name),
	    defs[m].help, STR_FMT(name),
	    counts           ? "counter"
	    : k == HISTOGRAM ? "histogram"
			     : "gauge");
}

static void
print_value(struct buf *out, int64_t v, bool thousandths)
{
	if (thousandths)
		buf_printf(out, " %.3f\n", (double)v / 1000);
	else
		buf_printf(out, " %" PRId64 "\n", v);
}

static void
print_gauge(struct buf *out, enum metric m, const char *name, bool thousandths)
{
	if (defs[m].kind != BY_MEMBER) {
		buf_printf(out, "%s", name);
		print_value(out, (int64_t)sum(defs[m].at, false), thousandths);
		return;
	}
	for (uint32_t i = 0; i < n_by_member; i++) {
		if (by_member[i].metric != m)
			continue;
		buf_printf(out, "%s{member=\"%u\"}", name, by_member[i].member);
		print_value(out, by_member[i].value, thousandths);
	}
}

static void
print_label(struct buf *out, const char *name, const char *value)
{
	buf_printf(out, "%s=\"", name);
	for (; *value; value++) {
		if (strchr("\\\"\n", *value))
			buf_u8(out, '\\');
		buf_u8(out, *value == '\n' ? 'n' : (uint8_t)*value);
	}
	buf_u8(out, '"');
}

static void
print_objects(struct buf *out, enum metric m)
{
	size_t before = out->len;

	for (uint32_t i = 0; i < n_by_object; i++) {
		if (by_object[i].metric != m)
			continue;
		buf_printf(out, "%s", defs[m].name);
		for (size_t k = 0; k < OBJECT_LABELS; k++) {
			if (k >= LABELS_ALWAYS && !by_object[i].labels[k][0])
				continue;
			buf_u8(out, k ? ',' : '{');
			print_label(
			    out, object_labels[k], by_object[i].labels[k]);
		}
		buf_printf(out, "} %.*f\n", defs[m].kind == RANKING ? 2 : 0,
		    by_object[i].value);
	}
	if (out->len == before)
		buf_printf(out, "%s 0\n", defs[m].name);
}

static void
print_histogram(struct buf *out, enum metric m)
{
	struct str name = bare(defs[m].name);
	const char *labels = defs[m].name + name.len;
	uint64_t n = 0;

	for (unsigned i = 0; i <= HIST_BOUNDS; i++) {
		n += sum(defs[m].at + i, false);
		buf_printf(out, "%.*s_bucket{", STR_FMT(name));
		if (*labels)
			buf_printf(
			    out, "%.*s,", (int)strlen(labels) - 2, labels + 1);
		if (i < HIST_BOUNDS)
			buf_printf(out, "le=\"%.6f\"",
			    (double)(UINT64_C(1) << i) / 1e6);
		else
			buf_printf(out, "le=\"+Inf\"");
		buf_printf(out, "} %" PRIu64 "\n", n);
	}
	buf_printf(out, "%.*s_sum%s %.6f\n", STR_FMT(name), labels,
	    (double)sum(defs[m].at + HIST_SUM, false) / 1e6);
	buf_printf(out, "%.*s_count%s %" PRIu64 "\n", STR_FMT(name), labels, n);
}

static bool
is_in_milliseconds(enum metric m)
{
	for (size_t i = 0; i < RENAMED; i++)
		if (in_milliseconds[i].metric == m)
			return true;
	return false;
}

static void
print_metric(struct buf *out, enum metric m)
{
	const char *name = defs[m].name;

	print_head(out, m);
	switch (defs[m].kind) {
	case TIME_TOTAL:
		buf_printf(out, "%s %.6f\n", name,
		    (double)sum(defs[m].at, false) / 1e6);
		break;
	case COUNTER:
	case TOTAL:
	case PEAK:
		buf_printf(out, "%s %" PRIu64 "\n", name,
		    sum(defs[m].at, defs[m].kind == PEAK));
		break;
	case GAUGE:
	case VALUE:
	case BY_MEMBER:
		print_gauge(out, m, name, is_in_milliseconds(m));
		break;
	case HISTOGRAM:
		print_histogram(out, m);
		break;
	case BY_CLASS:
		for (unsigned i = 0; i < CLASSES; i++)
			buf_printf(out, "%s{class=\"%s\"} %" PRIu64 "\n", name,
			    classes[i], sum(defs[m].at + i, false));
		break;
	case BY_OBJECT:
	case RANKING:
		print_objects(out, m);
		break;
	case INFO:
		buf_printf(
		    out, "%s{version=\"%s\"} 1\n", name, PACKAGE_VERSION);
		break;
	}
}

/* A ranking is stored with its highest series first. */
static void
print_highest(struct buf *out, enum metric m)
{
	uint32_t i = 0;

	while (i < n_by_object && by_object[i].metric != m)
		i++;
	print_head(out, m);
	buf_printf(out, "%s %.2f\n", defs[m].name,
	    i < n_by_object ? by_object[i].value : 0);
}

void
metrics_print_as(struct buf *out, unsigned form)
{
	pthread_mutex_lock(&lock);
	for (int i = 0; i < METRIC_COUNT; i++)
		if (defs[i].kind == RANKING && form & METRICS_ANONYMOUS)
			print_highest(out, (enum metric)i);
		else
			print_metric(out, (enum metric)i);
	for (size_t i = 0; form & METRICS_DEPRECATED && i < RENAMED; i++) {
		enum metric m = in_milliseconds[i].metric;
		const char *name = in_milliseconds[i].name;

		buf_printf(out,
		    "# HELP %s Replication lag in milliseconds; deprecated, "
		    "use %s\n"
		    "# TYPE %s gauge\n",
		    name, defs[m].name, name);
		print_gauge(out, m, name, false);
	}
	pthread_mutex_unlock(&lock);
}

void
metrics_print(struct buf *out)
{
	metrics_print_as(out, 0);
}
