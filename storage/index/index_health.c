#include "storage/index/index_health.h"

#include "expr/index_libraries.h"
#include "storage/rows/folded.h"
#include "storage/rows/index_terms.h"
#include "storage/runtime/catalog.h"

/* These bound the node's status. */
#define LISTED_MAX    1000u
#define FAILURE_BYTES 256u
/* The indexes that take their turn in one sweep. */
#define TURNS 256u

struct finding {
	struct st_unusable_index what;
	struct st_gid gid;
};

struct job {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	struct st_id_set indexes; /* to be checked; sorted */
	struct finding *list;     /* by index */
	uint32_t n, cap;
	struct st_id_set folded;
};

/* Whether a node with other libraries has written rows without postings. */
static bool
is_unreliable(
    struct kv *kv, struct arena *a, uint32_t index, struct cl_span span)
{
	struct kv_cur *c = kv_open(kv, KV_INDEX);
	struct str k, v;
	struct buf from;
	bool found;

	buf_init(&from, a);
	cl_key_prefix(&from, index, st_span_prefix(span));
	buf_u8(&from, ST_TERMS_UNRELIABLE);
	found = kv_seek(c, buf_view(&from), &k, &v) && k.len > CL_KEY_PREFIX &&
		cl_key_is_under(k, str_of(from.p, CL_KEY_PREFIX)) &&
		(uint8_t)k.p[CL_KEY_PREFIX] == ST_TERMS_UNRELIABLE;
	kv_close(c);
	return found;
}

static struct str
library_failure(struct kv *kv, struct arena *a, const struct cl_index *x,
    struct cl_span span)
{
	const struct err *e = ex_index_check_libraries(a, x);

	if (e)
		return str_c(e->message);
	return x->inverted && is_unreliable(kv, a, x->id, span)
		   ? STR("rows were written with other library versions")
		   : STR_NONE;
}

static struct str
shortened(struct str text)
{
	size_t valid;

	if (text.len > FAILURE_BYTES)
		text.len = FAILURE_BYTES;
	return str_utf8(text, &valid) ? text : str_of(text.p, valid);
}

static void
check_record(
    struct kv *kv, struct job *j, struct cur key, struct st_index_record r)
{
	const struct cl_index *x = cl_catalog_index(j->catalog, cur_be32(&key));
	uint16_t group = cur_be16(&key);
	const struct cl_placement *p;
	const struct cl_table *t;

	if (!x || x->state != CL_INDEX_PUBLIC ||
	    (r.state == ST_INDEX_WHOLE && !x->term_libraries.len))
		return;
	t = cl_catalog_table(j->catalog, x->table);
	p = t ? cl_catalog_placement(j->catalog, t->placement) : NULL;
	if (!p || group >= p->n_slots)
		return;
	if (r.state != ST_INDEX_FAILED)
		r.text =
		    library_failure(kv, j->arena, x, cl_group_span(p, group));
	if (r.state == ST_INDEX_WHOLE && !r.text.len)
		return;
	j->list = arena_more(j->arena, j->list, j->n, &j->cap, sizeof *j->list);
	j->list[j->n++] =
	    (struct finding){{x->id, arena_str(j->arena, shortened(r.text))},
		{p->id, group, p->slots[group].epoch}};
}

static void
check_job(struct kv *kv, void *arg)
{
	struct kv_cur *c = kv_open(kv, KV_META);
	struct job *j = arg;
	struct st_index_record r;
	struct str k = STR_NONE, v = STR_NONE;
	struct buf first;
	bool more = true;

	j->n = j->folded.n = 0;
	buf_init(&first, j->arena);
	for (uint32_t i = 0; more && i < j->indexes.n; i++) {
		struct str prefix;

		first.len = 0;
		st_key_index(&first, j->indexes.ids[i], 0);
		prefix = str_of(first.p, first.len - sizeof(uint16_t));
		if (str_cmp(k, prefix) < 0)
			more = kv_seek(c, prefix, &k, &v);
		for (; more && str_has_prefix(k, prefix);
		     more = kv_next(c, &k, &v))
			if (k.len == first.len && st_index_record_get(v, &r))
				check_record(kv, j, cur_of(str_skip(k, 1)), r);
			else if (st_is_fold_key(k))
				st_id_set_add(&j->folded, j->indexes.ids[i]);
	}
	kv_close(c);
}

