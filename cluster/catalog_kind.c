/* The kinds of catalog object: their codecs, and at the end their descriptors.
 * The two functions of a codec mirror each other field by field. */
#include "cluster/catalog_kind.h"

#include "cluster/catalog_codec.h"
#include "cluster/catalog_text.h"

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
	       (!computed || c->expr_sql.len > 0);
}

/* It is ordered by something; what is computed has its text. */
static bool
index_sound(const struct cl_index *x)
{
	if (!x->table || !x->n_columns || x->n_columns > CL_INDEX_COLUMNS_MAX ||
	    x->n_inputs > CL_COLUMNS_MAX || x->state < CL_INDEX_BUILDING ||
	    x->state > CL_INDEX_FAILED ||
	    (x->where.len > 0) != (x->where_sql.len > 0) ||
	    (!x->unique && index_flags(x) && index_flags(x) != INDEX_GLOBAL &&
		index_flags(x) != INDEX_CONSTRAINT) ||
	    (x->unique && x->global) ||
	    (x->primary && (!x->constraint || x->state != CL_INDEX_PUBLIC)))
		return false;
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (!index_column_sound(&x->columns[i]))
			return false;
	return true;
}

static void
put_index_columns(struct buf *b, const struct cl_index *x)
{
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
	put_index_columns(b, x);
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

/* ---- statistics objects ---- */

static void
put_statistics(struct buf *b, const struct cl_object *o)
{
	const struct cl_statistics *s = &o->u.statistics;

	buf_varint(b, s->schema);
	buf_varint(b, s->owner);
	buf_lenstr(b, s->name);
	buf_varint(b, s->table);
	buf_varint(b, s->kinds);
	buf_varint(b, s->target);
	put_index_columns(b, &s->keys);
	put_u32s(b, s->keys.inputs, s->keys.n_inputs);
	cl_references_put(b, s->keys.references, s->keys.n_references);
}

static void
read_statistics(struct reader *r, struct cl_object *o)
{
	struct cl_statistics *s = &o->u.statistics;
	struct cl_index *keys = &s->keys;

	s->id = o->id;
	s->schema = read_u32(r);
	s->owner = read_u32(r);
	s->name = cur_lenstr(&r->c);
	s->table = read_u32(r);
	s->kinds = read_flags(r, CL_STATISTICS_KINDS);
	s->target = read_u32(r);
	read_index_columns(r, keys);
	keys->inputs = read_u32s(r, CL_COLUMNS_MAX, &keys->n_inputs);
	keys->references = cl_references_read(r, &keys->n_references);
	r->c.bad |=
	    !keys->n_columns || keys->n_columns > CL_STATISTICS_KEYS_MAX;
	for (uint32_t i = 0; i < keys->n_columns; i++)
		r->c.bad |= !index_column_sound(&keys->columns[i]);
}

/* ---- the descriptors ---- */

/* A field of another type does not compile. */
#define AT(type, m)                                                            \
	_Generic(((struct cl_object *)0)->u.m, type                            \
		 : offsetof(struct cl_object, u.m))
#define NAME(m)        .name_at = AT(struct str, m)
#define IN(kind, m)    .parent = (kind), .parent_at = AT(uint32_t, m)
#define ON_RELATION(m) IN(CL_TABLE, m), .attached = true
#define OID(m)         .oid_at = AT(uint32_t, m)
#define OWNED(m, kind)                                                         \
	.owner_at = AT(uint32_t, m.owner), .acl_at = AT(struct str, m.acl),    \
	.acl_kind = (kind)
#define LIST(type, m, list)                                                    \
	{                                                                      \
		AT(const type *, m.list), AT(uint32_t, m.n_##list)             \
	}
#define SHOWN_IN(oid, name) .catalog = (oid), .catalog_name = (name)
#define RELATION(m)                                                            \
	NAME(m.name), IN(CL_SCHEMA, m.schema), SHOWN_IN(1259, "pg_class"),     \
	    .is_relation = true

const struct cl_kind_info cl_kinds[CL_KIND_MAX + 1] = {
    [CL_COUNTER] = {"counter", 1, put_counter, .read = read_counter},
    [CL_CLUSTER] = {"cluster", 1, put_cluster, read_cluster, cluster_format,
	.format_levels = {[CLUSTER_FORMAT_FLAGS] = CL_FEATURE_MOVES}},
    [CL_MEMBER] = {"member", 1, put_member, read_member, member_format,
	{[MEMBER_FORMAT_FLAGS] = CL_FEATURE_MOVES}, NAME(member.alias)},
    [CL_PLACEMENT] = {"placement", 1, put_placement, read_placement,
	placement_format,
	.format_levels = {[PLACEMENT_FORMAT_MOVES] = CL_FEATURE_MOVES,
	    [PLACEMENT_FORMAT_FORMER] = CL_FEATURE_MOVES}},
    [CL_ROLE] = {"role", 1, put_role, read_role, NAME(role.name),
	SHOWN_IN(1260, "pg_authid")},
    [CL_DATABASE] = {"database", 1, put_database, read_database,
	NAME(database.name), OWNED(database, CL_ACL_DATABASE),
	SHOWN_IN(1262, "pg_database"),
	.undefined = ERRCODE_INVALID_CATALOG_NAME},
    [CL_SCHEMA] = {"schema", 1, put_schema, read_schema, NAME(schema.name),
	IN(CL_DATABASE, schema.database), OWNED(schema, CL_ACL_SCHEMA),
	SHOWN_IN(2615, "pg_namespace"),
	.undefined = ERRCODE_INVALID_SCHEMA_NAME},
    [CL_TABLE] = {"table", 1, put_table, read_table, table_format,
	{[TABLE_FORMAT_GOES] = CL_FEATURE_MOVES,
	    [TABLE_FORMAT_EXTRAS] = CL_FEATURE_OPTIONAL_FIELDS},
	RELATION(table), OID(table.oid), OWNED(table, CL_ACL_RELATION),
	.columns = LIST(struct cl_column, table, columns),
	.checks = LIST(struct cl_check, table, checks),
	.undefined = ERRCODE_UNDEFINED_TABLE},
    [CL_INDEX] = {"index", 1, put_index, read_index, index_format,
	{[INDEX_FORMAT] = 1,
	    [INDEX_FORMAT_PRIMARY] = 1,
	    [INDEX_FORMAT_GLOBAL] = CL_FEATURE_GLOBAL_INDEXES},
	RELATION(index), OID(index.oid)},
    [CL_SEQUENCE] = {"sequence", 1, put_sequence, read_sequence,
	RELATION(sequence), OID(sequence.oid), OWNED(sequence, CL_ACL_SEQUENCE),
	.undefined = ERRCODE_UNDEFINED_TABLE},
    [CL_FOREIGN] = {"foreign key", 1, put_foreign, read_foreign,
	NAME(foreign.name), IN(CL_TABLE, foreign.table), OID(foreign.oid),
	SHOWN_IN(2606, "pg_constraint")},
    [CL_VIEW] = {"view", CL_FEATURE_VIEWS, cl_view_put, cl_view_read,
	RELATION(view), OWNED(view, CL_ACL_RELATION),
	.columns = LIST(struct cl_column, view, columns),
	.undefined = ERRCODE_UNDEFINED_TABLE},
    [CL_TYPE] = {"type", CL_FEATURE_TYPES, cl_type_put, cl_type_read,
	NAME(type.name), IN(CL_SCHEMA, type.schema), OWNED(type, CL_ACL_TYPE),
	SHOWN_IN(1247, "pg_type"),
	.columns = LIST(struct cl_column, type, fields),
	.checks = LIST(struct cl_check, type, checks)},
    [CL_PENDING] = {"pending change", CL_FEATURE_TRANSACTIONAL_DDL,
	cl_record_put, .read = cl_record_read},
    [CL_HOLD] = {"hold", CL_FEATURE_TRANSACTIONAL_DDL, cl_record_put,
	.read = cl_record_read},
    [CL_EXTENSION] = {"extension", CL_FEATURE_EXTENSIONS, cl_extension_put,
	cl_extension_read, NAME(extension.name),
	IN(CL_DATABASE, extension.database), SHOWN_IN(3079, "pg_extension"),
	.owner_at = AT(uint32_t, extension.owner)},
    [CL_ROUTINE] = {"function", CL_FEATURE_ROUTINES, cl_routine_put,
	cl_routine_read, NAME(routine.name), IN(CL_SCHEMA, routine.schema),
	OWNED(routine, CL_ACL_FUNCTION), SHOWN_IN(1255, "pg_proc"),
	.key_at = AT(struct str, routine.signature)},
    [CL_TRIGGER] = {"trigger", CL_FEATURE_TRIGGERS, cl_trigger_put,
	cl_trigger_read, NAME(trigger.name), ON_RELATION(trigger.relation),
	SHOWN_IN(2620, "pg_trigger")},
    [CL_POLICY] = {"policy", CL_FEATURE_POLICIES, cl_policy_put, cl_policy_read,
	NAME(policy.name), ON_RELATION(policy.table),
	SHOWN_IN(3256, "pg_policy"), .roles = LIST(uint32_t, policy, roles)},
    [CL_RULE] = {"rule", CL_FEATURE_RULES, cl_rule_put, cl_rule_read,
	NAME(rule.name), ON_RELATION(rule.relation),
	SHOWN_IN(2618, "pg_rewrite")},
    [CL_STATISTICS] = {"statistics object", CL_FEATURE_STATISTICS,
	put_statistics, read_statistics, NAME(statistics.name),
	IN(CL_SCHEMA, statistics.schema),
	.owner_at = AT(uint32_t, statistics.owner),
	SHOWN_IN(3381, "pg_statistic_ext")},
    [CL_COLLATION] = {"collation", CL_FEATURE_DEFINED_OBJECTS, cl_collation_put,
	cl_collation_read, NAME(collation.name),
	IN(CL_SCHEMA, collation.schema),
	.owner_at = AT(uint32_t, collation.owner),
	SHOWN_IN(3456, "pg_collation")},
    [CL_TS_CONFIG] = {"text search configuration", CL_FEATURE_DEFINED_OBJECTS,
	cl_ts_config_put, cl_ts_config_read, NAME(ts_config.name),
	IN(CL_SCHEMA, ts_config.schema),
	.owner_at = AT(uint32_t, ts_config.owner),
	SHOWN_IN(3602, "pg_ts_config")},
    [CL_TS_DICTIONARY] = {"text search dictionary", CL_FEATURE_DEFINED_OBJECTS,
	cl_ts_dictionary_put, cl_ts_dictionary_read, NAME(ts_dictionary.name),
	IN(CL_SCHEMA, ts_dictionary.schema),
	.owner_at = AT(uint32_t, ts_dictionary.owner),
	SHOWN_IN(3600, "pg_ts_dict")},
    [CL_OPERATOR] = {"operator", CL_FEATURE_DEFINED_OBJECTS, cl_operator_put,
	cl_operator_read, NAME(op.name), IN(CL_SCHEMA, op.schema),
	.owner_at = AT(uint32_t, op.owner), SHOWN_IN(2617, "pg_operator"),
	.key_at = AT(struct str, op.signature),
	.undefined = ERRCODE_UNDEFINED_FUNCTION},
    [CL_CAST] = {"cast", CL_FEATURE_DEFINED_OBJECTS, cl_cast_put, cl_cast_read,
	NAME(cast.signature), IN(CL_DATABASE, cast.database),
	SHOWN_IN(2605, "pg_cast")},
    [CL_EVENT_TRIGGER] = {"event trigger", CL_FEATURE_EVENT_TRIGGERS,
	cl_event_trigger_put, cl_event_trigger_read, NAME(event_trigger.name),
	IN(CL_DATABASE, event_trigger.database),
	.owner_at = AT(uint32_t, event_trigger.owner),
	SHOWN_IN(3466, "pg_event_trigger")},
    [CL_PUBLICATION] = {"publication", CL_FEATURE_LOGICAL_REPLICATION,
	cl_publication_put, cl_publication_read, NAME(publication.name),
	IN(CL_DATABASE, publication.database),
	.owner_at = AT(uint32_t, publication.owner),
	SHOWN_IN(6104, "pg_publication")},
    [CL_PUBLICATION_TABLE] = {"publication relation",
	CL_FEATURE_LOGICAL_REPLICATION, cl_publication_entry_put,
	cl_publication_entry_read, NAME(entry.signature),
	IN(CL_PUBLICATION, entry.publication),
	SHOWN_IN(6106, "pg_publication_rel")},
    [CL_PUBLICATION_SCHEMA] = {"publication namespace",
	CL_FEATURE_LOGICAL_REPLICATION, cl_publication_entry_put,
	cl_publication_entry_read, NAME(entry.signature),
	IN(CL_PUBLICATION, entry.publication),
	SHOWN_IN(6237, "pg_publication_namespace")},
    [CL_SUBSCRIPTION] = {"subscription", CL_FEATURE_LOGICAL_REPLICATION,
	cl_subscription_put, cl_subscription_read, NAME(subscription.name),
	IN(CL_DATABASE, subscription.database),
	.owner_at = AT(uint32_t, subscription.owner),
	SHOWN_IN(6100, "pg_subscription")},
    [CL_REPLICATION_SLOT] = {"replication slot", CL_FEATURE_LOGICAL_REPLICATION,
	cl_replication_slot_put, cl_replication_slot_read, NAME(slot.name)},
    [CL_SHARDS] = {"shard list", CL_FEATURE_ORDERED_SHARDS, cl_shards_put,
	.read = cl_shards_read},
    [CL_ENTRY_TABLE] = {"entry table", CL_FEATURE_ENTRY_TABLES,
	cl_entry_table_put, .read = cl_entry_table_read},
    [CL_TASK] = {"job", CL_FEATURE_STORED_TASKS, cl_record_put,
	.read = cl_record_read},
};
