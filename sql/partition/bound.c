/* Partition bounds.
 *
 * A statement reads the bounds of all partitions, so the catalog stores them as
 * values and not as SQL text: the strategy (0 for DEFAULT), then modulus and
 * remainder for HASH, or else a count and the datums. A datum is a kind byte
 * and, for a value, the length and the bytes that a row would store. Numbers
 * are 32-bit big-endian. */
#include "sql/bind/check.h"
#include "sql/bind/collate.h"
#include "sql/bind/domain_input.h"
#include "sql/partition/tree.h"

enum kind { VALUE, NULL_VALUE, MINVALUE, MAXVALUE }; /* numbers are on disk */

int
sql_part_compare(struct val x, struct val y)
{
	if (x.null || y.null)
		return x.null - y.null;
	return ex_type(x.type)->cmp(x, y);
}

int
sql_part_compare_ends(
    const struct sql_part_datum *x, const struct sql_part_datum *y, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		int order;

		if (x[i].infinite || y[i].infinite)
			return x[i].infinite - y[i].infinite;
		order = sql_part_compare(x[i].order, y[i].order);
		if (order)
			return order;
	}
	return 0;
}

static struct err *
set_order(struct arena *a, const struct sql_env *env,
    const struct sql_part_key *key, uint32_t column, struct sql_part_datum *d)
{
	struct sql_env own;
	struct sql_bind b = {.arena = a, .env = &own};
	struct expr *e;

	d->order = d->value;
	if (key->orders[column] == key->values[column])
		return NULL;
	own = *env;
	own.locale_of = key->locale_of;
	e = ex_const(a, d->value);
	e->collation = key->values[column]->collation;
	TRY(sql_collated_key(&b, NULL, &e));
	return ex_eval(
	    &(struct ex_ctx){.arena = a, .env = env->ex}, e, &d->order);
}

/* ---- FOR VALUES ---- */

struct defining {
	struct sql_bind b;
	const struct sql_part_key *key;
};

static struct err *
evaluate(struct defining *x, uint32_t column, const struct sql_expr *tree,
    struct sql_part_datum *out)
{
	struct arena *a = x->b.arena;
	const struct expr *like = x->key->values[column];
	struct sql_ectx c = {.b = &x->b,
	    .clause = "partition bound",
	    .no_columns =
		"cannot use column reference in partition bound expression",
	    .no_columns_state = ERRCODE_FEATURE_NOT_SUPPORTED};
	const struct ex_func *cast;
	struct expr *e;

	TRY(sql_check_self_contained(a, tree, "partition bound"));
	TRY(sql_bind_expr(&c, tree, &e));
	if (e->type != EX_UNKNOWN &&
	    !ex_find_cast(e->type, like->type, EX_ASSIGNMENT, &cast))
		return err_at(ERR(a, ERRCODE_DATATYPE_MISMATCH,
				  "specified value cannot be cast to type %s "
				  "for column \"%s\"",
				  ex_type_format(a, like->type, -1),
				  sql_part_key_name(a, x->key, column)),
		    sql_leftmost(e));
	sql_domain_input(&x->b, e, like->domain);
	TRY(sql_coerce(&x->b, e, like->type, like->typmod, EX_ASSIGNMENT, &e));
	TRY(ex_eval(
	    &(struct ex_ctx){.arena = a, .env = x->b.env->ex}, e, &out->value));
	return set_order(a, x->b.env, x->key, column, out);
}

static struct err *
define_list(
    struct defining *x, const struct sql_exprs *in, struct sql_part_bound *out)
{
	out->from = NEW_N(x->b.arena, struct sql_part_datum, in->n);
	for (uint32_t i = 0; i < in->n; i++) {
		struct sql_part_datum *d = &out->from[out->n];
		uint32_t same = 0;

		TRY(evaluate(x, 0, in->items[i], d));
		while (sql_part_compare(out->from[same].order, d->order))
			same++;
		out->n += same == out->n;
	}
	return NULL;
}

static int
infinity_of(struct arena *a, const struct sql_expr *e)
{
	const char *name = e->kind == SQL_E_COLUMN ? sql_deparse(a, e) : "";

	return (strcmp(name, "maxvalue") == 0) -
	       (strcmp(name, "minvalue") == 0);
}

static struct err *
define_end(struct defining *x, const struct sql_exprs *given,
    struct sql_part_datum **out)
{
	struct arena *a = x->b.arena;
	struct sql_part_datum *d = *out =
	    NEW_N(a, struct sql_part_datum, given->n);

	for (uint32_t i = 0; i < given->n; i++) {
		d[i].infinite = infinity_of(a, given->items[i]);
		if (!d[i].infinite)
			TRY(evaluate(x, i, given->items[i], &d[i]));
		if (!d[i].infinite && d[i].value.null)
			return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
			    "cannot specify NULL in range bound");
	}
	for (uint32_t i = 1; i < given->n; i++) {
		const char *word =
		    d[i - 1].infinite < 0 ? "MINVALUE" : "MAXVALUE";

		if (d[i - 1].infinite && d[i].infinite != d[i - 1].infinite)
			return err_at(
			    ERR(a, ERRCODE_DATATYPE_MISMATCH,
				"every bound following %s must also be %s",
				word, word),
			    given->items[i]->position);
	}
	return NULL;
}

