#include "storage/member/restore_nodes.h"

#include "cluster/msg.h"

#define NODES_MAX 1000u

static struct cl_member
member_of(struct arena *a, const struct st_conf *conf, uint32_t id)
{
	return (struct cl_member){.id = id,
	    .incarnation = 1,
	    .alias = str_c(arena_printf(a, "skai%u", id)),
	    .level = conf->level};
}

const struct st_restore_nodes *
st_restore_alone(struct arena *a, const struct st_conf *conf)
{
	struct st_restore_nodes *nodes = NEW(a, struct st_restore_nodes);
	struct cl_member own = member_of(a, conf, 1);
	struct str listen = str_c(conf->listen);

	if (*conf->alias)
		own.alias = str_c(conf->alias);
	own.addr =
	    *conf->advertise ? str_c(conf->advertise) : str_next_item(&listen);
	own.zone = str_c(conf->zone);
	nodes->list = arena_dup(a, &own, sizeof own);
	nodes->n = nodes->own = own.id;
	return nodes;
}

static struct err *
invalid(
    struct arena *a, const char *option, struct str item, const char *reason)
{
	return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
	    "invalid node \"%.*s\" in %s: %s", STR_FMT(item), option, reason);
}

static struct err *
parse_node(
    struct arena *a, const char *option, struct str item, struct cl_member *m)
{
	const char *at = memchr(item.p, '=', item.len);

	m->addr = item;
	if (at) {
		m->alias = str_of(item.p, (size_t)(at - item.p));
		m->addr = str_skip(item, m->alias.len + 1);
	}
	at = memchr(m->addr.p, '/', m->addr.len);
	if (at) {
		m->zone = str_skip(m->addr, (size_t)(at - m->addr.p) + 1);
		m->addr.len -= m->zone.len + 1;
	}
	if (!cl_member_named(m->alias))
		return invalid(
		    a, option, item, "that cannot be the name of a node");
	return memchr(m->addr.p, ':', m->addr.len) &&
		       m->addr.len <= CL_NAME_MAX && m->zone.len <= CL_NAME_MAX
		   ? NULL
		   : invalid(
			 a, option, item, "expected [alias=]host:port[/zone]");
}

struct err *
st_restore_nodes_parse(struct arena *a, const struct st_conf *conf,
    const char *option, const char *text, struct st_restore_nodes *out)
{
	const struct cl_member *own = st_restore_alone(a, conf)->list;
	struct str list = str_c(text), item;
	uint32_t cap = 0;

	*out = (struct st_restore_nodes){.n = 0};
	while ((item = str_next_item(&list)).len) {
		struct cl_member m = member_of(a, conf, out->n + 1);

		if (out->n == NODES_MAX)
			return invalid(a, option, item, "the list is too long");
		TRY(parse_node(a, option, item, &m));
		for (uint32_t i = 0; i < out->n; i++)
			if (str_eq(out->list[i].addr, m.addr) ||
			    str_eq(out->list[i].alias, m.alias))
				return invalid(a, option, item,
				    "its address or alias comes twice");
		out->list = arena_more(a, out->list, out->n, &cap, sizeof m);
		out->list[out->n++] = m;
		if (!str_eq(m.addr, own->addr))
			continue;
		if (!str_eq(m.zone, own->zone) ||
		    (*conf->alias && !str_eq(m.alias, own->alias)))
			return invalid(a, option, item,
			    "this node has another zone or alias");
		out->own = m.id;
	}
	return out->own ? NULL
			: ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			      "%s lacks this node's address, %.*s", option,
			      STR_FMT(own->addr));
}

bool
st_restore_pins(const struct st_restore_nodes *nodes,
    const struct cl_catalog *old, const struct cl_placement *p,
    uint32_t out[CL_COPIES_MAX])
{
	if (!p->n_pins || p->n_pins > CL_COPIES_MAX)
		return false;
	for (uint32_t i = 0; i < p->n_pins; i++) {
		const struct cl_object *was =
		    cl_find(old, CL_MEMBER, p->pins[i]);

		out[i] = 0;
		for (uint32_t k = 0; was && k < nodes->n; k++)
			if (str_eq(nodes->list[k].alias, was->u.member.alias))
				out[i] = nodes->list[k].id;
		if (!out[i])
			return false;
	}
	return true;
}
