/* From the tree of a regular expression to the instructions of an automaton.
 *
 * An automaton cannot check a back reference. It runs a copy of the group
 * without its constraints instead, which accepts at least the right texts;
 * ex_are_divide then compares them. */
#include "expr/text/are_int.h"

#define VISITS_MAX (ARE_CODE_MAX * 4) /* nodes may emit no instruction */

enum mode {
	BACKWARD = 1,
	RECORD = 2, /* the node remembers where its code is */
	RELAXED = 4 /* inside the copy that stands for a back reference */
};

struct compiler {
	struct are_program *p;
	uint32_t visits;
};

static bool
is_full(const struct compiler *c)
{
	return c->p->n_ops > ARE_CODE_MAX || c->visits > VISITS_MAX;
}

static uint32_t
put(struct compiler *c, enum are_opcode code, uint32_t value)
{
	struct are_program *p = c->p;

	p->ops =
	    arena_more(p->arena, p->ops, p->n_ops, &p->ops_cap, sizeof *p->ops);
	p->ops[p->n_ops] = (struct are_op){code, value, NULL};
	return p->n_ops++;
}

/* Points a chain of jumps at the next instruction. Until then each one holds
 * the index of the one before it, and the first UINT32_MAX. */
static void
land(struct compiler *c, uint32_t chain)
{
	while (chain != UINT32_MAX) {
		struct are_op *op = &c->p->ops[chain];

		chain = op->value;
		op->value = c->p->n_ops;
	}
}

static void emit(struct compiler *c, struct are_node *n, unsigned mode);

static void
emit_choice(struct compiler *c, struct are_node *n, unsigned mode)
{
	uint32_t exits = UINT32_MAX;

	for (uint32_t i = 0; i + 1 < n->n && !is_full(c); i++) {
		uint32_t fork = put(c, ARE_OP_FORK, UINT32_MAX);

		emit(c, n->children[i], mode);
		exits = put(c, ARE_OP_JUMP, exits);
		land(c, fork);
	}
	emit(c, n->children[n->n - 1], mode);
	land(c, exits);
}

/* Emits `body` from n->min to n->max times. */
static void
emit_repeat(struct compiler *c, const struct are_node *n, struct are_node *body,
    unsigned mode)
{
	bool loops = n->max == ARE_UNBOUNDED;
	uint32_t copies = !loops ? n->max : n->min ? n->min : 1;
	uint32_t exits = UINT32_MAX, last = 0;

	for (uint32_t i = 0; i < copies && !is_full(c); i++) {
		if (i >= n->min)
			exits = put(c, ARE_OP_FORK, exits);
		last = c->p->n_ops;
		emit(c, body, mode);
	}
	if (loops)
		put(c, ARE_OP_FORK, last);
	land(c, exits);
}

static void
emit_backref(struct compiler *c, const struct are_node *n, unsigned mode)
{
	uint32_t fork;

	if (!(mode & RELAXED)) {
		emit_repeat(c, n, c->p->groups[n->value - 1],
		    (mode & BACKWARD) | RELAXED);
		return;
	}
	/* Any text, so that a chain of references does not recurse. */
	fork = put(c, ARE_OP_FORK, UINT32_MAX);
	put(c, ARE_OP_ANY, 0);
	put(c, ARE_OP_JUMP, fork);
	land(c, fork);
}

static void
emit_kind(struct compiler *c, struct are_node *n, unsigned mode)
{
	uint32_t at;

	switch (n->kind) {
	case ARE_CHAR:
		put(c, ARE_OP_CHAR, n->value);
		break;
	case ARE_SET:
		at = put(c, ARE_OP_SET, 0);
		c->p->ops[at].set = n->set;
		break;
	case ARE_ANCHOR:
	case ARE_LOOK:
		if (!(mode & RELAXED))
			put(c,
			    n->kind == ARE_LOOK ? ARE_OP_LOOK : ARE_OP_ANCHOR,
			    n->value);
		break;
	case ARE_SEQUENCE:
	case ARE_GROUP:
		for (uint32_t i = 0; i < n->n && !is_full(c); i++)
			emit(c, n->children[mode & BACKWARD ? n->n - 1 - i : i],
			    mode);
		break;
	case ARE_CHOICE:
		emit_choice(c, n, mode);
		break;
	case ARE_REPEAT:
		emit_repeat(c, n, n->children[0], mode);
		break;
	case ARE_BACKREF:
		emit_backref(c, n, mode);
		break;
	}
}

static void
emit(struct compiler *c, struct are_node *n, unsigned mode)
{
	bool divided = n->traits & (ARE_CAPTURES | ARE_REFERS);
	uint32_t start = c->p->n_ops;

	c->visits++;
	emit_kind(c, n, divided ? mode : mode & ~(unsigned)RECORD);
	if (mode & RECORD)
		*(mode & BACKWARD ? &n->backward : &n->forward) =
		    (struct are_code){start, c->p->n_ops};
}

static void
allow_first(struct are_program *p, const struct are_op *op)
{
	if (op->code == ARE_OP_CHAR && op->value < 128) {
		p->first_byte[op->value] = true;
		return;
	}
	memset(p->first_byte + 128, true, 128);
	for (uint32_t b = 0; b < 128 && op->code != ARE_OP_CHAR; b++)
		if (!op->set || op->set->ascii[b / 64] >> b % 64 & 1)
			p->first_byte[b] = true;
}

/* Finds how a match can start anywhere but at the start of the text. */
static void
study_start(struct are_program *p)
{
	struct arena *a = arena_new(NULL, "regex");
	uint32_t end = p->root->forward.end, n = 0;
	uint32_t *pending = NEW_N(a, uint32_t, 2 * (size_t)end + 1);
	bool *seen = NEW_N(a, bool, end + 1);

	p->anchored = true;
	for (pending[n++] = 0; n;) {
		uint32_t pc = pending[--n];
		const struct are_op *op;

		if (seen[pc])
			continue;
		seen[pc] = true;
		if (pc == end) {
			p->nullable = true;
			p->anchored = false;
			continue;
		}
		op = &p->ops[pc];
		if (op->code <= ARE_OP_ANY) {
			allow_first(p, op);
			p->anchored = false;
			continue;
		}
		if (op->code == ARE_OP_FORK || op->code == ARE_OP_JUMP)
			pending[n++] = op->value;
		if (op->code != ARE_OP_JUMP &&
		    (op->code != ARE_OP_ANCHOR || op->value != ARE_TEXT_START))
			pending[n++] = pc + 1;
	}
	arena_free(a);
}

const char *
ex_are_compile(struct are_program *p)
{
	struct compiler c = {p, 0};

	emit(&c, p->root, RECORD);
	if (p->root->traits & (ARE_CAPTURES | ARE_REFERS))
		emit(&c, p->root, RECORD | BACKWARD);
	for (uint32_t i = 0; i < p->n_looks; i++)
		emit(&c, p->looks[i]->children[0],
		    p->looks[i]->behind ? RECORD : RECORD | BACKWARD);
	if (is_full(&c))
		return ARE_TOO_COMPLEX;
	study_start(p);
	return NULL;
}
