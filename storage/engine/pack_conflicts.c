/* The engine finds only conflicts on one record. So two concurrent jobs could
 * store a new pack and a key within its range, and break the first invariant of
 * packs.h. Each job therefore notes the *spans* of keys that it writes, and
 * validates them before it commits: the later of two jobs fails if their spans
 * overlap and either one is of new packs (regress/model/packs.pml).
 *
 * No job makes new packs while one that has failed in this way is retrying, so
 * none can starve. */
#include "base/mutate.h"
#include "storage/engine/packs_int.h"

#define ID_BYTES 4u
/* Further ids widen a span of the same kind. There are four kinds. */
#define EXACT_SPANS (SPANS_MAX - 2 * PACKED_FILES)

/* Cutting and padding keep the order of keys, except that some become equal. */
static void
cut_key(uint8_t *to, struct str key)
{
	size_t len = key.len < SPAN_KEY_BYTES ? key.len : SPAN_KEY_BYTES;

	memset(to, 0, SPAN_KEY_BYTES);
	memcpy(to, key.p, len);
}

static struct span *
span_like(struct st_packer *x, const struct span *s)
{
	struct span *other = NULL;

	for (struct span *t = x->spans + x->n_spans; t-- > x->spans;) {
		if (t->file != s->file || t->packed != s->packed)
			continue;
		if (memcmp(t->first, s->first, ID_BYTES) == 0)
			return t;
		other = other ? other : t;
	}
	return x->n_spans < EXACT_SPANS ? NULL : other;
}

void
st_span_add(struct st_packer *x, enum kv_file f, bool packed, struct str first,
    struct str last)
{
	struct span s = {.file = (uint8_t)f, .packed = packed}, *t;

	cut_key(s.first, first);
	cut_key(s.last, last);
	t = span_like(x, &s);
	if (!t) {
		ASSERT(x->n_spans < SPANS_MAX);
		x->spans[x->n_spans++] = s;
		return;
	}
	if (memcmp(s.last, t->last, SPAN_KEY_BYTES) > 0)
		memcpy(t->last, s.last, SPAN_KEY_BYTES);
	if (memcmp(s.first, t->first, SPAN_KEY_BYTES) < 0)
		memcpy(t->first, s.first, SPAN_KEY_BYTES);
}

static bool
has_packed(const struct st_packer *x)
{
	return x->records_packed > 0;
}

static bool
conflicts_with(const struct st_packer *x, const struct span *s)
{
	for (const struct span *t = x->spans; t < x->spans + x->n_spans; t++)
		if (t->file == s->file && (t->packed || s->packed) &&
		    memcmp(t->first, s->last, SPAN_KEY_BYTES) <= 0 &&
		    memcmp(s->first, t->last, SPAN_KEY_BYTES) <= 0)
			return true;
	return false;
}

static bool
meets_committing(const struct st_packer *x)
{
	const struct list *head = &x->packs->committing;

	for (struct list *at = head->next; at != head; at = at->next) {
		const struct st_packer *y =
		    LIST_ENTRY(at, struct st_packer, link);

		for (uint32_t i = 0; i < y->n_spans; i++)
			if (conflicts_with(x, &y->spans[i]))
				return true;
	}
	return false;
}

/* An attempt that is older than the whole ring must assume a conflict. */
static bool
meets_committed(const struct st_packer *x)
{
	const struct st_packs *p = x->packs;

	if (!has_packed(x) && p->last_packed <= x->begun)
		return false;
	for (uint64_t i = p->n_notes; i-- > 0;) {
		const struct note *n = &p->notes[i % NOTES];

		if (p->n_notes - i > NOTES)
			return true;
		if (n->ended <= x->begun)
			break;
		if (conflicts_with(x, &n->span))
			return true;
	}
	return false;
}

/* Returns a bit for each class of ids in which the attempt has new packs. */
static uint64_t
packed_classes(const struct st_packer *x)
{
	uint64_t classes = 0;

	for (const struct span *s = x->spans; s < x->spans + x->n_spans; s++)
		if (s->packed)
			classes |= memcmp(s->first, s->last, ID_BYTES) == 0
				       ? UINT64_C(1) << st_id_class(s->first)
				       : UINT64_MAX;
	return classes;
}

static void
set_packed_at(struct st_packs *p, uint64_t classes, uint64_t clock)
{
	for (; classes; classes &= classes - 1)
		atomic_store(&p->packed_at[__builtin_ctzll(classes)], clock);
}

bool
st_spans_validate(struct st_packer *x)
{
	struct st_packs *p = x->packs;

	pthread_mutex_lock(&p->lock);
	x->validated = mutate("pack_unvalidated") ||
		       !((has_packed(x) && atomic_load(&p->losers)) ||
			   meets_committing(x) || meets_committed(x));
	if (x->validated) {
		list_push(&p->committing, &x->link);
		set_packed_at(p, packed_classes(x), UINT64_MAX);
	}
	pthread_mutex_unlock(&p->lock);
	return x->validated;
}

void
st_spans_publish(struct st_packer *x)
{
	struct st_packs *p = x->packs;
	uint64_t classes = packed_classes(x), now;

	pthread_mutex_lock(&p->lock);
	list_del(&x->link);
	x->validated = false;
	now = atomic_fetch_add(&p->clock, 1) + 1;
	for (uint32_t i = 0; i < x->n_spans; i++)
		p->notes[p->n_notes++ % NOTES] =
		    (struct note){x->spans[i], now};
	if (classes)
		p->last_packed = now;
	for (struct list *at = p->committing.next;
	     classes && at != &p->committing; at = at->next)
		classes &=
		    ~packed_classes(LIST_ENTRY(at, struct st_packer, link));
	set_packed_at(p, classes, now);
	pthread_mutex_unlock(&p->lock);
}
