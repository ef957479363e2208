/* Catalog objects as bytes, and their rows and keys.  Each kind has one entry
 * in `kinds`: its name, the name objects of it are found by, and a pair of
 * functions that mirror each other field by field. */
#include "cluster/catalog_codec.h"
#include "cluster/key.h"
#include "cluster/level.h"
#include "cluster/msg.h"
#include "cluster/row.h"

/* An object is written in the lowest format that says all of it, so that builds
 * which read no higher one stop only where they must. */
#define OBJECT_FORMAT 1u

/* Row columns of both system tables. */
#define COL_BODY 1

#define ROLE_SUPERUSER  1u
#define ROLE_LOGIN      2u
#define ROLE_CREATEDB   4u
#define ROLE_CREATEROLE 8u
#define ROLE_FLAGS      15u

#define TABLE_OPEN       1u
#define TABLE_UNMIRRORED 2u
#define TABLE_FLAGS      3u
/* Only of temporary tables, which are never stored. */
#define TABLE_DELETE_ROWS 4u
#define TABLE_DROP        8u
#define TABLE_TEMP_FLAGS  15u

#define SEQUENCE_CYCLE    1u
#define SEQUENCE_IDENTITY 2u
#define SEQUENCE_FLAGS    3u

static void
put_u32s(struct buf *b, const uint32_t *v, uint32_t n)
{
	buf_varint(b, n);
	for (uint32_t i = 0; i < n; i++)
		buf_varint(b, v[i]);
}

static const uint32_t *
read_u32s(struct reader *r, uint32_t max, uint32_t *n)
{
	uint32_t *v;

	*n = read_count(r, max, 1);
	if (!*n)
		return NULL;
	v = NEW_N(r->arena, uint32_t, *n);
	for (uint32_t i = 0; i < *n; i++)
		v[i] = read_u32(r);
	return v;
}

static void
put_counter(struct buf *b, const struct cl_object *o)
{
	buf_varint(b, o->u.counter.next_id);
	buf_varint(b, o->u.counter.next_member);
	buf_varint(b, o->u.counter.next_placement);
}

static void
read_counter(struct reader *r, struct cl_object *o)
{
	o->u.counter.next_id = read_u32(r);
	o->u.counter.next_member = read_u32(r);
	o->u.counter.next_placement = read_u32(r);
}

static bool
slots_valid(uint32_t slots)
{
	return slots && slots <= CL_SLOTS_MAX && !(slots & (slots - 1));
}

/* Format 2: flags. */
#define CLUSTER_FORMAT_FLAGS 2u
#define CLUSTER_CLOSED       1u

static unsigned
cluster_format(const struct cl_object *o)
{
	return o->u.cluster.closed ? CLUSTER_FORMAT_FLAGS : OBJECT_FORMAT;
}

static void
put_cluster(struct buf *b, const struct cl_object *o)
{
	const struct cl_cluster *k = &o->u.cluster;

	ASSERT(slots_valid(k->slots));
	ASSERT(k->replication && k->replication <= CL_COPIES_MAX);
	buf_put(b, k->id, sizeof k->id);
	buf_varint(b, k->slots);
	buf_varint(b, k->replication);
	buf_varint(b, k->level);
	if (k->closed)
		buf_varint(b, CLUSTER_CLOSED);
}

static void
read_cluster(struct reader *r, struct cl_object *o)
{
	struct cl_cluster *k = &o->u.cluster;
	struct str id = cur_bytes(&r->c, sizeof k->id);

	if (cur_ok(&r->c))
		memcpy(k->id, id.p, sizeof k->id);
	k->slots = read_u32(r);
	k->replication = read_u32(r);
	k->level = read_u32(r);
	if (r->format >= CLUSTER_FORMAT_FLAGS) {
		k->closed = read_flags(r, CLUSTER_CLOSED);
		if (!k->closed)
			r->c.bad = true; /* a lower format says it */
	}
	if (!slots_valid(k->slots) || !k->replication ||
	    k->replication > CL_COPIES_MAX)
		r->c.bad = true;
}

/* Format 2: flags. */
#define MEMBER_FORMAT_FLAGS 2u
#define MEMBER_LEAVES       1u
#define MEMBER_WITNESS      2u

static uint32_t
member_flags(const struct cl_member *m)
{
	return (m->leaves ? MEMBER_LEAVES : 0) |
	       (m->witness ? MEMBER_WITNESS : 0);
}

static unsigned
member_format(const struct cl_object *o)
{
	return member_flags(&o->u.member) ? MEMBER_FORMAT_FLAGS : OBJECT_FORMAT;
}

static void
put_member(struct buf *b, const struct cl_object *o)
{
	const struct cl_member *m = &o->u.member;

	buf_varint(b, m->incarnation);
	buf_lenstr(b, m->alias);
	buf_lenstr(b, m->addr);
	buf_lenstr(b, m->zone);
	buf_varint(b, m->level);
	if (member_flags(m))
		buf_varint(b, member_flags(m));
}

