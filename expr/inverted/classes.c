#include "expr/inverted/classes.h"

#include <xxhash.h>

#include "cluster/catalog.h"
#include "expr/extension/postgis/windows.h"
#include "expr/fts/terms.h"
#include "expr/geometry/shape.h"
#include "expr/inverted/region.h"
#include "expr/inverted/request.h"
#include "expr/net/inet.h"
#include "expr/op.h"

/* Far more than the relative rounding error of a distance. */
#define ROUNDING 1e-12

static const struct ex_term_query any = {.op = EX_TERM_ANY};

static bool
is_op(const struct expr *call, const char *name)
{
	const struct ex_op *op = ex_op_of(call->u.func);

	return op && strcmp(op->name, name) == 0;
}

/* ---- shapes ---- */

static void
shape_terms(struct ex_term_set *out, struct val v)
{
	struct ex_window w = ex_window_of(ex_shape_envelope(v));

	ex_window_put_term(&out->term, &w);
	ex_term_set_add(out);
}

/* The sides on which a window has a limit. */
enum { WEST = 1, EAST = 2, SOUTH = 4, NORTH = 8, ALL_SIDES = 15 };

static double
limit_at(double edge, double distance, bool limited)
{
	return limited ? edge + distance + 2 * EX_TOLERANCE +
			     (fabs(edge) + distance) * ROUNDING
		       : HUGE_VAL;
}

/* An envelope that is the whole plane stays so. */
static struct ex_rect
window_around(struct val v, double distance, unsigned sides)
{
	struct ex_rect r = ex_shape_envelope(v);

	sides = isfinite(distance) ? sides : 0;
	distance = fmax(0, distance);
	return (struct ex_rect){
	    {-limit_at(-r.low.x, distance, sides & WEST),
		-limit_at(-r.low.y, distance, sides & SOUTH)},
	    {limit_at(r.high.x, distance, sides & EAST),
		limit_at(r.high.y, distance, sides & NORTH)}};
}

struct ex_rect
ex_shape_surroundings(struct val v, double distance)
{
	return window_around(v, distance, ALL_SIDES);
}

/* Finds the shapes that come within `distance` of v on the given sides. */
static struct ex_term_query
window_query(struct arena *a, uint32_t column, struct val v, double distance,
    unsigned sides)
{
	if (isinf(ex_shape_envelope(v).low.x) || !isfinite(distance))
		return any;
	return ex_term_window(a, column, window_around(v, distance, sides));
}

static struct ex_term_query
shape_query(struct arena *a, const struct ex_term_condition *c)
{
	static const struct {
		const char *op;
		uint8_t
		    sides[2]; /* with the column as the left or right operand */
	} rules[] = {
	    {"<@", {ALL_SIDES, ALL_SIDES}},
	    {"@>", {ALL_SIDES, ALL_SIDES}},
	    {"&&", {ALL_SIDES, ALL_SIDES}},
	    {"~=", {ALL_SIDES, ALL_SIDES}},
	    {"<<", {EAST, WEST}},
	    {"&<", {EAST, WEST}},
	    {">>", {WEST, EAST}},
	    {"&>", {WEST, EAST}},
	    {"<<|", {NORTH, SOUTH}},
	    {"&<|", {NORTH, SOUTH}},
	    {"|>>", {SOUTH, NORTH}},
	    {"|&>", {SOUTH, NORTH}},
	    {"<^", {NORTH, SOUTH}},
	    {">^", {SOUTH, NORTH}},
	};

	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
		if (is_op(c->call, rules[i].op) && ex_is_shape(c->value.type))
			return window_query(
			    a, c->column, c->value, 0, rules[i].sides[c->side]);
	return any;
}

bool
ex_is_spatial_distance(const struct expr *e)
{
	return e->node == EX_CALL && e->n_args == 2 &&
	       ex_is_spatial(e->args[0]->type) &&
	       (is_op(e, "<->") || is_op(e, "<#>"));
}

const struct expr *
ex_distance_operand(const struct expr *e, struct val *from)
{
	const struct expr *constant;
	bool side;

	if (!ex_is_spatial_distance(e))
		return NULL;
	side = e->args[0]->node == EX_CONST;
	constant = e->args[!side];
	if (constant->node != EX_CONST || constant->u.con.null)
		return NULL;
	*from = constant->u.con;
	return e->args[side];
}

struct ex_term_query
ex_distance_query(struct arena *a, const struct expr *call,
    const struct expr *indexed, uint32_t column)
{
	bool side = call->args[0]->node == EX_CONST;
	const struct expr *limit = call->args[!side];
	struct val from;
	const struct expr *e = ex_distance_operand(call->args[side], &from);

	if (!e || !ex_equal(e, indexed) || limit->node != EX_CONST ||
	    limit->type != EX_FLOAT8 || limit->u.con.null ||
	    !(is_op(call, side ? ">" : "<") || is_op(call, side ? ">=" : "<=")))
		return any;
	if (!ex_is_shape(from.type))
		return ex_geo_distance_query(a, column,
		    call->args[side]->u.func, from, limit->u.con.u.d);
	return window_query(a, column, from, limit->u.con.u.d, ALL_SIDES);
}