/* A follower's backfill is routine, for example after CREATE INDEX. */
static bool
matters(struct st_node *n, const struct finding *f)
{
	const struct st_group *g =
	    st_group_find(n, f->gid.placement, f->gid.slot);

	return st_catalog_is_member(n, f->gid) &&
	       (f->what.failure.len || (g && g->state == ST_GROUP_LEADING));
}

/* Adds the indexes that the next check must include. */
static void
watch(const struct st_node *n, const struct job *j, struct st_id_set *out)
{
	st_id_set_add_all(out, &j->folded);
	for (uint32_t i = 0; i < j->n; i++)
		if (st_catalog_is_member(n, j->list[i].gid))
			st_id_set_add(out, j->list[i].what.index);
}

static void
publish(struct st_node *n, const struct job *j)
{
	struct arena *a = arena_new(n->arena, "index health");
	struct st_index_health *h = NEW(a, struct st_index_health);

	*h = (struct st_index_health){a, {.arena = a},
	    NEW_N(a, struct st_unusable_index, j->n + 1), 0, j->folded.n > 0};
	watch(n, j, &h->watched);
	for (uint32_t i = 0; i < j->n && h->n < LISTED_MAX; i++) {
		const struct finding *f = &j->list[i];

		if (!matters(n, f))
			continue;
		if (!h->n || h->list[h->n - 1].index != f->what.index)
			h->list[h->n++].index = f->what.index;
		if (!h->list[h->n - 1].failure.len)
			h->list[h->n - 1].failure =
			    arena_str(a, f->what.failure);
	}
	if (n->index_health)
		arena_free(n->index_health->arena);
	n->index_health = h;
	n->index_checks.published++;
}

/* Checks the noted and the watched indexes, or with `all` every index. Returns
 * false if another check has ended first, whose findings it must not replace.
 */
static bool
try_check(struct st_node *n, bool all)
{
	struct st_scratch *s = st_scratch_new(n, "index health");
	struct job j = {s->arena, st_catalog_pin(n, s->arena),
	    .indexes.arena = s->arena, .folded.arena = s->arena};
	uint64_t published = n->index_checks.published;
	const struct cl_object *o;
	bool current;

	st_id_set_add_all(&j.indexes, &n->index_checks.noted);
	n->index_checks.noted.n = 0;
	if (n->index_health)
		st_id_set_add_all(&j.indexes, &n->index_health->watched);
	for (size_t at = 0; all && (o = cl_each(j.catalog, CL_INDEX, &at));)
		st_id_set_add(&j.indexes, o->id);
	st_id_set_sort(&j.indexes);
	if (j.indexes.n)
		engine_run(
		    n->engine, ENGINE_LANE_POOL, ENGINE_READ, check_job, &j);
	current = published == n->index_checks.published;
	if (current)
		publish(n, &j);
	else
		watch(n, &j, &n->index_checks.noted);
	st_scratch_free(s);
	return current;
}

static void
check(struct st_node *n, bool all)
{
	while (!try_check(n, all))
		all = false;
}

void
st_index_health_check(struct st_node *n)
{
	check(n, true);
}

void
st_index_health_note(struct st_node *n, uint32_t index)
{
	st_id_set_add(&n->index_checks.noted, index);
}

void
st_index_health_recheck(struct st_node *n, uint32_t index)
{
	const struct st_index_health *h = n->index_health;
	bool listed = false;

	for (uint32_t i = 0; h && i < h->n; i++)
		listed |= h->list[i].index == index;
	if (listed)
		check(n, false);
}

static void
note_turns(struct st_node *n, const struct cl_catalog *c)
{
	for (uint32_t i = 0; i < TURNS; i++) {
		const struct cl_object *o =
		    cl_each(c, CL_INDEX, &n->index_checks.next);

		if (!o) {
			n->index_checks.next = 0;
			return;
		}
		st_index_health_note(n, o->id);
	}
}

/* At the start every index counts as changed. */
void
st_index_health_sweep(struct st_node *n, const struct st_id_set *written)
{
	const struct cl_catalog *c = n->catalog.snap;
	const struct cl_object *o;
	const struct cl_index *x;

	for (size_t at = 0; (o = cl_catalog_next_change(
				 c, CL_INDEX, n->index_checks.version, &at));)
		st_index_health_note(n, o->id);
	n->index_checks.version = cl_catalog_version(c);
	for (uint32_t i = 0; i < written->n; i++)
		for (size_t at = 0;
		     (x = cl_index_each(c, written->ids[i], &at));)
			st_index_health_note(n, x->id);
	note_turns(n, c);
	check(n, false);
}
