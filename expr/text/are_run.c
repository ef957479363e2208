/* Runs the automaton of a regular expression over a text. All possible states
 * advance together, one character at a time, so a run takes at most
 * (characters x instructions) steps. */
#include "expr/text/are_int.h"
#include "expr/text/text_int.h"

#define STEPS_PER_CHECK 65536

bool
ex_are_spend(struct ex_are *re, size_t steps)
{
	struct are_call *c = &re->call;

	c->steps += steps;
	if (c->steps >= STEPS_PER_CHECK && !c->err) {
		c->steps = 0;
		c->err = ex_work_check(c->ctx, &c->work, "regular expression");
	}
	return !c->err;
}

static bool
bit(const uint8_t *bits, size_t i)
{
	return bits[i / 8] >> i % 8 & 1;
}

/* The offset of the character that ends at `at`, which is not 0. */
static size_t
before(struct str s, size_t at)
{
	size_t start = at - 1;

	while (start && at - start < 4 && ((uint8_t)s.p[start] & 0xc0) == 0x80)
		start--;
	return start;
}

static bool
is_word(const struct ex_are *re, size_t at)
{
	struct str rest = str_skip(re->call.text, at);

	return rest.len &&
	       ex_are_in_class(ARE_WORD, ex_char_first(rest), re->flags);
}

static bool
anchor_holds(const struct ex_are *re, uint32_t anchor, size_t at)
{
	struct str s = re->call.text;
	bool left, right;

	switch (anchor) {
	case ARE_TEXT_START:
		return at == 0;
	case ARE_TEXT_END:
		return at == s.len;
	case ARE_LINE_START:
		return at == 0 || s.p[at - 1] == '\n';
	case ARE_LINE_END:
		return at == s.len || s.p[at] == '\n';
	default:
		break;
	}
	left = at && is_word(re, before(s, at));
	right = is_word(re, at);
	if (anchor == ARE_WORD_START)
		return !left && right;
	if (anchor == ARE_WORD_END)
		return left && !right;
	return (left != right) == (anchor == ARE_WORD_EDGE);
}

/* Adds the threads that `t` leads to at position `at` without reading. */
static void
add_thread(struct ex_are *re, struct are_thread t, size_t at)
{
	uint32_t n = 0, pc = t.pc;
	size_t steps = 0;

	for (;; steps++) {
		bool fresh = re->visited[pc] != re->generation, goes_on = false;

		re->visited[pc] = re->generation;
		if (fresh && pc == re->goal) {
			re->accepted = t.origin;
		} else if (fresh) {
			const struct are_op *op = &re->program.ops[pc];

			if (op->code <= ARE_OP_ANY)
				re->threads[re->n_threads++] =
				    (struct are_thread){pc, t.origin};
			else if (op->code == ARE_OP_ANCHOR)
				goes_on = anchor_holds(re, op->value, at);
			else if (op->code == ARE_OP_LOOK)
				goes_on = bit(re->call.looks[op->value], at) !=
					  re->program.looks[op->value]->negated;
			else
				re->pending[n++] = op->value;
			goes_on |= op->code == ARE_OP_FORK;
		}
		if (!goes_on && !n)
			break;
		pc = goes_on ? pc + 1 : re->pending[--n];
	}
	re->call.steps += steps;
}

/* Starts a new position with no threads. */
static void
clear(struct ex_are *re)
{
	re->generation++;
	re->n_threads = 0;
	re->accepted = SIZE_MAX;
}

static void
start(struct ex_are *re, struct are_code code, size_t at)
{
	clear(re);
	re->goal = code.end;
	add_thread(re, (struct are_thread){code.start, at}, at);
}

static bool
takes(const struct ex_are *re, const struct are_op *op, uint32_t c)
{
	if (op->code != ARE_OP_SET)
		return op->code == ARE_OP_ANY || op->value == c;
	if (c < 128)
		return op->set->ascii[c / 64] >> c % 64 & 1;
	return ex_are_set_has(op->set, c, re->program.flags);
}

/* Moves all threads over one character, and returns the new position. Threads
 * stay in the order of their origins, so the earliest one keeps a state. */
