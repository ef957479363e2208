/* The rows and the cost of one access path (doc/internals/access-paths.md). */
#include <math.h>

#include "cluster/entry_table.h"
#include "cluster/scan_hints.h"
#include "expr/index_cover.h"
#include "expr/search/search.h"
#include "sql/plan/condition.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/plan_vector.h"

#define COST_RANGE      2.0  /* encoding a range, and sending it */
#define COST_ENTRY      0.7  /* passing an index entry */
#define COST_ENTRY_ROW  2.0  /* making a row of it */
#define COST_LISTED     0.7  /* sorting its key among others */
#define COST_FETCH      6.0  /* its row, far from the previous one */
#define COST_FETCH_NEAR 2.5  /* its row, on the previous one's page */
#define COST_REDERIVED  2.0  /* a row whose index key a node computes */
#define COST_OPERATOR   0.15 /* a comparison in a filter */
#define COST_FUNCTION   1.0
#define COST_SEARCH     10.0 /* matching a document */
#define COST_TOP        0.5  /* offering a row to a bounded sort */
#define COST_CODE       0.04 /* passing an entry of a vector index */
#define COST_MEASURED                                                          \
	20.0 /* a row that its code selects, with its distance                 \
	      */
/* A row in the scan cache costs 1/20 of one under a cursor, and so do its
 * comparisons. This allows for changed rows, and for filling the cache. */
#define CACHED          0.15
#define CACHED_ROWS_MAX 4e6 /* of each node */
#define COST_PER_US     5.0
#define ROWS_PER_PAGE   50.0
#define NODES_ASKED_MAX 3.0 /* further nodes work in parallel */
#define NODES_ASSUMED   3u  /* with skaidb.network_costs off */
/* SQL_COST_ROUND_TRIP includes so much latency. */
#define LOCAL_TRIP_US 256u
/* Matching rows are not spread evenly along a key. */
#define UNEVEN 1.5
/* Of more arms, so many stand for all. */
#define ARMS_SIZED 16u

/* ---- the network ---- */

struct sql_network
sql_network_of(struct sql_exec *x, const struct cl_table *t)
{
	struct sql_network net = {
	    .nodes = 1, .slots = 1, .takes_candidates = true};

	if (x->src && x->src->ops->network)
		x->src->ops->network(x->src, t, &net);
	net.takes_candidates &= !x->env->no_pushdown;
	if (x->env->disabled & SQL_METHOD_NETWORK_COSTS) {
		net.nodes = net.slots = NODES_ASSUMED;
		net.round_trip_us = 0;
		net.uncached = 0;
		net.key_ranges = net.entry_tables = false;
	}
	return net;
}

/* The latency is rounded down to a power of two, so that plans stay the same
 * while it varies a little. */
double
sql_trip_cost(const struct sql_network *net, double nodes)
{
	uint32_t us = net->round_trip_us;

	return SQL_COST_ROUND_TRIP *
		   fmax(1, fmin(fmin(nodes, net->nodes), NODES_ASKED_MAX)) +
	       (us < LOCAL_TRIP_US ? 0 : COST_PER_US * exp2(floor(log2(us))));
}

double
sql_round_trip_cost(struct sql_exec *x, const struct cl_table *t)
{
	struct sql_network net = sql_network_of(x, t);

	return sql_trip_cost(&net, net.nodes);
}

double
sql_sort_cost(double rows, double wanted)
{
	double kept = wanted > 0 ? fmin(rows, wanted) : rows;

	return rows * COST_TOP + kept * log2(2 + kept) * COST_OPERATOR;
}

/* ---- the rows within a key's bounds ---- */

static bool
is_unknown(const struct sql_conj *conj)
{
	return !conj || sql_has_unknown_operand(conj->e);
}

static void
add_column(struct sql_profile *p, struct sql_key *k,
    const struct sql_key_col *col, bool pinned, struct sql_clauses *to)
{
	struct sql_clause c = {.subject = sql_subject_of(k->rel, col->eq_expr)};

	if (pinned) {
		c.values = col->eq;
		c.n_values = col->n_eq;
		c.unknown = is_unknown(col->eq_conj);
	} else {
		c.kind = SQL_CLAUSE_RANGE;
		c.lo = (struct sql_clause_bound){
		    col->has_lo ? &col->lo : NULL, col->lo_incl};
		c.hi = (struct sql_clause_bound){
		    col->has_hi ? &col->hi : NULL, col->hi_incl};
		c.unknown = (col->has_lo && is_unknown(col->lo_conj)) ||
			    (col->has_hi && is_unknown(col->hi_conj));
	}
	k->size.unknown |= c.unknown;
	/* An open table's key has each value in several types, unless a row
	 * comparison has pinned the column to its bound. */
	if (pinned && k->t->open && col->eq_conj &&
	    col->eq_conj != col->lo_conj && col->eq_conj != col->hi_conj)
		sql_clauses_add_condition(p, to, col->eq_conj->e);
	else if (!pinned && col->order_locale.len && col->has_lo &&
		 col->lo.type == EX_BYTEA) /* the prefix of a pattern */
		sql_clauses_add_condition(p, to, col->lo_conj->e);
	else
		sql_clauses_add(p, to, c);
}

