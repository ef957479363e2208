/* Operators, casts and event triggers: their codecs and lookups. README.md has
 * the layout. */
#include <stdio.h>

#include "cluster/catalog_codec.h"
#include "cluster/catalog_int.h"

#define OPERATOR_HASHES 1u
#define OPERATOR_MERGES 2u
#define CAST_NAME       "%x>%x"
#define CAST_NAME_SIZE  sizeof "ffffffff>ffffffff"

static void
put_callee(struct buf *b, const struct cl_callee *f)
{
	buf_varint(b, f->routine);
	buf_varint(b, f->built_in);
	buf_varint(b, f->extension);
}

static void
read_callee(struct reader *r, struct cl_callee *f)
{
	f->routine = read_u32(r);
	f->built_in = read_u32(r);
	f->extension = read_u32(r);
	r->c.bad |= f->routine && f->built_in;
}

/* ---- operators ---- */

void
cl_operator_sign(struct arena *a, struct cl_operator *op)
{
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, op->name);
	buf_u8(&b, 0);
	buf_varint(&b, op->args[0]);
	buf_varint(&b, op->args[1]);
	op->signature = buf_view(&b);
}

void
cl_operator_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_operator *op = &o->u.op;

	buf_varint(b, op->schema);
	buf_varint(b, op->owner);
	buf_lenstr(b, op->name);
	buf_varint(b, op->args[0]);
	buf_varint(b, op->args[1]);
	buf_varint(b, op->result);
	put_callee(b, &op->function);
	buf_varint(b, op->commutator);
	buf_varint(b, op->negator);
	buf_varint(b, op->restriction);
	buf_varint(b, op->join);
	buf_varint(b, (op->hashes ? OPERATOR_HASHES : 0) |
			  (op->merges ? OPERATOR_MERGES : 0));
}

void
cl_operator_read(struct reader *r, struct cl_object *o)
{
	struct cl_operator *op = &o->u.op;
	uint32_t flags;

	op->id = o->id;
	op->schema = read_u32(r);
	op->owner = read_u32(r);
	op->name = cur_lenstr(&r->c);
	op->args[0] = read_u32(r);
	op->args[1] = read_u32(r);
	op->result = read_u32(r);
	read_callee(r, &op->function);
	op->commutator = read_u32(r);
	op->negator = read_u32(r);
	op->restriction = read_u32(r);
	op->join = read_u32(r);
	flags = read_flags(r, OPERATOR_HASHES | OPERATOR_MERGES);
	op->hashes = flags & OPERATOR_HASHES;
	op->merges = flags & OPERATOR_MERGES;
	r->c.bad |= !op->name.len || !op->args[1] ||
		    !op->result != !cl_callee_oid(&op->function);
	cl_operator_sign(r->arena, op);
}

const struct cl_operator *
cl_operator_each(
    const struct cl_catalog *c, uint32_t schema, struct str name, size_t *at)
{
	uint32_t hash = cl_name_hash(CL_OPERATOR, schema, name);
	const struct cl_object *o;

	while ((o = cl_linked(c, CL_LINK_NAME, hash, at)))
		if (o->u.op.schema == schema && str_eq(o->u.op.name, name))
			return &o->u.op;
	return NULL;
}

/* ---- casts ---- */

void
cl_cast_sign(struct arena *a, struct cl_cast *k)
{
	k->signature = str_c(arena_printf(a, CAST_NAME, k->source, k->target));
}

const struct cl_object *
cl_find_cast(const struct cl_catalog *c, uint32_t database, uint32_t source,
    uint32_t target)
{
	char name[CAST_NAME_SIZE];

	if (!cl_kind_count(c, CL_CAST))
		return NULL;
	(void)snprintf(name, sizeof name, CAST_NAME, source, target);
	return cl_find_name(c, CL_CAST, database, str_c(name));
}

void
cl_cast_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_cast *k = &o->u.cast;

	buf_varint(b, k->database);
	buf_varint(b, k->source);
	buf_varint(b, k->target);
	buf_varint(b, k->context);
	buf_varint(b, k->method);
	put_callee(b, &k->function);
}

void
cl_cast_read(struct reader *r, struct cl_object *o)
{
	struct cl_cast *k = &o->u.cast;

	k->id = o->id;
	k->database = read_u32(r);
	k->source = read_u32(r);
	k->target = read_u32(r);
	k->context = read_letter(r, "iae");
	k->method = read_letter(r, "fib");
	read_callee(r, &k->function);
	r->c.bad |= (k->method == 'f') != (cl_callee_oid(&k->function) != 0);
	cl_cast_sign(r->arena, k);
}

/* ---- event triggers ---- */

const char *const cl_event_names[CL_EVENTS] = {
    [CL_COMMAND_START] = "ddl_command_start",
    [CL_COMMAND_END] = "ddl_command_end",
    [CL_SQL_DROP] = "sql_drop",
    [CL_TABLE_REWRITE] = "table_rewrite"};

void
cl_event_trigger_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_event_trigger *t = &o->u.event_trigger;

	ASSERT(t->n_tags <= CL_EVENT_TAGS_MAX);
	buf_varint(b, t->database);
	buf_varint(b, t->owner);
	buf_lenstr(b, t->name);
	buf_varint(b, t->event);
	buf_varint(b, t->routine);
	buf_varint(b, t->enabled);
	buf_varint(b, t->n_tags);
	for (uint32_t i = 0; i < t->n_tags; i++)
		buf_lenstr(b, t->tags[i]);
}

void
cl_event_trigger_read(struct reader *r, struct cl_object *o)
{
	struct cl_event_trigger *t = &o->u.event_trigger;
	struct str *tags;

	t->id = o->id;
	t->database = read_u32(r);
	t->owner = read_u32(r);
	t->name = cur_lenstr(&r->c);
	t->event = (enum cl_event)read_u32(r);
	r->c.bad |= t->event >= CL_EVENTS;
	t->routine = read_u32(r);
	t->enabled = read_letter(r, "ODRA");
	t->n_tags = read_count(r, CL_EVENT_TAGS_MAX, 1);
	t->tags = tags = NEW_N(r->arena, struct str, t->n_tags + 1);
	for (uint32_t i = 0; i < t->n_tags; i++)
		tags[i] = cur_lenstr(&r->c);
}
