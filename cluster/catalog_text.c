#include "cluster/catalog_text.h"

#include "cluster/catalog_codec.h"

#define COLLATION_ICU              1u
#define COLLATION_NONDETERMINISTIC 2u
#define MAPPING_MIN                2 /* bytes */

void
cl_collation_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_collation *c = &o->u.collation;

	buf_varint(b, c->schema);
	buf_varint(b, c->owner);
	buf_lenstr(b, c->name);
	buf_varint(
	    b, (c->icu ? COLLATION_ICU : 0) |
		   (c->nondeterministic ? COLLATION_NONDETERMINISTIC : 0));
	buf_lenstr(b, c->locale);
	buf_lenstr(b, c->ctype);
	buf_lenstr(b, c->version);
}

void
cl_collation_read(struct reader *r, struct cl_object *o)
{
	struct cl_collation *c = &o->u.collation;
	uint32_t flags;

	c->id = o->id;
	c->schema = read_u32(r);
	c->owner = read_u32(r);
	c->name = cur_lenstr(&r->c);
	flags = read_flags(r, COLLATION_ICU | COLLATION_NONDETERMINISTIC);
	c->icu = flags & COLLATION_ICU;
	c->nondeterministic = flags & COLLATION_NONDETERMINISTIC;
	c->locale = cur_lenstr(&r->c);
	c->ctype = cur_lenstr(&r->c);
	c->version = cur_lenstr(&r->c);
}

void
cl_ts_config_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_ts_config *c = &o->u.ts_config;

	ASSERT(c->n_mappings <= CL_TS_MAPPINGS_MAX);
	buf_varint(b, c->schema);
	buf_varint(b, c->owner);
	buf_lenstr(b, c->name);
	buf_varint(b, c->extension);
	buf_varint(b, c->n_mappings);
	for (uint32_t i = 0; i < c->n_mappings; i++) {
		buf_varint(b, c->mappings[i].token);
		buf_varint(b, c->mappings[i].dictionary);
	}
}

void
cl_ts_config_read(struct reader *r, struct cl_object *o)
{
	struct cl_ts_config *c = &o->u.ts_config;
	struct cl_ts_mapping *mappings;

	c->id = o->id;
	c->schema = read_u32(r);
	c->owner = read_u32(r);
	c->name = cur_lenstr(&r->c);
	c->extension = read_u32(r);
	c->n_mappings = read_count(r, CL_TS_MAPPINGS_MAX, MAPPING_MIN);
	mappings = NEW_N(r->arena, struct cl_ts_mapping, c->n_mappings);
	for (uint32_t i = 0; i < c->n_mappings; i++) {
		mappings[i].token = read_u32(r);
		mappings[i].dictionary = read_u32(r);
	}
	c->mappings = mappings;
}

void
cl_ts_dictionary_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_ts_dictionary *d = &o->u.ts_dictionary;

	buf_varint(b, d->schema);
	buf_varint(b, d->owner);
	buf_lenstr(b, d->name);
	buf_varint(b, d->template);
	buf_varint(b, d->extension);
	buf_lenstr(b, d->options);
}

void
cl_ts_dictionary_read(struct reader *r, struct cl_object *o)
{
	struct cl_ts_dictionary *d = &o->u.ts_dictionary;

	d->id = o->id;
	d->schema = read_u32(r);
	d->owner = read_u32(r);
	d->name = cur_lenstr(&r->c);
	d->template = (enum cl_ts_template)read_u32(r);
	d->extension = read_u32(r);
	d->options = cur_lenstr(&r->c);
	r->c.bad |= d->template <CL_TS_SIMPLE || d->template > CL_TS_UNACCENT;
}
