/* The parts of an array or a jsonb container differ in length, so finding one
 * means passing all before it. An *outline* remembers where the parts begin
 * that have been passed. Only the owner of a value knows how long its bytes
 * stay the same, so it keeps the outline, and functions ask for that by
 * address. For other values the session compares the bytes with a copy. */
#ifndef EXPR_OUTLINE_H
#define EXPR_OUTLINE_H

#include "base/buf.h"

/* Shorter values are passed quickly. An outline may take several times the
 * memory of its value, so very long ones have none either. */
#define EX_OUTLINE_BYTES_MIN 512u
#define EX_OUTLINE_BYTES_MAX (16u << 20)

/* Zeroed at first, but for the arena. */
struct ex_outline {
	struct arena *arena;
	/* Part i reaches from starts[i] to starts[i + 1], if both exist. */
	uint32_t *starts;
	uint32_t n, cap;
	bool complete; /* of jsonb: the last entry is the end of all parts */
};

/* Returns the outline that the session keeps for these bytes, or NULL. */
struct ex_outline *ex_outline_of(struct str bytes);
void ex_outline_add(struct ex_outline *o, size_t start);

#endif