static void
read_member(struct reader *r, struct cl_object *o)
{
	struct cl_member *m = &o->u.member;
	uint32_t flags;

	m->id = o->id;
	m->incarnation = read_u32(r);
	m->alias = cur_lenstr(&r->c);
	m->addr = cur_lenstr(&r->c);
	m->zone = cur_lenstr(&r->c);
	m->level = read_u32(r);
	if (r->format < MEMBER_FORMAT_FLAGS)
		return;
	flags = read_flags(r, MEMBER_LEAVES | MEMBER_WITNESS);
	m->leaves = flags & MEMBER_LEAVES;
	m->witness = flags & MEMBER_WITNESS;
	if (!flags)
		r->c.bad = true; /* a lower format says it */
}

/* Format 2: some slot moves, or it has flags. Format 3: a move can be
 * called off. */
#define PLACEMENT_FORMAT_MOVES  2u
#define PLACEMENT_FORMAT_FORMER 3u
#define PLACEMENT_WAITS         1u
#define PLACEMENT_FINALIZED     2u
#define PLACEMENT_RETIRED       4u
#define PLACEMENT_FLAGS         7u

static uint32_t
placement_flags(const struct cl_placement *p)
{
	return (p->waits ? PLACEMENT_WAITS : 0) |
	       (p->finalized ? PLACEMENT_FINALIZED : 0) |
	       (p->retired ? PLACEMENT_RETIRED : 0);
}

static unsigned
placement_format(const struct cl_object *o)
{
	struct cl_placement p = o->u.placement;

	p.splits_to = 0; /* an optional field, which is read later */
	if (p.former)
		return PLACEMENT_FORMAT_FORMER;
	return placement_flags(&p) || cl_placement_moves(&p)
		   ? PLACEMENT_FORMAT_MOVES
		   : OBJECT_FORMAT;
}

static void
put_wish(struct buf *b, const struct cl_placement *p)
{
	ASSERT(p->n_pins <= CL_COPIES_MAX);
	buf_u8(b, (uint8_t)p->kind);
	buf_varint(b, p->replication);
	put_u32s(b, p->pins, p->n_pins);
}

static void
read_wish(struct reader *r, struct cl_placement *p)
{
	uint8_t kind = cur_u8(&r->c);

	if (kind < CL_PLACE_CLUSTER || kind > CL_PLACE_PINS)
		r->c.bad = true;
	p->kind = (enum cl_placement_kind)kind;
	p->replication = read_u32(r);
	p->pins = read_u32s(r, CL_COPIES_MAX, &p->n_pins);
	for (uint32_t i = 1; i < p->n_pins; i++)
		if (p->pins[i - 1] >= p->pins[i])
			r->c.bad = true;
}

/* Of the listed members some were there before, and some are to be. */
static bool
moves_sound(const struct cl_slot_map *s)
{
	unsigned all = (1u << s->n) - 1;

	return (!s->from && !s->to) ||
	       (s->from && s->to && !((s->from | s->to) & ~all));
}

static void
put_slot(struct buf *b, const struct cl_slot_map *s, unsigned format)
{
	ASSERT(s->n && s->n <= CL_COPIES_MAX && moves_sound(s));
	buf_varint(b, s->epoch);
	put_u32s(b, s->members, s->n);
	if (format < PLACEMENT_FORMAT_MOVES)
		return;
	buf_varint(b, s->from);
	buf_varint(b, s->to);
}

static void
read_slot(struct reader *r, struct cl_slot_map *s)
{
	s->epoch = read_u32(r);
	s->n = (uint8_t)read_count(r, CL_COPIES_MAX, 1);
	for (unsigned i = 0; i < s->n; i++)
		s->members[i] = read_u32(r);
	if (r->format >= PLACEMENT_FORMAT_MOVES) {
		uint32_t from = read_u32(r), to = read_u32(r);

		if ((from | to) > UINT16_MAX)
			r->c.bad = true;
		s->from = (uint16_t)from;
		s->to = (uint16_t)to;
	}
	if (!s->n || !moves_sound(s))
		r->c.bad = true;
}

static void
put_placement(struct buf *b, const struct cl_object *o)
{
	const struct cl_placement *p = &o->u.placement;
	unsigned format = placement_format(o);

	ASSERT(p->n_slots <= CL_SLOTS_MAX);
	ASSERT(!p->former || format == PLACEMENT_FORMAT_FORMER);
	put_wish(b, p);
	buf_varint(b, p->n_slots);
	for (uint32_t i = 0; i < p->n_slots; i++)
		put_slot(b, &p->slots[i], format);
	if (format >= PLACEMENT_FORMAT_MOVES)
		buf_varint(b, placement_flags(p));
	if (p->former)
		put_wish(b, p->former);
}

static void
read_placement(struct reader *r, struct cl_object *o)
{
	struct cl_placement *p = &o->u.placement, *former;
	struct cl_slot_map *slots = NULL;

	p->id = o->id;
	read_wish(r, p);
	p->n_slots = read_count(r, CL_SLOTS_MAX, 3);
	if (p->n_slots)
		slots = NEW_N(r->arena, struct cl_slot_map, p->n_slots);
	for (uint32_t i = 0; i < p->n_slots && cur_ok(&r->c); i++)
		read_slot(r, &slots[i]);
	p->slots = slots;
	if (r->format >= PLACEMENT_FORMAT_MOVES) {
		uint32_t flags = read_flags(r, PLACEMENT_FLAGS);

		p->waits = flags & PLACEMENT_WAITS;
		p->finalized = flags & PLACEMENT_FINALIZED;
		p->retired = flags & PLACEMENT_RETIRED;
	}
	if (r->format >= PLACEMENT_FORMAT_FORMER) {
		former = NEW(r->arena, struct cl_placement);
		read_wish(r, former);
		p->former = former;
	}
	if (cur_ok(&r->c) && placement_format(o) != r->format)
		r->c.bad = true; /* a lower one says it */
}

