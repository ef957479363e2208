/* The pgoutput plugin. Transactions are sent only after they have committed, so
 * the messages of protocol version 1 also serve versions 2 to 4. */
#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/replication/output.h"
#include "gateway/session/session_io.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "wire/client.h"
#include "wire/pgoutput.h"
#include "wire/replication.h"

#define VERSION_MAX     4u
#define FIRST_USER_TYPE 10000u /* clients know the lower OIDs */

struct state {
	bool binary;
	struct map
	    *relations; /* struct buf with the last description, by OID */
};

/* ---- options ---- */

static struct err *
read_origin(struct gw_output *o, struct arena *a, struct str value)
{
	o->only_local = str_ieq(value, STR("none"));
	if (o->only_local || str_ieq(value, STR("any")))
		return NULL;
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "unrecognized origin value: \"%.*s\"", STR_FMT(value));
}

static struct err *
read_option(struct gw_output *o, struct arena *a,
    const struct wire_param_pair *p, uint64_t *version)
{
	struct state *s = o->state;
	bool unused;

	if (str_eq(p->name, STR("proto_version")))
		return str_u64(p->value, version)
			   ? NULL
			   : ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
				 "invalid proto_version");
	if (str_eq(p->name, STR("publication_names")))
		return wire_names_read(o->arena, p->value, &o->publications,
			   &o->n_publications)
			   ? NULL
			   : ERR(a, ERRCODE_INVALID_NAME,
				 "invalid publication_names syntax");
	if (str_eq(p->name, STR("binary")))
		return gw_option_bool(a, p, &s->binary);
	if (str_eq(p->name, STR("origin")))
		return read_origin(o, a, p->value);
	if (str_eq(p->name, STR("streaming")) &&
	    str_ieq(p->value, STR("parallel")))
		return NULL;
	if (str_eq(p->name, STR("messages")))
		return gw_option_bool(a, p, &o->wants_messages);
	if (str_eq(p->name, STR("streaming")) ||
	    str_eq(p->name, STR("two_phase")))
		return gw_option_bool(a, p, &unused);
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "unrecognized pgoutput option: %.*s", STR_FMT(p->name));
}

static struct err *
start(struct gw_output *o, struct arena *a,
    const struct wire_param_pair *options, uint32_t n)
{
	struct state *s = o->state = NEW(o->arena, struct state);
	uint64_t version = 0;

	s->relations = map_new(o->arena);
	for (uint32_t i = 0; i < n; i++)
		TRY(read_option(o, a, &options[i], &version));
	if (!version || version > VERSION_MAX)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "client sent proto_version=%llu but the server supports 1 "
		    "to %u",
		    (unsigned long long)version, VERSION_MAX);
	return o->n_publications ? NULL
				 : ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
				       "publication_names parameter missing");
}

/* ---- descriptions ---- */

static struct buf
message(struct arena *a, enum wire_logical_type type)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, (uint8_t)type);
	return b;
}

static struct err *
send_message(struct gw_output *o, struct buf *b)
{
	return o->emit(o->arg, b->arena, gw_output_lsn(o), buf_view(b));
}

static void
put_name(const struct gw_output *o, struct buf *b, struct str name)
{
	buf_terminated(b, ex_charset_encode_lossy(b->arena, o->charset, name));
}

static bool
is_sent(const struct gw_shown_table *t, uint32_t i)
{
	return t->listed[i] && cl_column_is_published(
				   &t->table->columns[i], t->sends_generated);
}

static uint16_t
count_sent(const struct gw_shown_table *t)
{
	uint16_t n = 0;

	for (uint32_t i = 0; i < t->table->n_columns; i++)
		n += is_sent(t, i);
	return n;
}

/* A domain is described by the name of its base type. */
static struct err *
describe_type(struct gw_output *o, struct arena *a, const struct sql_env *env,
    const struct cl_column *c)
{
	const struct cl_object *user = sql_type_object(env->catalog, c->type);
	struct buf b = message(a, WIRE_LOGICAL_TYPE);
	struct str name =
	    user ? cl_object_label(user) : str_c(ex_type(c->type)->name);

	if (user && ex_type_kind(c->type) == EX_KIND_MULTIRANGE)
		name = user->u.type.multirange;
	if (user && c->type & EX_USER_ARRAY)
		name = str_c(arena_printf(a, "_%.*s", STR_FMT(name)));
	buf_be32(&b, c->domain ? c->domain : c->type);
	put_name(o, &b,
	    user ? sql_schema_name(env->catalog, cl_object_parent_id(user))
	    : c->type < FIRST_USER_TYPE ? STR("")
					: STR("public"));
	put_name(o, &b, name);
	return send_message(o, &b);
}

static uint8_t
identity_letter(const struct gw_shown_table *t)
{
	if (t->full_identity)
		return 'f';
	return t->table->replica_identity ? (uint8_t)t->table->replica_identity
					  : 'd';
}

static struct buf
relation_message(
    struct gw_output *o, struct arena *a, const struct gw_shown_table *t)
{
	struct buf b = message(a, WIRE_LOGICAL_RELATION);

	buf_be32(&b, cl_table_oid(t->table));
	put_name(o, &b, sql_schema_name(t->env->catalog, t->table->schema));
	put_name(o, &b, t->table->name);
	buf_u8(&b, identity_letter(t));
	buf_be16(&b, count_sent(t));
	for (uint32_t i = 0; i < t->table->n_columns; i++) {
		const struct cl_column *c = &t->table->columns[i];

		if (!is_sent(t, i))
			continue;
		buf_u8(&b, t->is_key[i]);
		put_name(o, &b, c->name);
		buf_be32(&b, c->domain ? c->domain : c->type);
		buf_be32(&b, (uint32_t)(c->domain ? -1 : c->typmod));
	}
	return b;
}