static size_t
advance(struct ex_are *re, size_t at, bool backward)
{
	struct str s = re->call.text;
	struct are_thread *old = re->threads;
	size_t first = backward ? before(s, at) : at, len = 1;
	uint32_t n = re->n_threads, c = (uint8_t)s.p[first];

	if (c >= 128) {
		c = ex_char_first(str_skip(s, first));
		len = ex_char_len(str_skip(s, first));
	}
	at = backward ? first : at + len;
	re->threads = re->spare;
	re->spare = old;
	clear(re);
	if (!ex_are_spend(re, n + 1))
		return at;
	for (uint32_t i = 0; i < n; i++)
		if (takes(re, &re->program.ops[old[i].pc], c))
			add_thread(re,
			    (struct are_thread){old[i].pc + 1, old[i].origin},
			    at);
	return at;
}

/* The first position from `at` on where a match can start. */
static size_t
next_start(const struct ex_are *re, size_t at)
{
	struct str s = re->call.text;

	if (re->program.anchored)
		return s.len;
	while (!re->program.nullable && at < s.len &&
	       !re->program.first_byte[(uint8_t)s.p[at]])
		at++;
	return at;
}

bool
ex_are_search(struct ex_are *re, size_t from, bool any, struct ex_span *out)
{
	const struct are_node *root = re->program.root;
	size_t slack = root->traits & ARE_SHORTEST ? 0 : 1, at = from;
	bool found = false;

	start(re, root->forward, at);
	while (!re->call.err) {
		if (re->accepted != SIZE_MAX) {
			*out = (struct ex_span){re->accepted, at};
			found = true;
			/* Only an earlier or a longer match can replace it. */
			while (re->n_threads &&
			       re->threads[re->n_threads - 1].origin >=
				   out->from + slack)
				re->n_threads--;
		}
		if (at == re->call.text.len ||
		    (found && (any || !re->n_threads)))
			return found;
		at = advance(re, at, false);
		if (found || re->accepted != SIZE_MAX)
			continue;
		if (re->n_threads) {
			add_thread(re, (struct are_thread){0, at}, at);
		} else {
			at = next_start(re, at);
			start(re, root->forward, at);
		}
	}
	return false;
}

size_t
ex_are_pick(struct ex_are *re, struct are_code code, const struct are_choice *c)
{
	size_t at = c->from, best = SIZE_MAX;

	if (c->low > c->high || !ex_are_spend(re, 1))
		return SIZE_MAX;
	for (start(re, code, at); at <= c->high; at = advance(re, at, false)) {
		if (re->accepted != SIZE_MAX && at >= c->low &&
		    (!c->viable || bit(re->call.viable, at))) {
			best = at;
			if (c->shortest)
				break;
		}
		if (!re->n_threads || at == c->high)
			break;
	}
	return best;
}

static uint8_t *
new_bits(const struct ex_are *re)
{
	return arena_alloc(re->call.ctx->arena, re->call.text.len / 8 + 1);
}

void
ex_are_mark_viable(struct ex_are *re, struct are_code code, struct ex_span span)
{
	size_t at = span.to, bytes = span.to / 8 - span.from / 8 + 1;

	if (!re->call.viable)
		re->call.viable = new_bits(re);
	memset(re->call.viable + span.from / 8, 0, bytes);
	re->call.steps += bytes / 64;
	for (start(re, code, at);; at = advance(re, at, true)) {
		if (re->accepted != SIZE_MAX)
			re->call.viable[at / 8] |= (uint8_t)(1u << at % 8);
		if (!re->n_threads || at <= span.from)
			break;
	}
}

/* A lookbehind holds wherever a forward run from any position accepts, and a
 * lookahead wherever a backward run does. One pass finds all those places. */
static uint8_t *
mark_look(struct ex_are *re, const struct are_node *look)
{
	const struct are_node *body = look->children[0];
	struct are_code code = look->behind ? body->forward : body->backward;
	size_t at = look->behind ? 0 : re->call.text.len;
	size_t last = re->call.text.len - at;
	uint8_t *bits = new_bits(re);

	start(re, code, at);
	while (!re->call.err) {
		if (re->accepted != SIZE_MAX)
			bits[at / 8] |= (uint8_t)(1u << at % 8);
		if (at == last)
			break;
		at = advance(re, at, !look->behind);
		add_thread(re, (struct are_thread){code.start, at}, at);
	}
	return bits;
}

void
ex_are_mark_looks(struct ex_are *re)
{
	uint32_t n = re->program.n_looks;

	re->call.looks = NEW_N(re->call.ctx->arena, uint8_t *, n);
	for (uint32_t i = 0; i < n && !re->call.err; i++)
		re->call.looks[i] = mark_look(re, re->program.looks[i]);
}