static void
put_role(struct buf *b, const struct cl_object *o)
{
	const struct cl_role *k = &o->u.role;

	buf_lenstr(b, k->name);
	buf_varint(b, (k->superuser ? ROLE_SUPERUSER : 0) |
			  (k->login ? ROLE_LOGIN : 0) |
			  (k->createdb ? ROLE_CREATEDB : 0) |
			  (k->createrole ? ROLE_CREATEROLE : 0));
	buf_lenstr(b, k->verifier);
}

static void
read_role(struct reader *r, struct cl_object *o)
{
	struct cl_role *k = &o->u.role;
	uint32_t flags;

	k->id = o->id;
	k->name = cur_lenstr(&r->c);
	flags = read_flags(r, ROLE_FLAGS);
	k->superuser = flags & ROLE_SUPERUSER;
	k->login = flags & ROLE_LOGIN;
	k->createdb = flags & ROLE_CREATEDB;
	k->createrole = flags & ROLE_CREATEROLE;
	k->verifier = cur_lenstr(&r->c);
}

static void
put_database(struct buf *b, const struct cl_object *o)
{
	buf_varint(b, o->u.database.owner);
	buf_lenstr(b, o->u.database.name);
}

static void
read_database(struct reader *r, struct cl_object *o)
{
	o->u.database.id = o->id;
	o->u.database.owner = read_u32(r);
	o->u.database.name = cur_lenstr(&r->c);
}

static void
put_schema(struct buf *b, const struct cl_object *o)
{
	buf_varint(b, o->u.schema.database);
	buf_lenstr(b, o->u.schema.name);
}

static void
read_schema(struct reader *r, struct cl_object *o)
{
	o->u.schema.id = o->id;
	o->u.schema.database = read_u32(r);
	o->u.schema.name = cur_lenstr(&r->c);
}

/* Column ids rise and lie below the next one; key columns exist. */
static bool
table_sound(const struct cl_table *t)
{
	uint32_t last = 0;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		if (t->columns[i].id <= last)
			return false;
		last = t->columns[i].id;
	}
	for (uint32_t i = 0; i < t->n_pkey; i++)
		if (!cl_table_column_id(t, t->pkey[i]))
			return false;
	return last < t->next_column && t->n_columns <= CL_COLUMNS_MAX &&
	       t->n_pkey <= CL_KEY_COLUMNS_MAX && t->n_distribute <= t->n_pkey;
}

/* Format 2: it goes to another placement. */
#define TABLE_FORMAT_GOES 2u
/* Format 3: domains, collations, user types in defaults, checks, or a kept row
 * type. */
#define TABLE_FORMAT_EXTRAS 3u

static unsigned
table_format(const struct cl_object *o)
{
	if (cl_table_has_extras(&o->u.table))
		return TABLE_FORMAT_EXTRAS;
	return o->u.table.goes_to ? TABLE_FORMAT_GOES : OBJECT_FORMAT;
}

static void
put_table(struct buf *b, const struct cl_object *o)
{
	const struct cl_table *t = &o->u.table;

	ASSERT(table_sound(t) && !t->index);
	buf_varint(b, t->database);
	buf_varint(b, t->schema);
	buf_varint(b, t->owner);
	buf_lenstr(b, t->name);
	buf_varint(
	    b, (t->open ? TABLE_OPEN : 0) |
		   (t->unmirrored ? TABLE_UNMIRRORED : 0) |
		   (t->on_commit == CL_DELETE_ROWS ? TABLE_DELETE_ROWS : 0) |
		   (t->on_commit == CL_DROP_TABLE ? TABLE_DROP : 0));
	buf_varint(b, t->version);
	buf_varint(b, t->placement);
	buf_lenstr(b, t->pkey_name);
	buf_varint(b, t->n_columns);
	for (uint32_t i = 0; i < t->n_columns; i++)
		put_column(b, &t->columns[i]);
	put_u32s(b, t->pkey, t->n_pkey);
	buf_varint(b, t->n_distribute);
	buf_varint(b, t->next_column);
	if (table_format(o) >= TABLE_FORMAT_GOES)
		buf_varint(b, t->goes_to);
	if (table_format(o) >= TABLE_FORMAT_EXTRAS)
		cl_table_extras_put(b, t);
}

static struct cl_column *
read_columns(struct reader *r, struct cl_table *t)
{
	struct cl_column *columns;

	t->n_columns = read_count(r, CL_COLUMNS_MAX, COLUMN_MIN);
	if (!t->n_columns)
		return NULL;
	columns = NEW_N(r->arena, struct cl_column, t->n_columns);
	for (uint32_t i = 0; i < t->n_columns && cur_ok(&r->c); i++)
		read_column(r, &columns[i]);
	t->columns = columns;
	return columns;
}