/* Narrows the fraction of the key's bounds to the rows of a partial index. */
static double
within_predicate(
    struct sql_profile *p, const struct sql_key *k, double fraction)
{
	const struct sql_index_statistics *s =
	    sql_statistics_index(sql_profile_statistics(p), k->index->id);
	double own = s ? s->fraction : sql_condition_fraction(p, k->where);

	for (uint32_t i = 0; k->cols[0].col && i < k->index->n_inputs; i++)
		if (k->index->inputs[i] == k->cols[0].col->id)
			return fmin(own, fraction);
	return own * fraction;
}

/* Returns the most rows that one range of a unique key can have. */
static double
unique_rows(const struct sql_key *k, uint32_t pinned)
{
	const struct sql_key_col *c = &k->cols[pinned];

	if (!k->n || k->skips_first || (k->index && !k->index->unique))
		return (double)INFINITY;
	for (uint32_t i = 0; i < pinned; i++)
		if (k->cols[i].eq && k->cols[i].eq[0].null)
			return (double)INFINITY;
	if (pinned == k->n)
		return 1;
	if (pinned + 1 < k->n || !c->has_lo || !c->has_hi ||
	    is_unknown(c->lo_conj) || is_unknown(c->hi_conj) ||
	    (c->type != EX_INT4 && c->type != EX_INT8))
		return (double)INFINITY;
	return fmax(1, (double)c->hi.u.i - (double)c->lo.u.i - 1 + c->lo_incl +
			   c->hi_incl);
}

static void
size_arms(struct sql_choice *c, struct sql_key *k)
{
	uint32_t n = k->n_arms < ARMS_SIZED ? k->n_arms : ARMS_SIZED;
	double scale = (double)k->n_arms / n;

	for (uint32_t i = 0; i < n; i++) {
		struct sql_key *arm = &k->arms[(uint32_t)(i * scale)];

		sql_key_size(c, arm);
		k->size.rows += arm->size.rows * scale;
		k->size.ranges += arm->size.ranges * scale;
		k->size.guessed |= arm->size.guessed;
		k->size.unknown |= arm->size.unknown;
		k->size.looked_up |= arm->size.looked_up;
	}
}

static void
size_bounds(struct sql_choice *c, struct sql_key *k)
{
	struct sql_profile *p = &c->profile;
	struct sql_clauses clauses = {0};
	uint64_t ranges;
	uint32_t pinned = sql_key_prefix(k, &ranges);
	double most = (double)ranges * unique_rows(k, pinned), fraction;

	p->guessed = false;
	for (uint32_t i = k->skips_first; i <= pinned && i < k->n; i++) {
		const struct sql_key_col *col = &k->cols[i];

		if (i == pinned && !col->has_lo && !col->has_hi &&
		    !(col->not_null && col->nullable))
			break;
		add_column(p, k, col, i < pinned, &clauses);
		k->size.looked_up |= col->looked_up;
	}
	k->size.ranges = (double)ranges;
	if (most <= SQL_TABLE_TINY || (pinned == k->n && isfinite(most))) {
		k->size.rows = most;
	} else {
		fraction = sql_clauses_fraction(p, &clauses);
		if (k->where)
			fraction = within_predicate(p, k, fraction);
		/* Integer keys tend to be dense. */
		k->size.rows = p->guessed && isfinite(most)
				   ? most
				   : fmin(most, p->rows * fraction);
		k->size.guessed = p->guessed;
	}
	if (k->size.looked_up) {
		k->size.rows *= c->lookup->n_values;
		k->size.ranges *= c->lookup->n_values;
	}
}

