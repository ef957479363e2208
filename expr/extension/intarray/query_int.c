/* The type query_int. A value, which is also the row form, is a list of nodes
 * in postfix order. A node is one of the characters # ! & | and a big-endian
 * integer, which is 0 for an operator. Nothing here is recursive. */
#include <stdlib.h>

#include "base/guard.h"
#include "expr/extension/intarray/intarray.h"
#include "expr/inverted/postfix.h"
#include "expr/type_impl.h"

#define NODE_BYTES 5u
#define NUMBER     '#'

struct node {
	char op;
	int32_t number;
};

static struct node
node_at(struct str nodes, size_t offset)
{
	struct cur c = cur_of(str_skip(nodes, offset + 1));

	guard_poll();
	return (struct node){nodes.p[offset], (int32_t)cur_be32(&c)};
}

static void
put_node(struct buf *b, char op, int32_t number)
{
	guard_poll();
	buf_u8(b, (uint8_t)op);
	buf_be32(b, (uint32_t)number);
}

/* ---- text ---- */

struct reader {
	const char *at;
	char *waiting; /* a stack of operators and opening parentheses */
	size_t depth;
	struct buf nodes;
};

static char
peek(struct reader *r)
{
	guard_poll();
	r->at += strspn(r->at, " ");
	return *r->at;
}

static void
emit_waiting(struct reader *r, const char *operators)
{
	while (r->depth && strchr(operators, r->waiting[r->depth - 1]))
		put_node(&r->nodes, r->waiting[--r->depth], 0);
}

/* Reads a number with the negations and parentheses around it. A leading zero
 * makes it octal, as in PostgreSQL. */
static bool
read_operand(struct reader *r)
{
	size_t sign, digits;
	long long number;

	while (peek(r) == '!' || *r->at == '(')
		r->waiting[r->depth++] = *r->at++;
	sign = *r->at == '-';
	digits = strspn(r->at + sign, "0123456789");
	number = strtoll(r->at, NULL, 0);
	if (!digits || number < INT32_MIN || number > INT32_MAX)
		return false;
	put_node(&r->nodes, NUMBER, (int32_t)number);
	for (r->at += sign + digits; peek(r) == ')'; r->at++) {
		emit_waiting(r, "!&|");
		if (!r->depth)
			return false;
		r->depth--;
	}
	return true;
}

static struct err *
query_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct reader r = {
	    .at = arena_cstr(a, text), .waiting = NEW_N(a, char, text.len + 1)};

	UNUSED(env);
	UNUSED(typmod);
	buf_init(&r.nodes, a);
	while (read_operand(&r)) {
		emit_waiting(&r, *r.at == '&' ? "!&" : "!&|");
		if (!*r.at && !r.depth) {
			ex_set_str(out, buf_view(&r.nodes));
			return NULL;
		}
		if (*r.at != '&' && *r.at != '|')
			break;
		r.waiting[r.depth++] = *r.at++;
	}
	return ERR(a, ERRCODE_SYNTAX_ERROR, "syntax error");
}

/* What is written around a node. */
struct layout {
	size_t first;  /* the leftmost number of the node's subtree */
	size_t parent; /* if the subtree of the parent has the same `first` */
	char infix;    /* of a number: the operator before it, or 0 */
	bool enclosed;
};

static struct layout *
lay_out(struct arena *a, struct str nodes)
{
	struct layout *all = NEW_N(a, struct layout, nodes.len / NODE_BYTES);

	for (size_t i = 0; i < nodes.len / NODE_BYTES; i++) {
		char op = node_at(nodes, i * NODE_BYTES).op;
		size_t left;

		all[i].first = i;
		all[i].enclosed = op == '|' && (i + 1) * NODE_BYTES < nodes.len;
		if (op == NUMBER)
			continue;
		left = op == '!' ? i - 1 : all[i - 1].first - 1;
		if (op == '!')
			all[left].enclosed = all[left].first != left;
		else
			all[left + 1].infix = op;
		all[i].first = all[left].first;
		all[left].parent = i;
	}
	return all;
}

