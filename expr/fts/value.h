/* Values of the types tsvector and tsquery. Each is one byte string in u.s,
 * which is also its row form. Format 1 (golden
 * vectors in expr/t/type_forms_golden.def):
 *
 *   tsvector  format (1) number of lexemes (varint), then in byte order:
 *             length (varint) bytes, number of positions (varint), and the
 *             ascending positions (2 each, big-endian: weight << 14 | position)
 *   tsquery   format (1) number of nodes (varint), then the nodes in postfix
 *             order. A node is its kind (1), followed for an operand by flags
 *             (1: weights | prefix << 4) length (varint) bytes, and for a
 * phrase operator by the distance (2, big-endian).
 *
 * Weights are numbered from 0 for D to 3 for A. */
#ifndef EXPR_FTS_VALUE_H
#define EXPR_FTS_VALUE_H

#include "base/buf.h"
#include "base/err.h"

#define TS_LEXEME_MAX    2047  /* bytes */
#define TS_POSITION_MAX  16383 /* later words all get this position */
#define TS_POSITIONS_MAX 256   /* of one lexeme */
#define TS_DISTANCE_MAX  16384
#define TS_BYTES_MAX     1048575 /* of all lexemes and positions */
#define TS_NODES_MAX     262144  /* of a query */

#define TS_POSITION(p) ((uint32_t)(p)&TS_POSITION_MAX)
#define TS_WEIGHT(p)   ((uint32_t)(p) >> 14)

/* ---- tsvector ---- */

struct ts_lexeme {
	/* order_str compares the first field. */
	struct str word;
	uint32_t n; /* positions */
	const uint8_t *positions;
};

struct ts_vector {
	struct ts_lexeme *lexemes;
	uint32_t n;
};

/* Position i of a lexeme, with its weight. */
static inline uint32_t
ts_position_at(const struct ts_lexeme *l, size_t i)
{
	return (uint32_t)l->positions[2 * i] << 8 | l->positions[2 * i + 1];
}

/* The lexemes of a well-formed value; they point into its bytes. */
struct ts_vector ex_ts_vector(struct arena *a, struct str bytes);
bool ex_ts_vector_valid(struct str bytes);
/* The index of the first lexeme that is not before `word`. */
uint32_t ex_ts_seek(const struct ts_vector *v, struct str word);
/* The value of lexemes that are sorted and distinct. */
struct str ex_ts_vector_bytes(struct arena *a, const struct ts_vector *v);
/* The bytes that count towards TS_BYTES_MAX. */
size_t ex_ts_vector_size(const struct ts_vector *v);
/* 54000 for a vector or a lexeme that is too long. */
struct err *ex_ts_check_size(struct arena *a, const struct ts_vector *v);
struct err *ex_ts_check_word(struct arena *a, struct str word);

/* Collects occurrences of lexemes in any order. Starts zeroed but for `arena`.
 */
struct ts_builder {
	struct arena *arena;
	struct ts_collected *words;
	uint32_t n, cap;
	uint32_t *slots, n_slots;
	size_t bytes;           /* of the distinct words */
	uint32_t positions_max; /* of one lexeme; 0: TS_POSITIONS_MAX */
};
/* Copies the word. Position 0 adds the lexeme alone. */
void ex_ts_add(struct ts_builder *b, struct str word, uint32_t position);
/* 54000 if the value is too large. */
struct err *ex_ts_finish(struct ts_builder *b, struct str *out);

/* ---- tsquery ---- */

/* TS_STOP stands for a stop word while a query is built, and is never stored.
 */
enum ts_kind { TS_WORD, TS_NOT, TS_AND, TS_OR, TS_PHRASE, TS_STOP };

struct ts_node {
	enum ts_kind kind;
	uint8_t weights; /* bit w: weight w matches; 0: any */
	bool prefix;
	uint32_t distance;
	uint32_t size; /* nodes of the subtree that ends here */
	struct str word;
};

/* Nodes in postfix order, so that loops with a stack replace recursion. */
struct ts_query {
	struct ts_node *nodes;
	uint32_t n, cap;
};

/* The operands of the operator at index i. TS_NOT has only a right one. */
static inline uint32_t
ts_left(const struct ts_query *q, uint32_t i)
{
	return i - 1 - q->nodes[i - 1].size;
}

struct ts_query ex_ts_query(struct arena *a, struct str bytes);
bool ex_ts_query_valid(struct str bytes);
/* Appends a node, whose operands must be there, and sets its size. */
void ex_ts_push(struct arena *a, struct ts_query *q, struct ts_node node);
/* The value of a query without TS_STOP; 54000 if it is too large. */
struct err *ex_ts_query_bytes(
    struct arena *a, const struct ts_query *q, struct str *out);

#endif