/* ---- networks ---- */

/* A coordinate has half of an IPv6 address. So a network with a longer prefix
 * has two terms: its first half in GROUP_LONG, and its second half in a group
 * that is a hash of the first. */
#define HALF_BITS 64u
enum { GROUP_IPV4 = 4, GROUP_IPV6 = 6, GROUP_LONG = 7, GROUP_HASHED = 8 };

struct network {
	struct ex_extent halves[2];
	uint32_t groups[2];
};

static struct network
network_of(struct val v)
{
	struct ex_inet x = ex_inet_network(ex_inet_of(v));
	struct network n = {.groups = {x.size == 4 ? GROUP_IPV4 : GROUP_IPV6}};

	for (unsigned i = 0; i < x.size; i++) {
		struct ex_extent *e = &n.halves[i / sizeof e->min];

		e->min = e->min << 8 | x.addr[i];
		e->max =
		    e->max << 8 | x.addr[i] | (uint8_t)~ex_inet_mask(x.bits, i);
	}
	if (x.bits > HALF_BITS) {
		n.groups[0] = GROUP_LONG;
		n.groups[1] =
		    (uint32_t)XXH3_64bits(x.addr, HALF_BITS / 8) >> 1 |
		    GROUP_HASHED;
	}
	return n;
}

static void
network_terms(struct ex_term_set *out, struct val v)
{
	struct network n = network_of(v);

	for (int i = 0; i < 2 && n.groups[i]; i++) {
		ex_box_put_term(
		    &out->term, n.groups[i], ex_box_point_of(n.halves[i]));
		ex_term_set_add(out);
	}
}

/* Finds the interval e itself, and optionally those within and around it. */
static struct ex_term_query
nested_query(struct arena *a, uint32_t column, uint32_t group,
    struct ex_extent e, bool within, bool around)
{
	struct ex_box box = {group,
	    {around ? 0 : e.min, within ? e.max : e.min},
	    {within ? e.min : e.max, around ? UINT64_MAX : e.max}};

	return (struct ex_term_query){
	    EX_TERM_BOX, column, .term = ex_box_encode(a, &box)};
}

static struct ex_term_query
network_query(struct arena *a, const struct ex_term_condition *c)
{
	bool overlaps = is_op(c->call, "&&");
	bool sub = overlaps || is_op(c->call, "<<") || is_op(c->call, "<<=");
	bool super = overlaps || is_op(c->call, ">>") || is_op(c->call, ">>=");
	bool within = c->side ? super : sub, around = c->side ? sub : super;
	struct ex_term_query *args = NEW_N(a, struct ex_term_query, 2);
	struct network net;
	uint32_t n = 0;
	bool is_long;

	if (!sub && !super && !is_op(c->call, "="))
		return any;
	net = network_of(c->value);
	is_long = net.groups[0] == GROUP_LONG;
	args[n++] = nested_query(a, c->column, net.groups[is_long],
	    net.halves[is_long], within, around);
	if (is_long ? around : within && net.groups[0] == GROUP_IPV6)
		args[n++] = nested_query(a, c->column,
		    is_long ? GROUP_IPV6 : GROUP_LONG, net.halves[0], within,
		    around);
	return ex_term_combine(EX_TERM_OR, args, n);
}

/* ---- tsvector ---- */

static void
lexeme_terms(struct ex_term_set *out, struct val v)
{
	struct ex_terms terms = ex_tsvector_terms(out->arena, v);

	out->list = terms.list;
	out->n = out->cap = terms.n;
}

static struct ex_term_query
lexeme_query(struct arena *a, const struct ex_term_condition *c)
{
	uint32_t id = c->call->u.func->id;

	return id == EX_FN_TS_MATCH_VQ || id == EX_FN_TS_MATCH_QV
		   ? ex_tsquery_terms(a, c->value, c->column)
		   : any;
}

/* ---- the class of a column ---- */

/* The default class of gist is btree_gist's. It is scalar, as are the named
 * classes of brin. */
static bool
has_network_class(const struct cl_index *x, const struct cl_index_column *c)
{
	return (c->type == EX_INET || c->type == EX_CIDR) &&
	       (str_eq(x->method, STR("gist"))
		       ? str_eq(c->opclass, STR("inet_ops"))
		       : !c->opclass.len);
}

const struct ex_opclass *
ex_built_in_class(const struct cl_index *x, uint32_t column)
{
	static const struct ex_opclass shapes = {
	    .terms = shape_terms, .query = shape_query};
	static const struct ex_opclass networks = {
	    .terms = network_terms, .query = network_query};
	static const struct ex_opclass lexemes = {
	    .terms = lexeme_terms, .query = lexeme_query};
	const struct cl_index_column *c = &x->columns[column];

	if (!x->all_classes)
		return NULL;
	if (ex_is_shape(c->type))
		return &shapes;
	if (c->type == EX_TSVECTOR)
		return &lexemes;
	return has_network_class(x, c) ? &networks : NULL;
}