static void
read_table(struct reader *r, struct cl_object *o)
{
	struct cl_table *t = &o->u.table;
	struct cl_column *columns;
	uint32_t flags;

	t->id = o->id;
	t->database = read_u32(r);
	t->schema = read_u32(r);
	t->owner = read_u32(r);
	t->name = cur_lenstr(&r->c);
	flags = read_flags(
	    r, cl_id_is_temp(o->id) ? TABLE_TEMP_FLAGS : TABLE_FLAGS);
	if (flags & TABLE_DELETE_ROWS && flags & TABLE_DROP)
		r->c.bad = true;
	if (flags & (TABLE_DELETE_ROWS | TABLE_DROP))
		t->on_commit =
		    flags & TABLE_DROP ? CL_DROP_TABLE : CL_DELETE_ROWS;
	t->open = flags & TABLE_OPEN;
	t->unmirrored = flags & TABLE_UNMIRRORED;
	t->version = read_u32(r);
	t->placement = read_u32(r);
	t->pkey_name = cur_lenstr(&r->c);
	columns = read_columns(r, t);
	t->pkey = read_u32s(r, CL_KEY_COLUMNS_MAX, &t->n_pkey);
	t->n_distribute = read_u32(r);
	t->next_column = read_u32(r);
	if (r->format >= TABLE_FORMAT_GOES)
		t->goes_to = read_u32(r);
	if (r->format >= TABLE_FORMAT_EXTRAS)
		cl_table_extras_read(r, t, columns);
	if (cur_ok(&r->c) && (!table_sound(t) || table_format(o) != r->format))
		r->c.bad = true;
}

/* A draw can be computed: it moves, within bounds, by whole caches. */
static bool
sequence_sound(const struct cl_sequence *s)
{
	return s->increment && s->min < s->max && s->cache >= 1 &&
	       s->start >= s->min && s->start <= s->max &&
	       !s->table == !s->column;
}

static void
put_sequence(struct buf *b, const struct cl_object *o)
{
	const struct cl_sequence *s = &o->u.sequence;

	ASSERT(sequence_sound(s));
	buf_varint(b, s->schema);
	buf_varint(b, s->owner);
	buf_lenstr(b, s->name);
	buf_varint(b, s->type);
	put_i64(b, s->increment);
	put_i64(b, s->min);
	put_i64(b, s->max);
	put_i64(b, s->start);
	put_i64(b, s->cache);
	put_i64(b, s->first);
	buf_varint(b, (s->cycle ? SEQUENCE_CYCLE : 0) |
			  (s->identity ? SEQUENCE_IDENTITY : 0));
	buf_varint(b, s->table);
	buf_varint(b, s->column);
}

static void
read_sequence(struct reader *r, struct cl_object *o)
{
	struct cl_sequence *s = &o->u.sequence;
	uint32_t flags;

	s->id = o->id;
	s->schema = read_u32(r);
	s->owner = read_u32(r);
	s->name = cur_lenstr(&r->c);
	s->type = read_u32(r);
	s->increment = read_i64(r);
	s->min = read_i64(r);
	s->max = read_i64(r);
	s->start = read_i64(r);
	s->cache = read_i64(r);
	s->first = read_i64(r);
	flags = read_flags(r, SEQUENCE_FLAGS);
	s->cycle = flags & SEQUENCE_CYCLE;
	s->identity = flags & SEQUENCE_IDENTITY;
	s->table = read_u32(r);
	s->column = read_u32(r);
	if (cur_ok(&r->c) && !sequence_sound(s))
		r->c.bad = true;
}

#define INDEX_DESC        1u
#define INDEX_NULLS_FIRST 2u
#define INDEX_ORDERS      3u
#define INDEX_COLUMN_MIN  5u /* bytes */

/* Format 2. */
#define INDEX_UNIQUE             1u
#define INDEX_NULLS_NOT_DISTINCT 2u
#define INDEX_CONSTRAINT         4u
#define INDEX_FORMAT             2u
/* Format 3. */
#define INDEX_PRIMARY        8u
#define INDEX_FORMAT_PRIMARY 3u
/* Format 4. */
#define INDEX_GLOBAL        16u
#define INDEX_FLAGS         31u
#define INDEX_FORMAT_GLOBAL 4u

static uint32_t
index_flags(const struct cl_index *x)
{
	return (x->unique ? INDEX_UNIQUE : 0) |
	       (x->nulls_not_distinct ? INDEX_NULLS_NOT_DISTINCT : 0) |
	       (x->constraint ? INDEX_CONSTRAINT : 0) |
	       (x->primary ? INDEX_PRIMARY : 0) |
	       (x->global ? INDEX_GLOBAL : 0);
}

static unsigned
index_format(const struct cl_object *o)
{
	if (o->u.index.global)
		return INDEX_FORMAT_GLOBAL;
	if (o->u.index.primary)
		return INDEX_FORMAT_PRIMARY;
	return index_flags(&o->u.index) ? INDEX_FORMAT : OBJECT_FORMAT;
}

static bool
index_column_sound(const struct cl_index_column *c)
{
	bool computed = c->expr.len > 0;

	return computed == (c->column == 0) &&
	       computed == (c->expr_sql.len > 0);
}