static struct err *
define_range(struct defining *x, const struct sql_for_values *v,
    struct sql_part_bound *out)
{
	out->n = x->key->n;
	if (v->from.n != out->n || v->to.n != out->n)
		return ERR(x->b.arena, ERRCODE_INVALID_TABLE_DEFINITION,
		    "%s must specify exactly one value per partitioning column",
		    v->from.n != out->n ? "FROM" : "TO");
	TRY(define_end(x, &v->from, &out->from));
	return define_end(x, &v->to, &out->to);
}

static struct err *
define_hash(
    struct arena *a, const struct sql_for_values *v, struct sql_part_bound *out)
{
	if (v->modulus <= 0)
		return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "modulus for hash partition must be an integer value "
		    "greater than zero");
	if (v->remainder >= v->modulus)
		return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "remainder for hash partition must be less than modulus");
	out->modulus = (uint32_t)v->modulus;
	out->remainder = (uint32_t)v->remainder;
	return NULL;
}

struct err *
sql_part_bound_define(struct arena *a, const struct sql_env *env,
    const struct sql_part_key *key, const struct sql_for_values *v,
    struct sql_part_bound *out)
{
	struct defining x = {{.arena = a, .env = env}, key};

	*out = (struct sql_part_bound){.strategy = v->strategy};
	if (!v->strategy && key->strategy == 'h')
		return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "a hash-partitioned table may not have a default "
		    "partition");
	if (!v->strategy)
		return NULL;
	if (v->strategy != key->strategy)
		return err_at(
		    ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
			"invalid bound specification for a %s partition",
			key->strategy == 'l'   ? "list"
			: key->strategy == 'r' ? "range"
					       : "hash"),
		    v->position);
	if (v->strategy == 'h')
		return define_hash(a, v, out);
	return v->strategy == 'l' ? define_list(&x, &v->in, out)
				  : define_range(&x, v, out);
}

/* ---- the stored form ---- */

static void
put_datums(
    struct arena *a, struct buf *b, const struct sql_part_datum *d, uint32_t n)
{
	for (; d && n; d++, n--) {
		struct buf bytes;

		if (d->infinite || d->value.null) {
			buf_u8(b, d->infinite < 0   ? MINVALUE
				  : d->infinite > 0 ? MAXVALUE
						    : NULL_VALUE);
			continue;
		}
		buf_init(&bytes, a);
		ex_type(d->value.type)->row_enc(&bytes, d->value);
		buf_u8(b, VALUE);
		buf_be32(b, (uint32_t)bytes.len);
		buf_str(b, buf_view(&bytes));
	}
}

const struct cl_stored_sql *
sql_part_bound_encode(struct arena *a, const struct sql_part_bound *bound)
{
	struct cl_stored_sql *stored = NEW(a, struct cl_stored_sql);
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, (uint8_t)bound->strategy);
	if (bound->strategy == 'h') {
		buf_be32(&b, bound->modulus);
		buf_be32(&b, bound->remainder);
	} else {
		buf_be32(&b, bound->n);
		put_datums(a, &b, bound->from, bound->n);
		put_datums(a, &b, bound->to, bound->n);
	}
	stored->text = buf_view(&b);
	return stored;
}

bool
sql_part_is_default(const struct cl_table *partition)
{
	struct cur c = cur_of(partition->partitioning.bound->text);

	return cur_u8(&c) == 0;
}

static struct err *
get_datums(struct arena *a, const struct sql_env *env,
    const struct sql_part_key *key, struct cur *in, uint32_t n,
    struct sql_part_datum **out)
{
	*out = NEW_N(a, struct sql_part_datum, n);
	for (uint32_t i = 0; i < n && !in->bad; i++) {
		uint32_t column = key->strategy == 'r' ? i : 0;
		struct sql_part_datum *d = &(*out)[i];
		uint8_t kind = cur_u8(in);
		struct str bytes;

		d->infinite = (kind == MAXVALUE) - (kind == MINVALUE);
		d->value = d->order = val_null(key->values[column]->type);
		if (kind != VALUE)
			continue;
		bytes = cur_bytes(in, cur_be32(in));
		d->value.null = false;
		in->bad |=
		    !ex_type(d->value.type)->row_dec(a, bytes, &d->value);
		if (!in->bad)
			TRY(set_order(a, env, key, column, d));
	}
	return NULL;
}

struct err *
sql_part_bound_decode(struct arena *a, const struct sql_env *env,
    const struct sql_part_key *key, const struct cl_table *partition,
    struct sql_part_bound *out)
{
	struct str bytes = partition->partitioning.bound->text;
	struct cur in = cur_of(bytes);

	*out = (struct sql_part_bound){.strategy = (char)cur_u8(&in)};
	if (out->strategy == 'h') {
		out->modulus = cur_be32(&in);
		out->remainder = cur_be32(&in);
		in.bad |= out->remainder >= out->modulus;
	} else {
		out->n = cur_be32(&in);
	}
	in.bad |= (out->strategy && out->strategy != key->strategy) ||
		  out->n > bytes.len ||
		  (out->strategy == 'r' && out->n != key->n);
	if (out->n && !in.bad)
		TRY(get_datums(a, env, key, &in, out->n, &out->from));
	if (out->strategy == 'r' && !in.bad)
		TRY(get_datums(a, env, key, &in, out->n, &out->to));
	return in.bad ? ERR(a, ERRCODE_DATA_CORRUPTED,
			    "malformed bound of partition \"%.*s\"",
			    STR_FMT(partition->name))
		      : NULL;
}
