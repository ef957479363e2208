/* In a skip scan, at.returned counts the rows of the prefix of at.key. So the
 * resume key holds all state, and a page may end anywhere. */
#include "storage/read/scan_skip.h"

#include "base/mutate.h"
#include "cluster/skip.h"
#include "expr/key_prefix.h"
#include "storage/read/scan_int.h"

struct st_skipper {
	struct st_scan *scan;
	struct cl_skip how;
	bool one_slot;   /* all keys of a prefix are in the same slot */
	struct buf last; /* a key of the prefix; with ties, the last one read */
	size_t prefix;   /* its length; 0: no key may be skipped */
	struct cl_key_range range; /* in place of a prefix of no columns */
};

/* Returns the length of the first n columns, or 0 if they cannot be decoded. */
static size_t
columns_length(const struct st_scan *s, struct str key, uint32_t n)
{
	return ex_key_prefix_length(s->row, s->table, s->index, key, n);
}

static bool
has_distribution_columns(const struct st_scan *s, uint32_t n)
{
	for (uint32_t d = 0; d < s->table->n_distribute; d++) {
		uint32_t i = 0;

		while (i < n && ex_key_column(s->table, s->index, i).column !=
				    s->table->pkey[d])
			i++;
		if (i == n)
			return false;
	}
	return s->table->n_distribute > 0;
}

static void
remember(struct st_skipper *k, struct str key)
{
	buf_set(&k->last, key);
}

static void
enter_prefix(struct st_skipper *k, struct str key)
{
	const struct st_scan *s = k->scan;
	uint32_t i;

	remember(k, key);
	k->prefix = columns_length(s, key, k->how.columns);
	if (k->how.columns)
		return;
	i = cl_ranges_at(s->among, s->n_among, key);
	k->range = i < s->n_among ? s->among[i]
				  : (struct cl_key_range){STR_NONE, STR_NONE};
}

struct st_skipper *
st_skipper_new(struct st_scan *s, struct arena *a)
{
	struct cl_skip how = cl_skip_unpack(s->m->skip);
	struct st_skipper *k;

	if (!how.rows || !(s->m->flags & CL_SCAN_ORDERED) || s->m->limit ||
	    !s->table || s->table->open || s->series || s->versions ||
	    s->n_candidates || how.columns > ex_key_width(s->table, s->index) ||
	    how.tie_columns > ex_key_width(s->table, s->index))
		return NULL;
	k = NEW(a, struct st_skipper);
	k->scan = s;
	k->how = how;
	k->one_slot = has_distribution_columns(s, how.columns);
	buf_init(&k->last, a);
	if (s->at.begun)
		enter_prefix(k, s->at.key);
	return k;
}

static bool
is_tied(const struct st_skipper *k, struct str key)
{
	struct str last = buf_view(&k->last);

	if (!k->how.tie_columns || mutate("skip_scan_drops_ties"))
		return false;
	last.len = columns_length(k->scan, last, k->how.tie_columns);
	return str_has_prefix(key, last);
}

bool
st_skipper_passes(const struct st_skipper *k, struct str key)
{
	struct str rest = str_skip(key, CL_KEY_PREFIX);

	if (!k->how.columns)
		return k->last.len && cl_ranges_have(&k->range, 1, rest);
	return k->prefix && str_has_prefix(rest, str_of(k->last.p, k->prefix));
}

struct str
st_skipper_bound(const struct st_skipper *k)
{
	bool reverse = k->scan->m->flags & CL_SCAN_REVERSE;
	struct str prefix = str_of(k->last.p, k->prefix);

	if (!k->how.columns)
		return reverse ? k->range.start : k->range.end;
	return reverse ? prefix : cl_key_after_prefix(k->scan->row, prefix);
}

bool
st_skipper_wants(struct st_skipper *k, struct str key)
{
	struct str rest = str_skip(key, CL_KEY_PREFIX);
	struct st_scan *s = k->scan;

	/* Each prefix has a key that is read, at which the slice can end. */
	if (!st_skipper_passes(k, key)) {
		st_scan_queue_restart(s);
		arena_reset(s->row);
		enter_prefix(k, rest);
		s->at.returned = 0;
		return true;
	}
	if (k->one_slot && !st_scan_asks_for(s, cl_key_slot_of(key)))
		return false;
	if (s->at.returned >= k->how.rows)
		return is_tied(k, rest);
	if (k->how.tie_columns)
		remember(k, rest);
	return true;
}