/* It is ordered by something; what is computed has its text. */
static bool
index_sound(const struct cl_index *x)
{
	if (!x->table || !x->n_columns || x->n_columns > CL_INDEX_COLUMNS_MAX ||
	    x->n_inputs > CL_COLUMNS_MAX || x->state < CL_INDEX_BUILDING ||
	    x->state > CL_INDEX_FAILED ||
	    (x->where.len > 0) != (x->where_sql.len > 0) ||
	    (!x->unique && index_flags(x) && index_flags(x) != INDEX_GLOBAL) ||
	    (x->unique && x->global) ||
	    (x->primary && (!x->constraint || x->state != CL_INDEX_PUBLIC)))
		return false;
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (!index_column_sound(&x->columns[i]))
			return false;
	return true;
}

static void
put_index(struct buf *b, const struct cl_object *o)
{
	const struct cl_index *x = &o->u.index;

	ASSERT(index_sound(x));
	buf_varint(b, x->schema);
	buf_varint(b, x->table);
	buf_lenstr(b, x->name);
	buf_varint(b, x->state);
	buf_varint(b, x->version);
	buf_varint(b, x->n_columns);
	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct cl_index_column *c = &x->columns[i];

		buf_varint(b, c->column);
		buf_varint(b, c->type);
		buf_varint(b, (c->desc ? INDEX_DESC : 0) |
				  (c->nulls_first ? INDEX_NULLS_FIRST : 0));
		buf_lenstr(b, c->expr_sql);
		buf_lenstr(b, c->expr);
	}
	put_u32s(b, x->inputs, x->n_inputs);
	buf_lenstr(b, x->where_sql);
	buf_lenstr(b, x->where);
	buf_lenstr(b, x->failure);
	if (index_format(o) > OBJECT_FORMAT)
		buf_varint(b, index_flags(x));
}

static void
read_index_columns(struct reader *r, struct cl_index *x)
{
	struct cl_index_column *columns;

	x->n_columns = read_count(r, CL_INDEX_COLUMNS_MAX, INDEX_COLUMN_MIN);
	if (!x->n_columns)
		return;
	columns = NEW_N(r->arena, struct cl_index_column, x->n_columns);
	for (uint32_t i = 0; i < x->n_columns && cur_ok(&r->c); i++) {
		uint32_t flags;

		columns[i].column = read_u32(r);
		columns[i].type = read_u32(r);
		flags = read_flags(r, INDEX_ORDERS);
		columns[i].desc = flags & INDEX_DESC;
		columns[i].nulls_first = flags & INDEX_NULLS_FIRST;
		columns[i].expr_sql = cur_lenstr(&r->c);
		columns[i].expr = cur_lenstr(&r->c);
	}
	x->columns = columns;
}

static void
read_index_flags(struct reader *r, struct cl_object *o)
{
	struct cl_index *x = &o->u.index;
	uint32_t flags = read_flags(r, INDEX_FLAGS);

	x->unique = flags & INDEX_UNIQUE;
	x->nulls_not_distinct = flags & INDEX_NULLS_NOT_DISTINCT;
	x->constraint = flags & INDEX_CONSTRAINT;
	x->primary = flags & INDEX_PRIMARY;
	x->global = flags & INDEX_GLOBAL;
	if (index_format(o) != r->format) /* a lower one says it */
		r->c.bad = true;
}

static void
read_index(struct reader *r, struct cl_object *o)
{
	struct cl_index *x = &o->u.index;

	x->id = o->id;
	x->schema = read_u32(r);
	x->table = read_u32(r);
	x->name = cur_lenstr(&r->c);
	x->state = (enum cl_index_state)read_u32(r);
	x->version = read_u32(r);
	read_index_columns(r, x);
	x->inputs = read_u32s(r, CL_COLUMNS_MAX, &x->n_inputs);
	x->where_sql = cur_lenstr(&r->c);
	x->where = cur_lenstr(&r->c);
	x->failure = cur_lenstr(&r->c);
	if (r->format > OBJECT_FORMAT)
		read_index_flags(r, o);
	if (cur_ok(&r->c) && !index_sound(x))
		r->c.bad = true;
}

#define FOREIGN_FULL      1u
#define FOREIGN_VALIDATED 2u
#define FOREIGN_FLAGS     3u

static bool
foreign_sound(const struct cl_foreign *f)
{
	return f->table && f->parent && f->n_columns && f->name.len &&
	       f->n_columns <= CL_KEY_COLUMNS_MAX && f->n_set <= f->n_columns &&
	       f->on_delete <= CL_SET_DEFAULT && f->on_update <= CL_SET_DEFAULT;
}

static void
put_foreign(struct buf *b, const struct cl_object *o)
{
	const struct cl_foreign *f = &o->u.foreign;

	ASSERT(foreign_sound(f));
	buf_varint(b, f->table);
	buf_lenstr(b, f->name);
	buf_varint(b, f->parent);
	buf_varint(b, f->key);
	put_u32s(b, f->columns, f->n_columns);
	put_u32s(b, f->refs, f->n_columns);
	buf_varint(b, (f->full ? FOREIGN_FULL : 0) |
			  (f->validated ? FOREIGN_VALIDATED : 0));
	buf_varint(b, f->on_delete);
	buf_varint(b, f->on_update);
	put_u32s(b, f->set, f->n_set);
	buf_varint(b, f->index);
}