void
sql_key_size(struct sql_choice *c, struct sql_key *k)
{
	k->size = (struct sql_key_size){.entry_fraction = 1};
	if (k->empty)
		return;
	if (k->n_arms)
		size_arms(c, k);
	else
		size_bounds(c, k);
	k->size.rows = fmax(1, fmin(c->profile.rows, k->size.rows));
}

/* ---- the other conditions ---- */

double
sql_key_passing(struct sql_choice *c, const struct sql_key *k)
{
	struct sql_clauses rest = {0};

	for (uint32_t i = 0; i < c->n; i++)
		if (!k || !sql_key_uses(k, &c->conjs[i]))
			sql_clauses_add_condition(
			    &c->profile, &rest, c->conjs[i].e);
	return sql_clauses_fraction(&c->profile, &rest);
}

static bool
needs_row(const struct expr *e, void *arg)
{
	const struct sql_key *k = arg;

	return e->node == EX_COLUMN && !ex_index_key_has(k->t, k->index,
					   sql_subject_of(k->rel, e).column);
}

void
sql_key_size_entries(struct sql_choice *c, struct sql_key *k)
{
	struct sql_clauses tested = {0};

	for (uint32_t i = 0;
	     k->index && k->size.rows > SQL_TABLE_TINY && i < c->n; i++)
		if (!sql_key_uses(k, &c->conjs[i]) &&
		    !sql_expr_any(c->conjs[i].e, needs_row, k))
			sql_clauses_add_condition(
			    &c->profile, &tested, c->conjs[i].e);
	k->size.entry_fraction = sql_clauses_fraction(&c->profile, &tested);
}

static bool
add_call_cost(const struct expr *e, void *arg)
{
	double *cost = arg;

	if (e->node == EX_CALL && sql_is_comparison(sql_op_name(e->u.func)))
		*cost += COST_OPERATOR;
	else if (e->node == EX_CALL)
		*cost += e->u.func->stored || e->type == EX_TSVECTOR ||
				 e->u.func->id == EX_FN_SEARCH_MATCH
			     ? COST_SEARCH
			     : COST_FUNCTION;
	return false;
}

double
sql_condition_cost(const struct expr *e)
{
	double cost = 0;

	/* The nodes do not test a hint, so they send the row. */
	if (sql_is_hint(e))
		return SQL_COST_ROW_SENT;
	if (e->node == EX_IN)
		return COST_OPERATOR * (1 + log2(e->n_args) / 4);
	sql_expr_any(e, add_call_cost, &cost);
	return fmax(cost, COST_OPERATOR);
}

/* The cost of testing one row on the conditions that the key leaves. */
static double
filter_cost(
    const struct sql_choice *c, const struct sql_key *k, double discount)
{
	double cost = 0;

	for (uint32_t i = 0; i < c->n; i++)
		if (!sql_key_uses(k, &c->conjs[i]))
			cost +=
			    c->test_costs[i] *
			    (c->test_costs[i] < COST_FUNCTION ? discount : 1);
	return cost > 0 && k->x->env->no_pushdown ? cost + SQL_COST_ROW_SENT
						  : cost;
}

/* ---- paths ---- */

/* Returns how many distribute_by partitions the conditions leave, or 0. */
static double
count_partitions(const struct sql_choice *c)
{
	const struct sql_key *pkey = c->pkey;
	double n = pkey->t->n_distribute > 0;

	for (uint32_t i = 0; i < pkey->t->n_distribute; i++)
		n *= pkey->cols[i].has_eq ? pkey->cols[i].n_eq : 0;
	return pkey->size.looked_up ? n * c->lookup->n_values : n;
}

/* Whether each range of the key lies in adjacent shards. */
static bool
follows_shards(const struct sql_choice *c, const struct sql_key *k)
{
	return c->net.key_ranges && !k->skips_first &&
	       (!k->index || cl_index_follows_rows(k->t, k->index));
}

/* Returns how many nodes a path asks to read that share of its rows. */
static double
nodes_asked(
    const struct sql_choice *c, const struct sql_access_path *a, double share)
{
	const struct sql_key *k = a->key;
	double partitions = count_partitions(c), all = c->net.nodes;

	if (partitions > 0)
		return fmin(partitions, all);
	/* Only a scan by primary key asks the shards one after the other. */
	if (k->index || a->n_parts || a->inverted)
		share = 1;
	if (!follows_shards(c, k)) {
		k = c->pkey;
		if (!c->net.key_ranges || !k->n || !k->cols->has_eq ||
		    k->size.ranges < 1)
			return all;
	}
	return fmin(all,
	    fmax(1, share * k->size.ranges) +
		(all - 1) * share * k->size.rows / fmax(1, c->profile.rows));
}