/* Partitions share the OID of their root, and may differ in their identity. */
static struct err *
describe(struct gw_output *o, struct arena *a, struct gw_shown_table *t)
{
	struct state *s = o->state;
	uint32_t oid = cl_table_oid(t->table);
	struct buf b, *last;

	if (t->described && !t->table->partitioning.strategy)
		return NULL;
	t->described = true;
	b = relation_message(o, a, t);
	last = map_get(s->relations, MAP_KEY(&oid));
	if (last && str_eq(buf_view(last), buf_view(&b)))
		return NULL;
	if (!last) {
		buf_init(last = NEW(o->arena, struct buf), o->arena);
		map_put(s->relations, MAP_KEY(&oid), last);
	}
	buf_set(last, buf_view(&b));
	for (uint32_t i = 0; i < t->table->n_columns; i++) {
		const struct cl_column *c = &t->table->columns[i];

		if (is_sent(t, i) && (c->domain || c->type >= FIRST_USER_TYPE))
			TRY(describe_type(o, a, t->env, c));
	}
	return send_message(o, &b);
}

/* ---- transactions ---- */

static struct err *
put_value(struct gw_output *o, struct buf *b, struct val v)
{
	const struct state *s = o->state;
	size_t at;

	buf_u8(b, s->binary ? WIRE_FIELD_BINARY : WIRE_FIELD_TEXT);
	at = wire_field_begin(b);
	TRY(gw_charset_put(b, b->arena, o->charset, o->ex, v, s->binary));
	wire_field_end(b, at);
	return NULL;
}

static struct err *
put_tuple(
    struct gw_output *o, struct buf *b, const struct gw_row_event *e, bool old)
{
	const struct gw_shown_table *t = e->shown;
	const struct val *vals = old ? e->before : e->after;

	buf_u8(b, !old ? 'N' : t->full_identity ? 'O' : 'K');
	buf_be16(b, count_sent(t));
	for (uint32_t i = 0; i < t->table->n_columns; i++) {
		if (!is_sent(t, i))
			continue;
		if (!old && e->unchanged[i])
			buf_u8(b, WIRE_FIELD_UNCHANGED);
		else if (vals[i].null || (old && !t->is_key[i]))
			buf_u8(b, WIRE_FIELD_NULL);
		else
			TRY(put_value(o, b, vals[i]));
	}
	return NULL;
}

static struct err *
change(struct gw_output *o, struct arena *a, const struct gw_row_event *e)
{
	static const enum wire_logical_type types[] = {
	    [GW_EVENT_INSERT] = WIRE_LOGICAL_INSERT,
	    [GW_EVENT_UPDATE] = WIRE_LOGICAL_UPDATE,
	    [GW_EVENT_DELETE] = WIRE_LOGICAL_DELETE};
	struct buf b;

	TRY(describe(o, a, e->shown));
	b = message(a, types[e->kind]);
	buf_be32(&b, cl_table_oid(e->shown->table));
	if (e->before &&
	    (!e->after || e->key_changed || e->shown->full_identity))
		TRY(put_tuple(o, &b, e, true));
	if (e->after)
		TRY(put_tuple(o, &b, e, false));
	return send_message(o, &b);
}

static struct err *
truncate_tables(struct gw_output *o, struct arena *a,
    struct gw_shown_table *const *tables, uint32_t n, uint32_t flags)
{
	struct buf b = message(a, WIRE_LOGICAL_TRUNCATE);

	buf_be32(&b, n);
	buf_u8(&b, (uint8_t)flags);
	for (uint32_t i = 0; i < n; i++) {
		TRY(describe(o, a, tables[i]));
		buf_be32(&b, cl_table_oid(tables[i]->table));
	}
	return send_message(o, &b);
}

static struct err *
begin(struct gw_output *o, struct arena *a)
{
	struct buf b = message(a, WIRE_LOGICAL_BEGIN);

	buf_be64(&b, o->commit_lsn);
	buf_be64(&b, cl_stamp_us(o->stamp) - WIRE_EPOCH_US);
	buf_be32(&b, gw_output_xid(o));
	TRY(send_message(o, &b));
	if (!o->origin.len)
		return NULL;
	b = message(a, WIRE_LOGICAL_ORIGIN);
	buf_be64(&b, 0); /* the commit's LSN at the origin is not recorded */
	put_name(o, &b, o->origin);
	return send_message(o, &b);
}

static struct err *
commit(struct gw_output *o, struct arena *a)
{
	struct buf b = message(a, WIRE_LOGICAL_COMMIT);

	buf_u8(&b, 0);
	buf_be64(&b, o->commit_lsn);
	buf_be64(&b, gw_output_end_lsn(o));
	buf_be64(&b, cl_stamp_us(o->stamp) - WIRE_EPOCH_US);
	return o->emit(o->arg, a, gw_output_end_lsn(o), buf_view(&b));
}

static struct err *
logical_message(
    struct gw_output *o, struct arena *a, const struct gw_message_event *m)
{
	struct buf b = message(a, WIRE_LOGICAL_MESSAGE);

	buf_u8(&b, m->transactional);
	buf_be64(&b, gw_output_lsn(o));
	put_name(o, &b, m->prefix);
	buf_be32(&b, (uint32_t)m->content.len);
	buf_str(&b, m->content);
	return send_message(o, &b);
}

const struct gw_plugin gw_pgoutput = {"pgoutput", false, start, begin, change,
    truncate_tables, commit, logical_message};