static void
read_foreign(struct reader *r, struct cl_object *o)
{
	struct cl_foreign *f = &o->u.foreign;
	uint32_t flags, refs;

	f->id = o->id;
	f->table = read_u32(r);
	f->name = cur_lenstr(&r->c);
	f->parent = read_u32(r);
	f->key = read_u32(r);
	f->columns = read_u32s(r, CL_KEY_COLUMNS_MAX, &f->n_columns);
	f->refs = read_u32s(r, CL_KEY_COLUMNS_MAX, &refs);
	flags = read_flags(r, FOREIGN_FLAGS);
	f->full = flags & FOREIGN_FULL;
	f->validated = flags & FOREIGN_VALIDATED;
	f->on_delete = (enum cl_action)read_u32(r);
	f->on_update = (enum cl_action)read_u32(r);
	f->set = read_u32s(r, CL_KEY_COLUMNS_MAX, &f->n_set);
	f->index = read_u32(r);
	if (cur_ok(&r->c) && (refs != f->n_columns || !foreign_sound(f)))
		r->c.bad = true;
}

/* By kind. Names: the parent within which they are unique, and the text. */
static const struct kind {
	const char *name;
	void (*put)(struct buf *b, const struct cl_object *o);
	void (*read)(struct reader *r, struct cl_object *o);
	/* Of kinds with several: the one that an object needs, the highest. */
	unsigned (*format)(const struct cl_object *o);
	unsigned format_max;
	unsigned format_2; /* from this one on feature level 2; 0: none */
} kinds[] = {
    [CL_COUNTER] = {"counter", put_counter, read_counter, NULL, 0, 0},
    [CL_CLUSTER] = {"cluster", put_cluster, read_cluster, cluster_format,
	CLUSTER_FORMAT_FLAGS, CLUSTER_FORMAT_FLAGS},
    [CL_MEMBER] = {"member", put_member, read_member, member_format,
	MEMBER_FORMAT_FLAGS, MEMBER_FORMAT_FLAGS},
    [CL_PLACEMENT] = {"placement", put_placement, read_placement,
	placement_format, PLACEMENT_FORMAT_FORMER, PLACEMENT_FORMAT_MOVES},
    [CL_ROLE] = {"role", put_role, read_role, NULL, 0, 0},
    [CL_DATABASE] = {"database", put_database, read_database, NULL, 0, 0},
    [CL_SCHEMA] = {"schema", put_schema, read_schema, NULL, 0, 0},
    [CL_TABLE] = {"table", put_table, read_table, table_format,
	TABLE_FORMAT_EXTRAS, TABLE_FORMAT_GOES},
    [CL_INDEX] = {"index", put_index, read_index, index_format,
	INDEX_FORMAT_GLOBAL, INDEX_FORMAT_GLOBAL},
    [CL_SEQUENCE] = {"sequence", put_sequence, read_sequence, NULL, 0, 0},
    [CL_FOREIGN] = {"foreign key", put_foreign, read_foreign, NULL, 0, 0},
    [CL_VIEW] = {"view", cl_view_put, cl_view_read, NULL, 0, 0},
    [CL_TYPE] = {"type", cl_type_put, cl_type_read, NULL, 0, 0},
    [CL_PENDING] = {"pending change", cl_record_put, cl_record_read, NULL, 0,
	0},
    [CL_HOLD] = {"hold", cl_record_put, cl_record_read, NULL, 0, 0},
    [CL_EXTENSION] = {"extension", cl_extension_put, cl_extension_read, NULL, 0,
	0},
    [CL_ROUTINE] = {"function", cl_routine_put, cl_routine_read, NULL, 0, 0},
    [CL_TRIGGER] = {"trigger", cl_trigger_put, cl_trigger_read, NULL, 0, 0},
    [CL_POLICY] = {"policy", cl_policy_put, cl_policy_read, NULL, 0, 0},
};

#define N_KINDS (sizeof kinds / sizeof kinds[0])

/* NULL for kinds that this build does not know. */
static const struct kind *
kind_of(unsigned kind)
{
	return kind < N_KINDS && kinds[kind].name ? &kinds[kind] : NULL;
}

const char *
cl_kind_name(enum cl_kind kind)
{
	const struct kind *k = kind_of(kind);

	return k ? k->name : NULL;
}

enum cl_kind
cl_name_kind(enum cl_kind kind)
{
	return kind == CL_SEQUENCE || kind == CL_INDEX || kind == CL_VIEW
		   ? CL_TABLE
		   : kind;
}