static double
seek_cost(const struct sql_choice *c, const struct sql_key *k)
{
	double partitions = count_partitions(c), slots = c->net.slots;

	if (partitions > 0)
		slots = k->index ? fmin(slots, partitions) : 1;
	else if (follows_shards(c, k))
		slots = 1;
	return k->size.ranges * COST_RANGE +
	       SQL_COST_SEEK *
		   fmin(slots * k->size.ranges, slots + c->profile.rows);
}

/* The cost of each of so many rows that are fetched in primary-key order. */
static double
sorted_fetch_cost(const struct sql_choice *c, double rows)
{
	return COST_LISTED + COST_FETCH_NEAR +
	       (COST_FETCH - COST_FETCH_NEAR) *
		   fmin(1, c->profile.rows / fmax(1, rows) / ROWS_PER_PAGE);
}

/* The same in the order of an index. */
static double
fetch_cost(struct sql_choice *c, const struct sql_key *k)
{
	const struct sql_column_statistics *s =
	    c->profile.statistics && k->cols[0].col
		? sql_profile_column(&c->profile, k->cols[0].col->id)
		: NULL;
	double correlation =
	    s && !k->cols[0].has_eq ? s->values.correlation : 0;

	return COST_FETCH -
	       (COST_FETCH - COST_FETCH_NEAR) * correlation * correlation;
}

/* A node lists the keys of a long unordered scan, and sorts them. It gives up
 * and reads all rows if they are too many (storage/read/scan_keys.c). */
static double
index_cost(struct sql_choice *c, const struct sql_access_path *a, double share)
{
	const struct sql_key *k = a->key;
	double rows = k->size.rows * share,
	       fetched = rows * k->size.entry_fraction;
	bool lists = !a->sorted && rows > CL_ENTRIES_MANY;
	double most = fmin(c->profile.rows / CL_LISTED_SHARE,
	    (double)CL_LISTED_MAX * c->net.nodes);

	if (lists && rows > most)
		return most * COST_ENTRY + c->profile.rows * COST_REDERIVED +
		       rows * COST_FETCH_NEAR;
	if (a->hints & CL_HINT_INDEX_ONLY)
		return rows * (COST_ENTRY_ROW + (lists ? COST_LISTED : 0));
	/* Rows before an OFFSET need only their keys (exec/scan_offset.c). */
	if (a->sorted && c->net.takes_hints && c->omitted > CL_ENTRIES_MANY &&
	    filter_cost(c, k, 1) <= 0)
		fetched = fmax(0, fetched - c->omitted);
	return rows * COST_ENTRY +
	       fetched *
		   (lists ? sorted_fetch_cost(c, fetched) : fetch_cost(c, k));
}

/* Returns the part of the path that is read for the wanted rows. Each node
 * looks for as many. */
static double
share_read(
    const struct sql_choice *c, const struct sql_access_path *a, double nodes)
{
	if (c->wanted <= 0 || (c->wants_order && !a->sorted))
		return 1;
	return fmin(1, c->wanted * nodes / c->matches *
			   fmin(UNEVEN, fmax(1, a->rows / c->matches)));
}

/* Returns how many times the wanted rows are found. Shards are read one after
 * the other, and a local index of an ordered table only as far as it is merged.
 */
static double
times_wanted(const struct sql_choice *c, const struct sql_access_path *a)
{
	bool streams =
	    !a->n_parts && !a->inverted && (a->sorted || !c->wants_order);

	return streams && (c->net.key_ranges ||
			      (a->key->index && c->net.entry_tables))
		   ? 1
		   : nodes_asked(c, a, 1);
}

/* Only a long forward scan by primary key fills the scan cache. */
static double
cache_discount(
    const struct sql_choice *c, const struct sql_access_path *a, double share)
{
	const struct sql_key *k = a->key;
	bool reverse = false;

	if (k->index || a->n_parts || a->inverted || k->t->open ||
	    !c->net.takes_hints || k->size.ranges > 1 ||
	    a->rows * share < SQL_TABLE_SMALL ||
	    a->rows > CACHED_ROWS_MAX * c->net.nodes)
		return 1;
	if (a->sorted)
		sql_key_order(k, sql_key_pinned(k), c->query, &reverse);
	return reverse ? 1 : CACHED + (1 - CACHED) * c->net.uncached / 100;
}