static void
query_out(struct buf *b, const struct ex_env *env, struct val v)
{
	size_t n = v.u.s.len / NODE_BYTES;
	size_t *opening = NEW_N(b->arena, size_t, n);
	const struct layout *all = lay_out(b->arena, v.u.s);

	UNUSED(env);
	for (size_t i = 0; i < n; i++) {
		struct node node = node_at(v.u.s, i * NODE_BYTES);
		size_t depth = 0;

		if (node.op != NUMBER) {
			buf_str(b, str_c(all[i].enclosed ? " )" : ""));
			continue;
		}
		if (all[i].infix)
			buf_printf(b, " %c ", all[i].infix);
		for (size_t k = all[i].parent; k; k = all[k].parent)
			opening[depth++] = k;
		while (depth) {
			size_t k = opening[--depth];

			buf_str(b, str_c(all[k].enclosed ? "( " : ""));
			if (node_at(v.u.s, k * NODE_BYTES).op == '!')
				buf_u8(b, '!');
		}
		buf_printf(b, "%d", node.number);
	}
}

/* ---- rows and the binary protocol ---- */

static bool
query_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	size_t depth = 0;

	if (bytes.len % NODE_BYTES)
		return false;
	for (size_t i = 0; i < bytes.len; i += NODE_BYTES) {
		struct node node = node_at(bytes, i);
		bool binary = node.op == '&' || node.op == '|';

		if (node.op == NUMBER)
			depth++;
		else if (node.number ||
			 (binary ? depth < 2 : node.op != '!' || !depth))
			return false;
		depth -= binary;
	}
	return depth == 1 && ex_row_dec_bytes(a, bytes, v);
}

/* PostgreSQL has no binary form, so it is the text. */
static struct err *
query_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	TRY(ex_check_utf8(a, bytes));
	return query_in(a, NULL, bytes, typmod, out);
}

static void
query_send(struct buf *b, struct val v)
{
	query_out(b, NULL, v);
}

const struct ex_type ex_type_def_query_int = {
    .oid = EX_QUERY_INT,
    .name = "query_int",
    .sql_name = "query_int",
    .len = -1,
    .category = 'U',
    .array = EX_QUERY_INT + 1,
    .tag = CL_TAG_BYTEA,
    .in = query_in,
    .out = query_out,
    .recv = query_recv,
    .send = query_send,
    .row_enc = ex_row_enc_bytes,
    .row_dec = query_row_dec,
};

/* ---- evaluation ---- */

bool
ex_intarray_matches(
    struct arena *a, const struct ia_list *sorted, struct val query)
{
	bool *top = NEW_N(a, bool, query.u.s.len / NODE_BYTES + 1);

	for (size_t i = 0; i < query.u.s.len; i += NODE_BYTES) {
		struct node node = node_at(query.u.s, i);

		if (node.op == NUMBER) {
			*++top = ex_intarray_has(sorted, node.number);
		} else if (node.op == '!') {
			*top = !*top;
		} else {
			top--;
			*top = node.op == '&' ? top[0] && top[1]
					      : top[0] || top[1];
		}
	}
	return *top;
}

struct ex_term_query
ex_intarray_term_query(struct arena *a, struct val query, uint32_t column)
{
	size_t n = query.u.s.len / NODE_BYTES;
	struct ex_term_operand *top = NEW_N(a, struct ex_term_operand, n + 1);

	for (size_t i = 0; i < n; i++) {
		struct node node = node_at(query.u.s, i * NODE_BYTES);

		if (node.op == NUMBER) {
			struct ex_term_set s = ex_term_set_new(a);

			ex_intarray_add_term(&s, node.number);
			*++top = (struct ex_term_operand){
			    .q = ex_term_set_query(&s, EX_TERM_AND, column)};
		} else if (node.op == '!') {
			*top = (struct ex_term_operand){.q.op = EX_TERM_ANY};
		} else {
			top--;
			ex_term_apply(a,
			    node.op == '&' ? EX_TERM_AND : EX_TERM_OR, top,
			    top[1]);
		}
	}
	return top->q;
}