bool
cl_object_name(const struct cl_object *o, uint32_t *parent, struct str *name)
{
	*parent = 0;
	*name = STR_NONE;
	if (o->deleted || o->unnamed)
		return false;
	switch (o->kind) {
	case CL_MEMBER:
		*name = o->u.member.alias;
		break;
	case CL_ROLE:
		*name = o->u.role.name;
		break;
	case CL_DATABASE:
		*name = o->u.database.name;
		break;
	case CL_SCHEMA:
		*parent = o->u.schema.database;
		*name = o->u.schema.name;
		break;
	case CL_TABLE:
		*parent = o->u.table.schema;
		*name = o->u.table.name;
		break;
	case CL_INDEX:
		*parent = o->u.index.schema;
		*name = o->u.index.name;
		break;
	case CL_SEQUENCE:
		*parent = o->u.sequence.schema;
		*name = o->u.sequence.name;
		break;
	case CL_VIEW:
		*parent = o->u.view.schema;
		*name = o->u.view.name;
		break;
	case CL_TYPE:
		*parent = o->u.type.schema;
		*name = o->u.type.name;
		break;
	case CL_FOREIGN:
		*parent = o->u.foreign.table;
		*name = o->u.foreign.name;
		break;
	case CL_EXTENSION:
		*parent = o->u.extension.database;
		*name = o->u.extension.name;
		break;
	case CL_ROUTINE:
		*parent = o->u.routine.schema;
		*name = o->u.routine.signature;
		break;
	case CL_TRIGGER:
		*parent = o->u.trigger.relation;
		*name = o->u.trigger.name;
		break;
	case CL_POLICY:
		*parent = o->u.policy.table;
		*name = o->u.policy.name;
		break;
	default:
		break;
	}
	return name->len > 0;
}

static unsigned
format_of(const struct kind *k, const struct cl_object *o)
{
	return k->format ? k->format(o) : OBJECT_FORMAT;
}

/* Whether builds of feature level 2 lack the object's kind, its format or
 * something that it uses. */
static bool
needs_query_level(const struct kind *k, const struct cl_object *o)
{
	/* The highest format of each kind that those builds read. */
	static const uint8_t known[CL_KIND_MAX + 1] = {[CL_COUNTER] = 1,
	    [CL_CLUSTER] = 2,
	    [CL_MEMBER] = 2,
	    [CL_PLACEMENT] = 3,
	    [CL_ROLE] = 1,
	    [CL_DATABASE] = 1,
	    [CL_SCHEMA] = 1,
	    [CL_TABLE] = 2,
	    [CL_INDEX] = 4,
	    [CL_SEQUENCE] = 1,
	    [CL_FOREIGN] = 1};

	if (format_of(k, o) > known[o->kind] || cl_optional_any(o))
		return true;
	if (o->kind == CL_TABLE)
		return cl_table_level(&o->u.table) > CL_LEVEL_MOVES;
	return o->kind == CL_INDEX &&
	       cl_index_level(&o->u.index) > CL_LEVEL_MOVES;
}

/* The highest level among the types and expressions that the object uses. */
static uint32_t
level_of_parts(const struct cl_object *o)
{
	if (o->kind == CL_TABLE)
		return cl_table_level(&o->u.table);
	if (o->kind == CL_INDEX)
		return cl_index_level(&o->u.index);
	return o->kind == CL_TYPE ? cl_user_type_level(&o->u.type) : 1;
}

uint32_t
cl_object_level(const struct cl_object *o)
{
	const struct kind *k = kind_of(o->kind);
	uint32_t parts = level_of_parts(o);

	if (cl_optional_any_safety(o) || parts >= CL_LEVEL_SAFETY)
		return CL_LEVEL_SAFETY;
	if ((k && o->kind >= CL_ROUTINE) || cl_optional_any_routines(o) ||
	    parts >= CL_LEVEL_ROUTINES)
		return CL_LEVEL_ROUTINES;
	if (cl_optional_any_content(o) || parts >= CL_LEVEL_CONTENT)
		return CL_LEVEL_CONTENT;
	if (cl_optional_any_ranges(o))
		return CL_LEVEL_RANGES;
	if (cl_optional_any_access(o))
		return CL_LEVEL_ACCESS;
	if (k && needs_query_level(k, o))
		return CL_LEVEL_QUERY;
	/* A flag without a format of its own. */
	if (o->kind == CL_TABLE && o->u.table.unmirrored)
		return 2;
	return k && k->format_2 && format_of(k, o) >= k->format_2 ? 2 : 1;
}

void
cl_object_encode(struct buf *b, const struct cl_object *o)
{
	const struct kind *k = kind_of(o->kind);
	bool optional = cl_optional_any(o);

	ASSERT(k && !o->deleted);
	buf_u8(
	    b, (uint8_t)(format_of(k, o) | (optional ? FORMAT_OPTIONAL : 0)));
	k->put(b, o);
	if (optional)
		cl_optional_put(b, o);
}

/* As cl_object_decode; texts are views into `bytes`. */
static struct err *
object_decode(struct arena *a, enum cl_kind kind, uint32_t id, struct str bytes,
    struct cl_object *o)
{
	const struct kind *k = kind_of(kind);
	struct reader r = {cur_of(bytes), a, 0};
	unsigned most = k && k->format_max ? k->format_max : OBJECT_FORMAT;
	unsigned first = cur_u8(&r.c);

	r.format = first & ~FORMAT_OPTIONAL;
	o->comment = STR_NONE;
	o->unnamed = false;
	memset(&o->u, 0, sizeof o->u);
	o->kind = kind;
	o->id = id;
	o->deleted = false;
	if (!k)
		return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "catalog object %u is of kind %u, which "
				    "this build does not know",
				    id, (unsigned)kind),
		    "Upgrade this program to the cluster's feature level.");
	if (cur_ok(&r.c) && (!r.format || r.format > most))
		return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "%s %u of the catalog has format %u, this "
				    "build reads format %u",
				    k->name, id, r.format, most),
		    "Upgrade this program to the cluster's feature level.");
	k->read(&r, o);
	if (first & FORMAT_OPTIONAL && cur_ok(&r.c))
		cl_optional_read(&r, o);
	if (!cur_done(&r.c))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "%s %u of the catalog is malformed", k->name, id);
	return NULL;
}

