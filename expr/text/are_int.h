/* What the parser, the compiler and the matcher of regular expressions share.
 *
 * The parser builds a tree. The compiler turns it into a Thompson automaton in
 * which each node owns a contiguous range of instructions, once for reading
 * forward and once for reading backward. The matcher first finds the whole
 * match, and then divides it among the nodes from the top down to find the
 * capturing groups. */
#ifndef EXPR_TEXT_ARE_INT_H
#define EXPR_TEXT_ARE_INT_H

#include "base/guard.h"
#include "expr/text/are.h"

#define ARE_DEPTH_MAX   100 /* nested parentheses; bounds all recursion */
#define ARE_PATTERN_MAX (256u << 10)
#define ARE_CODE_MAX    400000
#define ARE_COUNT_MAX   255
#define ARE_UNBOUNDED   UINT32_MAX
#define ARE_TOO_COMPLEX "regular expression is too complex"

enum are_class {
	ARE_ALNUM,
	ARE_ALPHA,
	ARE_ASCII,
	ARE_BLANK,
	ARE_CNTRL,
	ARE_DIGIT,
	ARE_GRAPH,
	ARE_LOWER,
	ARE_PRINT,
	ARE_PUNCT,
	ARE_SPACE,
	ARE_UPPER,
	ARE_XDIGIT,
	ARE_WORD,
	ARE_CLASSES
};

struct are_interval {
	/* order_u32 compares the first field. */
	uint32_t first, last;
};

/* A set of characters. */
struct are_set {
	uint64_t ascii[2]; /* the answer for each ASCII character */
	struct are_interval *intervals;
	uint32_t n, cap;
	uint16_t classes, complements; /* bits by enum are_class */
	bool negated;
};

enum are_anchor {
	ARE_TEXT_START,
	ARE_TEXT_END,
	ARE_LINE_START,
	ARE_LINE_END,
	ARE_WORD_START,
	ARE_WORD_END,
	ARE_WORD_EDGE,
	ARE_NO_WORD_EDGE
};

enum are_kind {
	ARE_CHAR,
	ARE_SET,
	ARE_ANCHOR,
	ARE_LOOK,
	ARE_SEQUENCE,
	ARE_CHOICE,
	ARE_REPEAT,
	ARE_GROUP,
	ARE_BACKREF
};

enum are_trait {
	ARE_LONGEST = 1,
	ARE_SHORTEST = 2,
	ARE_MIXED = 4, /* contains both preferences */
	ARE_CAPTURES = 8,
	ARE_REFERS = 16 /* contains a back reference */
};

/* Instructions [start, end); reaching `end` is a match. */
struct are_code {
	uint32_t start, end;
};

struct are_node {
	enum are_kind kind;
	unsigned traits;
	/* The character, the anchor, or the number of the group or of the
	 * lookaround constraint. */
	uint32_t value;
	uint32_t min, max;    /* REPEAT, BACKREF */
	bool behind, negated; /* LOOK */
	const struct are_set *set;
	struct are_node **children;
	uint32_t n, cap;
	uint32_t group_from, group_to; /* the groups inside: [from, to) */
	struct are_code forward, backward;
};

enum are_opcode {
	ARE_OP_CHAR,
	ARE_OP_SET,
	ARE_OP_ANY,
	ARE_OP_FORK, /* continues at the next instruction and at `value` */
	ARE_OP_JUMP,
	ARE_OP_ANCHOR,
	ARE_OP_LOOK
};

struct are_op {
	enum are_opcode code;
	uint32_t value;
	const struct are_set *set;
};

struct are_program {
	struct arena *arena;
	unsigned flags; /* with the embedded options applied */
	struct are_node *root;
	struct are_node **groups; /* group 1 first; NULL while it is open */
	uint32_t n_groups, groups_cap;
	struct are_node **looks; /* inner constraints first */
	uint32_t n_looks, looks_cap;
	struct are_op *ops;
	uint32_t n_ops, ops_cap;
	bool first_byte[256]; /* bytes that a match can start with */
	bool nullable;        /* a match can be empty */
	bool anchored;        /* a match can only start the text */
};

/* Each returns NULL, or the reason why the pattern is invalid. */
const char *ex_are_parse(struct are_program *p, struct str pattern);
const char *ex_are_compile(struct are_program *p);

/* Looks up [:name:] and [.name.]; false if there is no such name. */
bool ex_are_class_named(struct str name, enum are_class *out);
bool ex_are_char_named(struct str name, uint32_t *out);
bool ex_are_in_class(enum are_class which, uint32_t c, unsigned flags);
uint32_t ex_are_lower(uint32_t c, unsigned flags);
void ex_are_set_add(
    struct arena *a, struct are_set *s, uint32_t first, uint32_t last);
/* Prepares a complete set for ex_are_set_has and fills in `ascii`. */
void ex_are_set_finish(struct arena *a, struct are_set *s, unsigned flags);
bool ex_are_set_has(const struct are_set *s, uint32_t c, unsigned flags);

/* ---- matching ---- */

struct are_thread {
	uint32_t pc;
	size_t origin; /* where its match started */
};

struct ex_are {
	struct are_program program;
	struct str pattern; /* with `flags`, the key in the cache */
	unsigned flags;
	uint64_t used;
	bool busy, cached;
	struct guard_undo undo; /* while busy */

	/* The automaton's state, sized by the program. */
	struct are_thread *threads, *spare;
	uint32_t n_threads;
	uint32_t *pending;
	uint64_t *visited, generation;
	uint32_t goal;
	size_t accepted; /* earliest origin that reached `goal`, or SIZE_MAX */
	struct ex_span *spans;

	/* The state of one ex_are_open, in the caller's arena. */
	struct are_call {
		const struct ex_ctx *ctx;
		struct str text;
		struct ex_work work;
		size_t steps;
		struct err *err; /* once set, nothing matches any more */
		uint8_t **looks; /* by constraint: the positions that match */
		uint8_t *viable; /* see ex_are_mark_viable */
		size_t *cuts;    /* a stack of positions between parts */
		uint32_t n_cuts, cuts_cap;
	} call;
};

/* The ends that ex_are_pick chooses from. */
struct are_choice {
	size_t from;
	size_t low, high; /* inclusive */
	bool shortest;
	bool viable; /* only positions that ex_are_mark_viable marked */
};

/* Accounts for work; false once the call has been cancelled. */
bool ex_are_spend(struct ex_are *re, size_t steps);
/* Evaluates every lookaround constraint at every position of the text. */
void ex_are_mark_looks(struct ex_are *re);
/* Finds the leftmost match of the automaton at or after `from`. With `any` it
 * stops at the first match that it sees. */
bool ex_are_search(
    struct ex_are *re, size_t from, bool any, struct ex_span *out);
/* Returns the preferred end of a match of forward code, or SIZE_MAX. */
size_t ex_are_pick(
    struct ex_are *re, struct are_code code, const struct are_choice *c);
/* Marks the positions in `span` from which backward code reaches its end. */
void ex_are_mark_viable(
    struct ex_are *re, struct are_code code, struct ex_span span);
/* Sets the groups inside a node whose code matches `span`. False if a back
 * reference rules the match out. */
bool ex_are_divide(
    struct ex_are *re, const struct are_node *n, struct ex_span span);

#endif
