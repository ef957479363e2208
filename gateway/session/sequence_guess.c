#include "gateway/session/sequence_guess.h"

/* A sequence counts as contended until so many draws were consecutive. */
#define CALM_DRAWS 4u

void
gw_sequence_note_draw(struct seq_state *st, const struct gw_draw *d)
{
	if (st->continues &&
	    (uint64_t)d->first != (uint64_t)st->last + (uint64_t)d->increment)
		st->contended = CALM_DRAWS;
	else if (st->contended)
		st->contended--;
}

struct gw_sequence_guess *
gw_sequence_guess_for(struct gw_sequence_guesses *all, struct seq_state *st)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].state == st)
			return &all->items[i];
	if (all->n == GW_GUESSED_SEQUENCES_MAX)
		return NULL;
	all->items[all->n] =
	    (struct gw_sequence_guess){.state = st, .before = *st};
	return &all->items[all->n++];
}

bool
gw_sequence_advance(
    const struct cl_sequence *q, int64_t from, uint64_t steps, int64_t *out)
{
	int64_t distance;

	return !__builtin_mul_overflow(steps, q->increment, &distance) &&
	       !__builtin_add_overflow(from, distance, out) && *out >= q->min &&
	       *out <= q->max;
}

bool
gw_sequence_guess(struct gw_sequence_guess *g, const struct cl_sequence *q,
    uint64_t want, struct gw_draw *out)
{
	struct gw_draw *v = &g->values;

	if (!g->drawn && !g->taken) {
		v->increment = q->increment;
		if (!g->state->continues ||
		    !gw_sequence_advance(q, g->state->last, 1, &v->first))
			return false;
	}
	out->increment = q->increment;
	if (v->increment != q->increment ||
	    !gw_sequence_advance(q, v->first, g->taken, &out->first) ||
	    !gw_sequence_advance(q, out->first, want - 1, &out->last))
		return false;
	g->taken += want;
	if (!g->drawn)
		v->last = out->last;
	return q->increment > 0 ? out->last <= v->last : out->last >= v->last;
}

void
gw_sequence_guesses_rewind(struct gw_sequence_guesses *all)
{
	for (uint32_t i = 0; i < all->n; i++) {
		struct gw_sequence_guess *g = &all->items[i];

		g->before.contended = g->state->contended;
		*g->state = g->before;
		g->taken = 0;
	}
}

bool
gw_sequence_guesses_contended(const struct gw_sequence_guesses *all)
{
	for (uint32_t i = 0; i < all->n; i++) {
		const struct gw_sequence_guess *g = &all->items[i];

		if (g->taken && !g->drawn && g->state->contended)
			return true;
	}
	return false;
}

enum gw_verdict
gw_sequence_guesses_draw(struct gw_sequence_guesses *all, struct gw_stmt *s,
    struct arena *a, uint32_t *draws)
{
	enum gw_verdict v = GW_GUESSED_RIGHT;

	for (uint32_t i = 0; i < all->n; i++) {
		struct gw_sequence_guess *g = &all->items[i];
		struct gw_draw d;

		if (!g->taken || g->drawn)
			continue;
		++*draws;
		gw_stmt_progress(s);
		if (gw_sequence_draw(s, a, g->state->id, g->taken, &d))
			return GW_GUESSES_FAILED;
		if (d.first != g->values.first || d.last != g->values.last) {
			g->state->contended = CALM_DRAWS;
			v = GW_GUESSED_WRONG;
		} else if (g->state->contended) {
			g->state->contended--;
		}
		g->values = d;
		g->drawn = true;
	}
	return v;
}