struct err *
cl_object_decode(struct arena *a, enum cl_kind kind, uint32_t id,
    struct str bytes, struct cl_object *o)
{
	return object_decode(a, kind, id, arena_str(a, bytes), o);
}

void
cl_object_key(struct buf *b, enum cl_kind kind, uint32_t id)
{
	cl_key_prefix(b, CL_TABLE_OBJECTS, 0);
	cl_key_int(b, CL_TAG_NONE, CL_KEY_ASC, kind);
	cl_key_int(b, CL_TAG_NONE, CL_KEY_ASC, id);
}

void
cl_name_key(struct buf *b, enum cl_kind kind, uint32_t parent, struct str name)
{
	cl_key_prefix(b, CL_TABLE_NAMES, 0);
	cl_key_int(b, CL_TAG_NONE, CL_KEY_ASC, cl_name_kind(kind));
	cl_key_int(b, CL_TAG_NONE, CL_KEY_ASC, parent);
	cl_key_bytes(b, CL_TAG_NONE, CL_KEY_ASC, name);
}

static bool
key_read_int(struct cur *c, int64_t max, int64_t *v)
{
	struct cl_key_head h;

	return cl_key_read_head(c, CL_KEY_ASC, &h) && !h.null &&
	       h.tag == CL_TAG_NONE && cl_key_read_int(c, CL_KEY_ASC, v) &&
	       *v >= 0 && *v <= max;
}

bool
cl_object_key_read(struct str key, enum cl_kind *kind, uint32_t *id)
{
	int64_t k = 0, i = 0;
	uint32_t table;
	uint16_t slot;
	struct str rest;
	struct cur c;

	*kind = 0;
	*id = 0;
	if (!cl_key_split(key, &table, &slot, &rest) ||
	    table != CL_TABLE_OBJECTS || slot)
		return false;
	c = cur_of(rest);
	if (!key_read_int(&c, CL_KIND_MAX, &k) ||
	    !key_read_int(&c, UINT32_MAX, &i) || !cur_done(&c))
		return false;
	*kind = (enum cl_kind)k;
	*id = (uint32_t)i;
	return true;
}

void
cl_object_row(struct buf *b, const struct cl_object *o)
{
	struct buf body;

	buf_init(&body, b->arena);
	cl_object_encode(&body, o);
	cl_row_begin(b, 0);
	cl_row_col(b, COL_BODY, CL_TAG_BYTEA, buf_view(&body));
}

void
cl_name_row(struct buf *b, uint32_t id)
{
	struct buf body;

	buf_init(&body, b->arena);
	buf_le32(&body, id);
	cl_row_begin(b, 0);
	cl_row_col(b, COL_BODY, CL_TAG_INT, buf_view(&body));
}

struct err *
cl_object_row_read(
    struct arena *a, struct str key, struct str value, struct cl_object *o)
{
	struct cl_row_head h;
	struct cl_row_cur it;
	struct cl_row_col col, more;

	memset(o, 0, sizeof *o);
	if (!cl_object_key_read(key, &o->kind, &o->id))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the catalog has a row with a malformed key");
	if (!cl_row_head(value, &h))
		goto malformed;
	o->stamp = h.stamp;
	o->deleted = h.flags & CL_ROW_TOMBSTONE;
	if (o->deleted)
		return NULL;
	if (!cl_row_open(value, &it) || !cl_row_next(&it, &col) ||
	    col.id != COL_BODY || col.tag != CL_TAG_BYTEA ||
	    cl_row_next(&it, &more) || !cl_row_ok(&it))
		goto malformed;
	return cl_object_decode(a, o->kind, o->id, col.v, o);
malformed:
	return ERR(a, ERRCODE_DATA_CORRUPTED,
	    "the catalog's row of object %u (kind %u) is malformed", o->id,
	    (unsigned)o->kind);
}

void
cl_change_of(
    struct arena *a, const struct cl_object *o, struct cl_object_change *change)
{
	struct buf b;

	*change = (struct cl_object_change){.kind = (uint8_t)o->kind,
	    .id = o->id,
	    .version = o->version,
	    .stamp = o->stamp,
	    .deleted = o->deleted};
	if (o->deleted)
		return;
	buf_init(&b, a);
	cl_object_encode(&b, o);
	change->body = buf_view(&b);
}

struct err *
cl_change_object(
    struct arena *a, const struct cl_object_change *change, struct cl_object *o)
{
	memset(o, 0, sizeof *o);
	o->kind = (enum cl_kind)change->kind;
	o->id = change->id;
	o->version = change->version;
	o->stamp = change->stamp;
	o->deleted = change->deleted;
	if (change->deleted > 1 || (o->deleted && change->body.len))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed catalog change of object %u", change->id);
	if (o->deleted)
		return NULL;
	return object_decode(a, o->kind, o->id, change->body, o);
}
