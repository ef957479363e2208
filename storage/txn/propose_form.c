/* Checks that a proposal is well-formed. */
#include "base/probe.h"
#include "cluster/chunk.h"
#include "cluster/dropped.h"
#include "cluster/write_block.h"
#include "storage/txn/propose_int.h"

static struct err *
malformed(struct arena *a, const char *what)
{
	return ERR(
	    a, ERRCODE_PROTOCOL_VIOLATION, "malformed proposal: %s", what);
}

static struct err *
check_key(struct arena *a, const struct cl_propose *m, struct str key)
{
	uint32_t table;
	uint16_t slot;
	struct str rest;

	if (!cl_key_split(key, &table, &slot, &rest))
		return malformed(a, "a key is too short");
	/* A ranged group checks its keys once it is known: st_prop_tables. */
	if (slot != m->slot && !(slot & CL_SLOT_INTERLEAVED))
		return malformed(a, "a key is of another slot");
	return NULL;
}

static struct err *
check_write(
    struct arena *a, const struct cl_propose *m, const struct cl_write *w)
{
	struct cl_row_head h;

	TRY(check_key(a, m, w->key));
	switch (w->kind) {
	case CL_WRITE_PUT:
		if (!cl_row_head(w->value, &h) ||
		    h.flags & ~(CL_ROW_LARGE | CL_ROW_NEWCOMER))
			return malformed(a, "a value is no row");
		if (!cl_row_is_intact(w->value))
			return ERR(a, ERRCODE_DATA_CORRUPTED,
			    "a new row was corrupted in memory before its "
			    "commit");
		return NULL;
	case CL_WRITE_DELETE:
	case CL_WRITE_LOCK:
		if (w->value.len)
			return malformed(a, "a delete has a value");
		return NULL;
	case CL_WRITE_TOUCH:
	case CL_WRITE_RESTAMP:
		if (w->value.len || m->placement == CL_PLACEMENT_CATALOG)
			return malformed(a, "a touch has a value");
		return NULL;
	default:
		return malformed(a, "unknown kind of write");
	}
}

/* Its entry travels to other members in one frame. */
static struct err *
check_size(struct arena *a, const struct cl_propose *m)
{
	size_t bytes = 64;

	for (uint32_t i = 0; i < m->n_writes; i++)
		bytes += m->writes[i].key.len + m->writes[i].value.len + 16;
	return bytes <= CL_ENTRY_MAX
		   ? NULL
		   : ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			 "a write of %zu bytes is too large for one shard",
			 bytes);
}

struct err *
st_prop_message(struct arena *a, const struct cl_propose *m)
{
	if (m->session.len != 16 || !m->send)
		return malformed(a, "no operation id");
	for (uint32_t i = 0; i < m->n_conds; i++) {
		const struct cl_cond *c = &m->conds[i];

		if ((c->kind < CL_COND_ABSENT || c->kind > CL_COND_EXCLUDES) &&
		    c->kind != CL_COND_UNSHARED && c->kind != CL_COND_LOCKED &&
		    c->kind != CL_COND_LOST &&
		    (c->kind != CL_COND_LEASED || i + 1 < m->n_conds))
			return malformed(a, "unknown kind of condition");
		if (c->kind == CL_COND_SCHEMA && c->key.len != 4)
			return malformed(a, "a table id has four bytes");
		if (cl_cond_marks_drop(c) && m->n_writes)
			return malformed(a, "a write to a dropped table");
		if (c->kind != CL_COND_SCHEMA)
			TRY(check_key(a, m, c->key));
	}
	for (uint32_t i = 0; i < m->n_writes; i++)
		TRY(check_write(a, m, &m->writes[i]));
	return check_size(a, m);
}

struct err *
st_prop_expand(struct st_prop *p)
{
	struct cl_write_set set = CL_WRITE_SET(p->m);
	struct cl_propose *whole;

	TRY(cl_block_expand(p->arena, &set, &p->block));
	if (!p->block.len)
		return NULL;
	CODE_PROBE("proposal_in_block", true);
	whole = arena_dup(p->arena, p->m, sizeof *whole);
	CL_SET_WRITES(whole, set);
	p->m = whole;
	return NULL;
}

/* A catalog row that does not decode would be there for ever. */
struct err *
st_prop_objects(struct arena *a, const struct cl_propose *m)
{
	for (uint32_t i = 0; i < m->n_writes; i++) {
		const struct cl_write *w = &m->writes[i];
		struct cl_object o;
		enum cl_kind kind;
		uint32_t id, table;
		uint16_t slot;
		struct str rest;

		cl_key_split(w->key, &table, &slot, &rest);
		if (table != CL_TABLE_OBJECTS)
			continue;
		if (!cl_object_key_read(w->key, &kind, &id))
			return malformed(a, "a catalog key");
		if (w->kind == CL_WRITE_PUT)
			TRY(cl_object_row_read(a, w->key, w->value, &o));
	}
	return NULL;
}