static void
price_key(struct sql_choice *c, struct sql_access_path *a, double share)
{
	const struct sql_key *k = a->key;
	double ranges = k->size.ranges;
	double requests = fmax(1, ceil(share * ranges / SQL_RANGES_MAX));

	if (sql_key_is_exact(k) && a->rows <= ranges &&
	    (!k->index || ranges <= SQL_PLACES_MAX)) {
		a->kind = SQL_ACCESS_POINTS;
		a->startup =
		    sql_trip_cost(&c->net, ranges) * (k->index ? 2 : 1);
		a->cost =
		    a->startup * requests +
		    SQL_COST_POINT * fmin(ranges, requests * SQL_RANGES_MAX);
		return;
	}
	a->cost = a->startup * requests + seek_cost(c, k) +
		  (k->index ? index_cost(c, a, share)
			    : a->rows * share * cache_discount(c, a, share));
}

/* A node collects all candidates before it reads a row. */
static void
price_candidates(struct sql_choice *c, struct sql_access_path *a, double share)
{
	double postings = a->inverted ? a->inverted->size.postings *
					    a->key->size.rows / c->profile.rows
				      : 0;
	double ranges = 0;

	for (uint32_t i = 0; !a->hints && i < a->n_parts; i++)
		ranges += a->parts[i]->size.ranges;
	a->startup *= a->inverted ? a->inverted->size.ranges
				  : fmax(1, ceil(ranges / SQL_RANGES_MAX));
	for (uint32_t i = 0; i < a->n_parts; i++)
		a->startup +=
		    seek_cost(c, a->parts[i]) +
		    (a->parts[i]->size.rows + a->parts[i]->size.postings) *
			COST_ENTRY;
	a->cost =
	    a->startup + share * (postings * COST_ENTRY +
				     a->rows * sorted_fetch_cost(c, a->rows));
	if (a->kind == SQL_ACCESS_FULL)
		a->kind = SQL_ACCESS_RANGES;
}

/* A node reads rows in the order of their codes until enough have passed the
 * filter. It passes the codes again each time that it needs four times the rows
 * (storage/read/scan_nearest.c). */
static void
price_nearest(const struct sql_choice *c, struct sql_access_path *a)
{
	double tried = fmax(1, a->rows / c->matches);
	double passes = fmax(1, log2(tried) / 2);

	a->cost = a->startup + a->rows * passes * COST_CODE +
		  c->wanted * c->net.nodes * tried * UNEVEN * COST_MEASURED;
}

static unsigned
methods_of(
    const struct sql_choice *c, const struct sql_access_path *a, bool nearest)
{
	unsigned sort = c->wants_order && !a->sorted ? SQL_METHOD_SORT : 0;

	if (nearest)
		return sort | SQL_METHOD_INDEXSCAN;
	if (a->n_parts || a->inverted)
		return sort | SQL_METHOD_BITMAPSCAN;
	return sort | (a->key->index || a->sorted || sql_key_rank(a->key)
			      ? SQL_METHOD_INDEXSCAN
			      : SQL_METHOD_SEQSCAN);
}

void
sql_access_price(struct sql_choice *c, struct sql_access_path *a)
{
	double partitions = count_partitions(c), sent = c->matches, share;
	double nodes = times_wanted(c, a);
	bool by_key = !a->n_parts && !a->inverted;
	bool nearest = by_key && !a->key->index && !sql_key_is_exact(a->key) &&
		       sql_will_use_vector_index(a->key->x, c);

	if (by_key)
		a->rows = a->key->size.rows;
	share = share_read(c, a, nodes);
	a->kind = !sql_key_rank(a->key) ? SQL_ACCESS_FULL
		  : partitions > 0      ? SQL_ACCESS_PARTITIONS
					: SQL_ACCESS_RANGES;
	a->startup = sql_trip_cost(&c->net, nodes_asked(c, a, share));
	(by_key ? price_key : price_candidates)(c, a, share);
	a->cost += a->rows * share *
		   filter_cost(c, a->key, cache_discount(c, a, share));
	if (nearest)
		price_nearest(c, a);
	if (c->wanted > 0 && (share < 1 || c->wanted <= SQL_TOP_MAX))
		sent = fmin(sent, c->wanted * nodes);
	a->cost += sent * SQL_COST_ROW_SENT;
	if (c->wants_order && !a->sorted)
		a->cost +=
		    sql_sort_cost(nearest ? sent : c->matches, c->wanted);
	a->disabled =
	    SQL_COST_DISABLED * __builtin_popcount(methods_of(c, a, nearest) &
						   a->key->x->env->disabled);
}
