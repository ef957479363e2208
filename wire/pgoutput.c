#include "wire/pgoutput.h"

#include "wire/replication.h"

/* Refuses a count of items that the remaining bytes cannot hold. */
static uint32_t
bounded(struct cur *c, uint32_t n, size_t item_bytes)
{
	c->bad |= n > c->left / item_bytes;
	return cur_ok(c) ? n : 0;
}

static struct str
read_name(struct cur *c)
{
	struct str name = cur_cstr(c);

	c->bad |= !str_utf8(name, NULL);
	return name;
}

static void
read_relation(struct arena *a, struct cur *c, struct wire_relation *r)
{
	r->schema = read_name(c);
	r->name = read_name(c);
	r->full = cur_u8(c) == 'f';
	r->n_columns = bounded(c, cur_be16(c), 10);
	r->columns = NEW_N(a, struct wire_relation_column, r->n_columns + 1);
	for (uint32_t i = 0; i < r->n_columns; i++) {
		r->columns[i].is_key = cur_u8(c) & 1;
		r->columns[i].name = read_name(c);
		(void)cur_bytes(c, 8); /* the type and its modifier */
	}
}

static void
read_tuple(struct arena *a, struct cur *c, struct wire_tuple *t)
{
	t->n = bounded(c, cur_be16(c), 1);
	t->fields = NEW_N(a, struct wire_field, t->n + 1);
	for (uint32_t i = 0; i < t->n; i++) {
		uint8_t kind = cur_u8(c);

		t->fields[i].kind = (enum wire_field_kind)kind;
		if (kind == WIRE_FIELD_TEXT)
			t->fields[i].text = cur_bytes(c, cur_be32(c));
		else if (kind != WIRE_FIELD_NULL &&
			 kind != WIRE_FIELD_UNCHANGED)
			c->bad = true;
	}
}

static void
read_change(struct arena *a, struct cur *c, struct wire_logical *m)
{
	uint8_t mark;

	m->relation = cur_be32(c);
	mark = cur_u8(c);
	if (m->type != WIRE_LOGICAL_INSERT && (mark == 'K' || mark == 'O')) {
		read_tuple(a, c, &m->before);
		if (m->type == WIRE_LOGICAL_DELETE)
			return;
		mark = cur_u8(c);
	}
	c->bad |= mark != 'N' || m->type == WIRE_LOGICAL_DELETE;
	read_tuple(a, c, &m->after);
}

static void
read_truncate(struct arena *a, struct cur *c, struct wire_logical *m)
{
	uint32_t n = cur_be32(c);

	m->truncate_flags = cur_u8(c);
	m->n_truncated = bounded(c, n, 4);
	m->truncated = NEW_N(a, uint32_t, (size_t)m->n_truncated + 1);
	for (uint32_t i = 0; i < m->n_truncated; i++)
		m->truncated[i] = cur_be32(c);
}

struct err *
wire_logical_read(struct arena *a, struct str message, struct wire_logical *out)
{
	struct cur c = cur_of(message);
	uint8_t type = cur_u8(&c);

	*out = (struct wire_logical){.type = (enum wire_logical_type)type};
	switch (type) {
	case WIRE_LOGICAL_BEGIN:
		out->commit_lsn = cur_be64(&c);
		out->commit_us = cur_be64(&c) + WIRE_EPOCH_US;
		(void)cur_be32(&c); /* the transaction's id */
		break;
	case WIRE_LOGICAL_COMMIT:
		(void)cur_u8(&c); /* flags */
		out->commit_lsn = cur_be64(&c);
		out->end_lsn = cur_be64(&c);
		out->commit_us = cur_be64(&c) + WIRE_EPOCH_US;
		break;
	case WIRE_LOGICAL_RELATION:
		out->relation = cur_be32(&c);
		read_relation(a, &c, &out->description);
		break;
	case WIRE_LOGICAL_INSERT:
	case WIRE_LOGICAL_UPDATE:
	case WIRE_LOGICAL_DELETE:
		read_change(a, &c, out);
		break;
	case WIRE_LOGICAL_TRUNCATE:
		read_truncate(a, &c, out);
		break;
	case WIRE_LOGICAL_TYPE:
	case WIRE_LOGICAL_ORIGIN:
	case WIRE_LOGICAL_MESSAGE:
		return NULL;
	default:
		c.bad = true;
	}
	return cur_done(&c)
		   ? NULL
		   : ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			 "invalid logical replication message of type 0x%02X",
			 type);
}
