/* The size from which a value may be stored in chunks (large.h). */
#ifndef EXPR_LARGE_MIN_H
#define EXPR_LARGE_MIN_H

/* A pointer would save nothing on a value of this size, so it stays in its row.
 */
#define EX_LARGE_MIN 64u

#endif
