#include "storage/serving/key_samples.h"

#include <stdlib.h>

#define PERIODS   (ST_SAMPLE_PERIODS + 1)
#define SAMPLES   256u /* of a period */
#define KEY_BYTES 122u
#define MINUTE_US 60000000u

struct st_sample_place {
	uint32_t table;
	uint8_t len;
	uint8_t reach;
	char key[KEY_BYTES];
};

struct period {
	uint64_t begun_us, length_us; /* the length is 0 until it has ended */
	uint64_t requests;
	struct st_sample_place samples[SAMPLES];
};

struct st_key_samples {
	uint64_t random;
	uint32_t current;
	bool has_ordered;
	struct period periods[PERIODS];
};

/* Reservoir sampling, with a linear congruential generator. */
struct st_sample_place *
st_key_samples_count(struct st_node *n, bool ordered)
{
	struct st_key_samples *x = n->key_samples;
	struct period *p;
	uint64_t at;

	if (!x) {
		x = n->key_samples = NEW(n->arena, struct st_key_samples);
		x->periods->begun_us = world_mono_us(n->world);
	}
	p = &x->periods[x->current];
	x->has_ordered |= ordered;
	at = p->requests++;
	if (at >= SAMPLES) {
		x->random =
		    x->random * 6364136223846793005u + 1442695040888963407u;
		at = (x->random >> 32) * p->requests >> 32;
	}
	return at < SAMPLES ? &p->samples[at] : NULL;
}

bool
st_key_samples_have_ordered(const struct st_node *n)
{
	return n->key_samples && n->key_samples->has_ordered;
}

void
st_key_samples_fill(struct st_sample_place *s, uint32_t table, struct str pk,
    enum st_reach reach)
{
	s->table = table;
	s->reach = (uint8_t)reach;
	s->len = (uint8_t)(pk.len < KEY_BYTES ? pk.len : KEY_BYTES);
	if (s->len)
		memcpy(s->key, pk.p, s->len);
}

static uint64_t
window_us(const struct st_node *n)
{
	return n->conf.split_after_us ? n->conf.split_after_us : MINUTE_US;
}

void
st_key_samples_age(struct st_node *n)
{
	struct st_key_samples *x = n->key_samples;
	struct period *p = x ? &x->periods[x->current] : NULL;
	uint64_t now = world_mono_us(n->world);

	if (!p || now - p->begun_us <= window_us(n) / ST_SAMPLE_PERIODS)
		return;
	p->length_us = now - p->begun_us;
	x->current = (x->current + 1) % PERIODS;
	p = &x->periods[x->current];
	p->begun_us = now;
	p->length_us = p->requests = 0;
}

static const struct period *
period_of(const struct st_key_samples *x, unsigned age)
{
	return &x->periods[(x->current + PERIODS - age) % PERIODS];
}

uint64_t
st_key_samples_sustained(const struct st_node *n)
{
	uint64_t least = n->key_samples ? UINT64_MAX : 0;

	for (unsigned age = 1; age < PERIODS && least; age++) {
		const struct period *p = period_of(n->key_samples, age);
		uint64_t rate =
		    p->length_us ? p->requests * MINUTE_US / p->length_us : 0;

		if (rate < least)
			least = rate;
	}
	return least;
}

static int
by_key(const void *x, const void *y)
{
	const struct st_key_sample *a = x, *b = y;
	int order = a->table != b->table ? (a->table < b->table ? -1 : 1)
					 : str_cmp(a->key, b->key);

	return order ? order
		     : (a->age * 3 + a->reach) - (b->age * 3 + b->reach);
}

uint32_t
st_key_samples(
    const struct st_node *n, struct arena *a, struct st_key_sample **out)
{
	const struct st_key_samples *x = n->key_samples;
	uint64_t span_us;
	uint32_t count = 0;

	*out = NEW_N(a, struct st_key_sample, x ? PERIODS * SAMPLES : 1);
	if (!x)
		return 0;
	span_us = world_mono_us(n->world) - period_of(x, 0)->begun_us;
	for (unsigned age = 1; age < PERIODS; age++)
		span_us += period_of(x, age)->length_us;
	if (span_us < window_us(n))
		span_us = window_us(n);
	for (uint8_t age = 0; age < PERIODS; age++) {
		const struct period *p = period_of(x, age);
		uint64_t kept = p->requests < SAMPLES ? p->requests : SAMPLES;

		for (const struct st_sample_place *s = p->samples;
		     s < p->samples + kept; s++)
			(*out)[count++] = (struct st_key_sample){s->table,
			    arena_str(a, str_of(s->key, s->len)),
			    (double)p->requests / (double)kept * MINUTE_US /
				(double)span_us,
			    age, s->reach};
	}
	qsort(*out, count, sizeof **out, by_key);
	return count;
}
