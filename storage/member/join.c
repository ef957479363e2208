#include "storage/member/join.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/ddl.h"
#include "cluster/event_log.h"
#include "cluster/keyring.h"
#include "cluster/row.h"
#include "cluster/succession.h"
#include "expr/text/locale.h"
#include "storage/member/bootstrap.h"
#include "storage/member/catalog.h"
#include "storage/member/seeds.h"
#include "storage/member/successor.h"
#include "storage/raft/config.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/identity.h"
#include "storage/runtime/introduction.h"
#include "storage/runtime/life.h"
#include "storage/runtime/peer.h"
#include "storage/runtime/record.h"
#include "storage/txn/propose.h"
#include "upgrade/catalog/convert.h"

#define CALL_US         5000000u
#define PROPOSE_US      9000000u /* within st_propose_own's deadline */
#define FRESH_US        3000000u
#define RETRY_MIN_US    100000u
#define RETRY_MAX_US    2000000u
#define POLL_US         10000000u
#define LEADER_PAUSE_US 1000000u
#define TRIES           20
#define JOIN_TOKEN      16u
/* Names of members by the token of their JOIN: a parent that no object has. */
#define TOKEN_PARENT UINT32_MAX

/* ---- addresses ---- */

struct str
st_own_addr(const struct st_node *n)
{
	struct str list = str_c(n->conf.listen);

	if (n->conf.advertise[0])
		return str_c(n->conf.advertise);
	return str_next_item(&list);
}

static bool
stopping(const struct st_node *n)
{
	return n->state > ST_NODE_SERVING;
}

/* ---- proposals to the catalog ---- */

static void
pause_us(struct st_node *n, uint64_t us)
{
	fiber_sleep(n->world, world_mono_us(n->world) + us);
}

static bool
is_decided(const struct cl_proposed *out)
{
	return out->outcome == CL_APPLIED || out->outcome == CL_FALSE;
}

/* One send, to this node's own copy or to a member at `addr`. */
static bool
propose_to(struct st_node *n, struct arena *a, struct str addr,
    struct cl_propose *m, struct cl_proposed *out)
{
	struct st_reply_msg reply;
	struct err *e;

	memset(out, 0, sizeof *out);
	if (addr.len) {
		e = st_peer_call(n, a, addr, CL_MSG_PROPOSE, m,
		    world_mono_us(n->world) + CALL_US, &reply);
		if (!e && reply.kind == CL_MSG_PROPOSED)
			*out = *(struct cl_proposed *)reply.msg;
	} else {
		e = st_propose(
		    n, a, m, cl_catalog_version(n->catalog.snap), out);
	}
	m->send++;
	return !e && is_decided(out);
}

/* Addresses to try: this node's own copy is "", then who was named as the
 * leader, then all that are known. */
static struct str
addresses(struct st_node *n, struct arena *a)
{
	struct str lists[3] = {
	    st_catalog_addrs(n, a), n->catalog.addrs, str_c(n->conf.join)};
	struct buf b;

	buf_init(&b, a);
	for (int i = 0; i < 3; i++) {
		if (b.len && lists[i].len)
			buf_u8(&b, ',');
		buf_str(&b, lists[i]);
	}
	if (!lists[0].len) {
		struct cl_addresses met = st_announced(n, a, false);

		for (uint32_t i = 0; i < met.n_members; i++)
			buf_printf(&b, "%s%.*s", b.len ? "," : "",
			    STR_FMT(met.members[i].addr));
	}
	return buf_view(&b);
}

/* A change of the catalog, sent again until one of its members knows what
 * became of it. */
static struct err *
propose(struct st_node *n, struct arena *a, struct cl_propose *m,
    struct cl_proposed *out)
{
	uint64_t until = world_mono_us(n->world) + PROPOSE_US;

	st_propose_own(n, a, m);
	do {
		struct str list = addresses(n, a), addr;
		bool own = st_catalog_takes_part(n);

		if (own && propose_to(n, a, STR(""), m, out))
			return NULL;
		if (own && out->leader &&
		    (addr = st_member_addr(n, out->leader)).len &&
		    propose_to(n, a, addr, m, out))
			return NULL;
		while ((addr = str_next_item(&list)).len && !stopping(n))
			if (propose_to(n, a, addr, m, out))
				return NULL;
		if (!stopping(n))
			pause_us(n, RETRY_MIN_US);
	} while (!stopping(n) && world_mono_us(n->world) < until);
	return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
	    "the catalog is not available: a majority of the nodes that store "
	    "it did not answer");
}

bool
st_catalog_change(struct st_node *n, struct arena *a, struct cl_ddl *d)
{
	struct cl_propose m = {.placement = CL_PLACEMENT_CATALOG};
	struct cl_proposed out;

	return !cl_ddl_propose(d, &m) && !propose(n, a, &m, &out) &&
	       out.outcome == CL_APPLIED;
}

/* ---- forming ---- */

struct err *
st_form(struct st_node *n, struct arena *a, const uint8_t *cluster)
{
	n->id = (struct st_identity){
	    .known = true, .member = 1, .incarnation = 1, .founder = true};
	if (cluster)
		memcpy(n->id.cluster, cluster, sizeof n->id.cluster);
	else
		world_random(n->world, n->id.cluster, sizeof n->id.cluster);
	LOG(n->world, LOG_INFO, "node", "form", "slots=%u replication=%u",
	    n->conf.slots, n->conf.replication);
	return st_identity_save(n, a);
}

static struct str
mock_secret(struct st_node *n)
{
	return str_c(cl_keyring_keys(st_keyring(n))->current->salt_secret);
}

static struct err *
write_first_catalog(struct st_node *n, struct arena *a)
{
	struct cl_bootstrap how = {.slots = n->conf.slots,
	    .replication = n->conf.replication,
	    .postgres = n->conf.postgres_version,
	    .min_groups = n->conf.min_groups,
	    .ordered = strcmp(n->conf.sharding, "range") == 0,
	    .mock_secret = mock_secret(n),
	    .incarnation = n->id.incarnation,
	    .alias = n->conf.alias[0] ? str_c(n->conf.alias) : STR("skai1"),
	    .addr = st_own_addr(n),
	    .zone = str_c(n->conf.zone),
	    .level = n->conf.level,
	    .user = str_c(n->conf.bootstrap_user),
	    .verifier = n->conf.bootstrap_verifier};
	struct cl_propose m = {.placement = 0};
	struct cl_proposed out;

	TRY(ex_locale_read(a, str_c(n->conf.locale), how.level, &how.locale));
	memcpy(how.cluster, n->id.cluster, sizeof how.cluster);
	cl_catalog_bootstrap(a, &how, &m);
	TRY(propose(n, a, &m, &out));
	if (out.outcome == CL_APPLIED)
		return NULL;
	return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
	    "could not write the catalog of the new cluster (outcome code %u, "
	    "reason code %u)",
	    out.outcome, out.reason);
}

struct err *
st_catalog_found(struct st_node *n, struct arena *a)
{
	struct st_refusal why;

	if (!st_group_lead(n, st_catalog_gid, 0,
		world_mono_us(n->world) + 60000000u, &why))
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "could not open this node's replica of the catalog (reason "
		    "code %u)",
		    (unsigned)why.why);
	if (cl_catalog_version(n->catalog.snap))
		return NULL;
	return write_first_catalog(n, a);
}

/* ---- joining ---- */

static struct err *
ask_to_join(struct st_node *n, struct arena *a, struct str addr,
    const struct cl_join *m, struct st_reply_msg *reply)
{
	const struct cl_rejoin *again = st_successor_request(n, a, m);
	enum cl_msg_kind kind = again ? CL_MSG_REJOIN : CL_MSG_JOIN;
	const void *msg = again ? (const void *)again : m;
	struct err *e = st_peer_call(
	    n, a, addr, kind, msg, world_mono_us(n->world) + CALL_US, reply);

	/* A node without a vote in the catalog names a voter, and a voter names
	 * the leader. */
	for (int hop = 0;
	     hop < 2 && e && err_is(e, ERRCODE_CANNOT_CONNECT_NOW) && e->detail;
	     hop++)
		e = st_peer_call(n, a, str_c(e->detail), kind, msg,
		    world_mono_us(n->world) + CALL_US, reply);
	if (!e && reply->kind != CL_MSG_JOINED)
		e = ERR(
		    a, ERRCODE_PROTOCOL_VIOLATION, "unexpected answer to JOIN");
	return e;
}

static struct err *
become_member(struct st_node *n, struct arena *a, const struct cl_joined *j)
{
	if (j->cluster.len != sizeof n->id.cluster || !j->member)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION, "malformed JOINED");
	/* As a member from now on: the joiner's connections end. */
	st_peers_close(n);
	n->id = (struct st_identity){
	    .known = true, .member = j->member, .incarnation = 1};
	memcpy(n->id.cluster, j->cluster.p, sizeof n->id.cluster);
	LOG(n->world, LOG_INFO, "node", "joined", "member=%u", j->member);
	/* For the next start, if this one ends before it heard of others. */
	st_addrs_save(n, str_c(n->conf.join));
	return st_identity_save(n, a);
}

/* Errors that another try does not mend. */
static bool
is_final(const struct err *e)
{
	return err_is(e, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION) ||
	       err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED) ||
	       err_is(e, ERRCODE_INVALID_NAME) ||
	       err_is(e, ERRCODE_DUPLICATE_OBJECT) ||
	       err_is(e, ERRCODE_PROGRAM_LIMIT_EXCEEDED);
}

static struct err *
try_seeds(struct st_node *n, struct arena *a, const struct cl_join *m,
    struct st_reply_msg *reply)
{
	struct str seeds, addr;
	struct err *last = st_seeds_to_join(n, a, &seeds);

	if (last && !is_final(last))
		LOG(n->world, LOG_WARN, "node", "join_failed",
		    "seed=%s why=\"%s\"", n->conf.join, last->message);
	if (last)
		return last;
	while ((addr = str_next_item(&seeds)).len) {
		last = ask_to_join(n, a, addr, m, reply);
		if (!last || is_final(last))
			return last;
		LOG(n->world, LOG_WARN, "node", "join_failed",
		    "seed=%.*s why=\"%s\"", STR_FMT(addr), last->message);
	}
	return last ? last
		    : ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			  "the setting join names no address");
}

/* Kept until it is a member: one that dies while it joins is not to be two, of
 * which nobody ever hears of one. */
static struct err *
join_token(struct st_node *n, struct arena *a, struct str *token)
{
	uint8_t fresh[JOIN_TOKEN];

	if (st_record_get(n, STR("J"), a, token) && token->len == JOIN_TOKEN)
		return NULL;
	world_random(n->world, fresh, sizeof fresh);
	*token = arena_str(a, str_of(fresh, sizeof fresh));
	return st_record_put(n, STR("J"), *token) == ENGINE_OK
		   ? NULL
		   : ERR(a, ERRCODE_DISK_FULL,
			 "the data directory's disk is full");
}

struct err *
st_join(struct st_node *n, struct arena *a)
{
	uint64_t pause = RETRY_MIN_US;
	struct cl_join m = {.alias = str_c(n->conf.alias),
	    .addr = st_own_addr(n),
	    .zone = str_c(n->conf.zone),
	    .level = n->conf.level,
	    .incarnation = 1,
	    .how = (n->conf.invited ? CL_JOIN_INVITED : 0) |
		   (n->conf.witness ? CL_JOIN_WITNESS : 0) |
		   (n->conf.bootstrap ? CL_JOIN_REPLACES : 0)};

	TRY(join_token(n, a, &m.token));
	for (;;) {
		struct arena *try = arena_new(a, "join");
		struct st_reply_msg reply;
		struct err *e = try_seeds(n, try, &m, &reply);

		if (!e)
			return become_member(n, a, reply.msg);
		if (is_final(e) || stopping(n) ||
		    err_is(e, ERRCODE_CONFIG_FILE_ERROR))
			return e;
		arena_free(try);
		pause_us(n, pause);
		pause = pause * 2 < RETRY_MAX_US ? pause * 2 : RETRY_MAX_US;
	}
}

/* ---- JOIN at the leader ---- */

struct name_job {
	struct str key;
	uint32_t id; /* 0: none */
};

static void
name_job(struct kv *kv, void *arg)
{
	struct name_job *j = arg;
	struct cl_row_cur it;
	struct cl_row_col col;
	struct cl_row_head h;
	struct str row;
	struct cur c;

	j->id = 0;
	if (!kv_get(kv, KV_ROWS, j->key, &row) || !cl_row_head(row, &h) ||
	    (h.flags & CL_ROW_TOMBSTONE) || !cl_row_open(row, &it) ||
	    !cl_row_next(&it, &col))
		return;
	c = cur_of(col.v);
	j->id = cur_le32(&c);
}

static struct str
token_key(struct arena *a, struct str token)
{
	struct buf b;

	buf_init(&b, a);
	cl_name_key(&b, CL_MEMBER, TOKEN_PARENT, token);
	return buf_view(&b);
}

static uint32_t
member_of_token(struct st_node *n, struct str key)
{
	struct name_job j = {.key = key};

	engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ, name_job, &j);
	return j.id;
}

/* The token's row goes with the member's. */
static void
add_token(
    struct arena *a, struct cl_propose *m, struct str key, uint32_t member)
{
	struct cl_cond *conds = NEW_N(a, struct cl_cond, m->n_conds + 1);
	struct cl_write *writes = NEW_N(a, struct cl_write, m->n_writes + 1);
	struct buf row;

	memcpy(conds, m->conds, m->n_conds * sizeof *conds);
	memcpy(writes, m->writes, m->n_writes * sizeof *writes);
	buf_init(&row, a);
	cl_name_row(&row, member);
	conds[m->n_conds++] =
	    (struct cl_cond){.kind = CL_COND_ABSENT, .key = key};
	writes[m->n_writes++] = (struct cl_write){
	    .kind = CL_WRITE_PUT, .key = key, .value = buf_view(&row)};
	m->conds = conds;
	m->writes = writes;
}

static struct err *
add_member(struct st_node *n, struct arena *a, const struct cl_join *m,
    const struct cl_rejoin *again, struct str key, struct cl_proposed *out)
{
	struct cl_ddl *d = cl_ddl_new(a, st_catalog_pin(n, a));
	struct cl_object o = {.kind = CL_MEMBER};
	struct cl_propose p = {.placement = 0};

	o.id = cl_ddl_member_id(d);
	o.u.member = (struct cl_member){.id = o.id,
	    .incarnation = m->incarnation,
	    .alias = m->alias.len ? m->alias
				  : str_c(arena_printf(a, "skai%u", o.id)),
	    .addr = m->addr,
	    .zone = m->zone,
	    .level = m->level,
	    .witness = m->how & CL_JOIN_WITNESS};
	if (again)
		cl_ddl_succeed(d, a, again->member,
		    m->how & CL_JOIN_REPLACES ? CL_FATE_LOST : CL_FATE_DAMAGED,
		    &o);
	else
		cl_ddl_create(d, &o);
	cl_ddl_members(d);
	if (!again && st_links_all_alive(n))
		(void)cl_ddl_spread(d);
	(void)cl_ddl_follow(d);
	cl_ddl_log_members(d);
	TRY(cl_ddl_propose(d, &p));
	add_token(a, &p, key, o.id);
	return propose(n, a, &p, out);
}

static struct err *
check_join(struct st_node *n, struct arena *a, const struct cl_join *m)
{
	const struct cl_cluster *cluster;
	struct st_refusal why = {CL_REFUSE_LEADER, 0};
	struct err *e;

	if (!st_catalog_takes_part(n) ||
	    !st_group_lead(n, st_catalog_gid, 0,
		world_mono_us(n->world) + FRESH_US, &why)) {
		struct str list = st_catalog_addrs(n, a), addr;

		addr = why.leader ? st_member_addr(n, why.leader)
				  : str_next_item(&list);
		e = ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "this node is not the catalog's leader");
		return addr.len ? err_detail(e, "%.*s", STR_FMT(addr)) : e;
	}
	cluster = cl_catalog_cluster(n->catalog.snap);
	/* The founder's own forming may not be over. */
	if (!cluster)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "the catalog of this node is not loaded yet");
	if (m->token.len != JOIN_TOKEN || !m->addr.len)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION, "malformed JOIN");
	return NULL;
}

static bool
is_full_of_witnesses(const struct cl_catalog *c)
{
	const struct cl_object *o;
	uint32_t n = 0;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at)))
		n += o->u.member.witness;
	return n >= CL_WITNESSES_MAX;
}

static struct err *
check_predecessor(struct st_node *n, struct arena *a, const struct cl_join *m,
    const struct cl_rejoin *again)
{
	const struct cl_object *o =
	    cl_find(n->catalog.snap, CL_MEMBER, again->member);

	if (!str_eq(
		again->cluster, str_of(n->id.cluster, sizeof n->id.cluster)))
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "this node belongs to another cluster");
	if (!cl_has_level(n->catalog.snap, CL_FEATURE_DAMAGE_REPAIR))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "rebuilding a node needs feature level %u",
		    CL_FEATURE_DAMAGE_REPAIR);
	if (!o || o->u.member.leaves)
		return err_hint(
		    ERR(a, ERRCODE_DUPLICATE_OBJECT,
			"this node was member %u, which was removed",
			again->member),
		    "Start it with a new, empty data directory.");
	/* The damaged directory may be a copy of a healthy node's. Its
	 * lineage is unreadable, so only its address identifies it. */
	if (!str_eq(m->addr, again->addr) && !str_eq(m->addr, o->u.member.addr))
		return err_hint(
		    ERR(a, ERRCODE_DUPLICATE_OBJECT,
			"this damaged directory may be a copy of member %u, "
			"whose address is %.*s",
			o->id, STR_FMT(o->u.member.addr)),
		    "If it is the original, start it at that address, or "
		    "replace the node.");
	if (o->id == n->id.member || st_link_alive(n, o->id))
		return ERR(a, ERRCODE_OBJECT_IN_USE,
		    "member %u is still running at %.*s", o->id,
		    STR_FMT(o->u.member.addr));
	return NULL;
}

/* Of a member to be, by the catalog that it is added to. */
static struct err *
check_new(struct st_node *n, struct arena *a, const struct cl_join *m,
    const struct cl_rejoin *again)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(n->catalog.snap);

	if (m->level < cluster->level)
		return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "the cluster is at feature level %u, but "
				    "the joining node supports only level %u",
				    cluster->level, m->level),
		    "Upgrade the joining node.");
	if (again)
		return check_predecessor(n, a, m, again);
	if (!(m->how & CL_JOIN_INVITED) && cluster->closed)
		return err_hint(
		    ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
			"nodes may not join this cluster by themselves"),
		    "Start the node without --join and use ALTER CLUSTER ADD "
		    "NODE, or ALTER CLUSTER SET (auto_join = on).");
	if (m->alias.len && !cl_member_named(m->alias))
		return ERR(a, ERRCODE_INVALID_NAME,
		    "\"%.*s\" cannot be the name of a node", STR_FMT(m->alias));
	if (m->alias.len &&
	    cl_find_name(n->catalog.snap, CL_MEMBER, 0, m->alias))
		return err_hint(ERR(a, ERRCODE_DUPLICATE_OBJECT,
				    "a member with alias \"%.*s\" exists",
				    STR_FMT(m->alias)),
		    "Choose another alias. To replace a lost node under its "
		    "name, first run ALTER NODE '%.*s' SET NAME 'lost'.",
		    STR_FMT(m->alias));
	if ((m->how & CL_JOIN_WITNESS) && is_full_of_witnesses(n->catalog.snap))
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "the cluster has %u witnesses already", CL_WITNESSES_MAX);
	return NULL;
}

/* `again` is NULL unless the node names the member that it succeeds. */
static struct err *
admit(struct st_node *n, struct arena *a, const struct cl_join *m,
    const struct cl_rejoin *again, struct cl_joined *out)
{
	TRY(check_join(n, a, m));
	for (int i = 0; i < TRIES; i++) {
		struct str key = token_key(a, m->token);
		uint64_t version = cl_catalog_version(n->catalog.snap);
		const struct cl_rejoin *succeeds;
		struct cl_proposed done;

		out->member = member_of_token(n, key);
		/* An earlier attempt may have been applied during that read,
		 * and would be mistaken for a conflict. */
		if (!out->member &&
		    version != cl_catalog_version(n->catalog.snap))
			continue;
		if (out->member && st_life_removed(n, out->member))
			return err_hint(
			    ERR(a, ERRCODE_DUPLICATE_OBJECT,
				"this node was member %u, which was removed",
				out->member),
			    "Empty its data directory first.");
		if (out->member) {
			out->cluster =
			    str_of(n->id.cluster, sizeof n->id.cluster);
			return NULL;
		}
		succeeds = again ? again : st_bootstrap_replaces(n, a, m);
		TRY(check_new(n, a, m, succeeds));
		TRY(add_member(n, a, m, succeeds, key, &done));
		if (done.outcome == CL_REFUSED)
			return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			    "the catalog's leader refused the change (reason "
			    "code %u)",
			    done.reason);
	}
	return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
	    "could not join the cluster because of concurrent catalog changes");
}

struct err *
st_join_serve(struct st_node *n, struct arena *a, const struct cl_join *m,
    struct cl_joined *out)
{
	return admit(n, a, m, NULL, out);
}

struct err *
st_rejoin_serve(struct st_request *r, void *msg)
{
	const struct cl_rejoin *m = msg;
	struct cl_joined out = {.member = 0};
	void *join;

	TRY(cl_msg_decode(r->arena, CL_MSG_JOIN, m->join, &join));
	TRY(admit(r->node, r->arena, join, m, &out));
	st_reply(r, CL_MSG_JOINED, &out);
	return NULL;
}

/* ---- following ---- */

/* Whom to ask for the catalog: a member, or whoever is at an address. */
struct teller {
	uint32_t member; /* 0: at addr */
	struct str addr;
};

static struct err *
ask_catalog(struct st_node *n, struct arena *a, const struct teller *t,
    const struct cl_catalog_get *get, struct st_reply_msg *out)
{
	uint64_t until = world_mono_us(n->world) + get->wait_us + CALL_US;

	return t->member ? st_member_call(n, a, t->member, CL_MSG_CATALOG_GET,
			       get, until, out)
			 : st_peer_call(n, a, t->addr, CL_MSG_CATALOG_GET, get,
			       until, out);
}

/* All pages of one version, then the snapshot moves at once. */
static struct err *
fetch_changes(struct st_node *n, struct arena *a, const struct teller *t,
    uint64_t wait_us)
{
	struct cl_catalog_get get = {
	    .since = cl_catalog_version(n->catalog.snap), .wait_us = wait_us};
	struct cl_object_change *all = NULL;
	size_t count = 0;

	for (;;) {
		struct st_reply_msg reply;
		const struct cl_catalog_page *p;

		TRY(ask_catalog(n, a, t, &get, &reply));
		if (reply.kind != CL_MSG_CATALOG)
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "unexpected answer to CATALOG_GET");
		p = reply.msg;
		if (p->version < get.since)
			return ERR(a, ERRCODE_CONNECTION_FAILURE,
			    "the other node's catalog is older than this "
			    "node's");
		if (p->version != get.version)
			count = 0; /* a new one: from its start */
		all = arena_grow(a, all, count * sizeof *all,
		    (count + p->n_objects + 1) * sizeof *all);
		if (p->n_objects)
			memcpy(all + count, p->objects,
			    p->n_objects * sizeof *all);
		count += p->n_objects;
		if (!p->more)
			return st_catalog_adopt(
			    n, a, p->version, p->full, all, count);
		if (!count)
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "an empty page of the catalog");
		get.version = p->version;
		get.after_kind = all[count - 1].kind;
		get.after_id = all[count - 1].id;
		get.wait_us = 0;
	}
}

static void
keep_addrs(struct st_node *n, struct arena *a)
{
	struct str now = st_catalog_addrs(n, a);

	if (!now.len || str_eq(now, n->catalog.addrs))
		return;
	n->catalog.addrs = arena_str(n->arena, now);
	st_addrs_save(n, n->catalog.addrs);
}

/* The leader of the catalog has applied all that was ever acknowledged. */
static bool
leads_catalog(struct st_node *n, uint64_t deadline_us, struct st_refusal *why)
{
	struct st_group *g;
	struct raft_term ballot;

	*why = (struct st_refusal){CL_REFUSE_LEADER, 0};
	if (!st_catalog_takes_part(n))
		return false;
	g = st_group_lead(n, st_catalog_gid, 0, deadline_us, why);
	if (!g)
		return false;
	ballot = g->raft->term;
	return st_group_confirm(g, &ballot, deadline_us);
}

/* Who does not lead the catalog names who does. */
static struct err *
fetch_by_way_of(struct st_node *n, struct arena *a, struct str addr)
{
	struct teller t = {.addr = addr};
	struct err *e = fetch_changes(n, a, &t, 0);

	if (!e || !err_is(e, ERRCODE_CANNOT_CONNECT_NOW) || !e->detail)
		return e;
	t.addr = str_c(e->detail);
	return fetch_changes(n, a, &t, 0);
}

/* Each in turn. One that is silent takes all the time there is, so the next
 * call begins behind it. `e` is the error if nobody is asked. */
static struct err *
ask_around(
    struct st_node *n, struct arena *a, uint64_t deadline_us, struct err *e)
{
	struct str list = addresses(n, a), addr, *all = NULL;
	uint32_t first = n->catalog.asked_first, count = 0, cap = 0;

	while ((addr = str_next_item(&list)).len) {
		all = arena_more(a, all, count, &cap, sizeof *all);
		all[count++] = addr;
	}
	for (uint32_t i = 0; e && i < count && !stopping(n); i++) {
		uint32_t at = (first + i) % count;

		if (world_mono_us(n->world) >= deadline_us) {
			if (!mutate("silent_asked_first"))
				n->catalog.asked_first = at;
			break;
		}
		e = fetch_by_way_of(n, a, all[at]);
	}
	return e;
}

struct err *
st_catalog_fresh(struct st_node *n, struct arena *a, bool may_ask)
{
	uint64_t until = world_mono_us(n->world) + FRESH_US;
	struct err *e = ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
	    "this node could not reach the catalog's leader");
	struct st_refusal why;
	struct teller t = {.member = 0};

	if (leads_catalog(n, until, &why))
		return NULL;
	/* This node may be the one to stand, as far as it knows; others may
	 * know better. */
	t.member = why.leader == n->id.member ? 0 : why.leader;
	t.addr = t.member ? st_member_addr(n, t.member) : STR("");
	if (!may_ask)
		return t.addr.len ? err_detail(e, "%.*s", STR_FMT(t.addr)) : e;
	if (t.addr.len && !st_link_silenced(n, t.member) &&
	    !fetch_changes(n, a, &t, 0))
		return NULL;
	return ask_around(n, a, until, e);
}

/* Those that have the catalog's log, not who else may live at their addresses
 * by now: nodes without it might wait for each other. */
static struct err *
follow_voters(struct st_node *n, struct arena *a)
{
	struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_placement *p =
	    cl_catalog_placement(c, CL_PLACEMENT_CATALOG);
	const struct st_group *g = st_group_exactly(n, st_catalog_gid);
	uint32_t count = p ? p->slots[0].n : 0, first = 0;
	struct err *e = ERR(a, ERRCODE_CONNECTION_FAILURE,
	    "this node knows no node that stores the catalog");

	/* Who is taken out hears that from the leader, by no entry. */
	for (uint32_t i = 0; g && i < count; i++)
		if (p->slots[0].members[i] == g->raft->leader)
			first = i;
	for (uint32_t i = 0; e && i < count && !stopping(n); i++) {
		struct teller t = {
		    .member = p->slots[0].members[(first + i) % count]};

		if (t.member != n->id.member && !st_link_silenced(n, t.member))
			e = fetch_changes(n, a, &t, POLL_US);
	}
	return e;
}

/* Waits for news of the catalog. Its leader has them by itself. */
static struct err *
follow_once(struct st_node *n, struct arena *a)
{
	const struct st_group *g = st_group_find(n, CL_PLACEMENT_CATALOG, 0);
	uint64_t version = cl_catalog_version(n->catalog.snap);
	struct err *e;
	struct teller t = {.member = 0};
	struct str list;

	if (!n->catalog.followed)
		return st_catalog_fresh(n, a, true);
	if (g && g->state == ST_GROUP_LEADING) {
		cond_wait(&n->catalog.changed,
		    world_mono_us(n->world) + LEADER_PAUSE_US);
		return NULL;
	}
	e = follow_voters(n, a);
	list = addresses(n, a);
	while (e && (t.addr = str_next_item(&list)).len && !stopping(n))
		e = fetch_changes(n, a, &t, POLL_US);
	/* Who had no news may be cut off, or a voter no more. */
	if (!e && version == cl_catalog_version(n->catalog.snap) &&
	    !stopping(n))
		e = st_catalog_fresh(n, a, true);
	return e;
}

static void
follow(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	uint64_t pause = RETRY_MIN_US;

	while (!stopping(n)) {
		struct arena *a = arena_new(n->arena, "follow");
		struct err *e = follow_once(n, a);

		if (!e) {
			if (!n->catalog.followed) {
				n->catalog.followed = true;
				st_groups_committed(n);
			}
			cond_broadcast(&n->catalog.changed);
			keep_addrs(n, a);
			st_catalog_pace_polls(n);
			pause = RETRY_MIN_US;
		} else if (!stopping(n)) {
			LOG(n->world, LOG_WARN, "catalog", "follow_failed",
			    "why=\"%s\"", e->message);
			pause_us(n, pause);
			if (n->catalog.followed && pause * 2 < RETRY_MAX_US)
				pause *= 2;
		}
		arena_free(a);
	}
	st_background_end(n);
}

void
st_follow_start(struct st_node *n)
{
	n->catalog.addrs = st_addrs_load(n);
	st_background(n, "catalog follow", follow, n);
}

/* ---- the own object; its name is ALTER NODE's ---- */

static bool
is_current(const struct st_node *n, const struct cl_member *m)
{
	return str_eq(m->addr, st_own_addr(n)) &&
	       str_eq(m->zone, str_c(n->conf.zone)) &&
	       m->level == n->conf.level;
}

/* A cluster of one node has no rolling upgrade to wait for: its feature level
 * follows the node's build, unless the operator has set a lower one. */
static void
raise_level_alone(struct st_node *n, struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, const struct cl_member *own)
{
	const uint32_t level = n->conf.level;
	size_t at = 0;

	(void)cl_each(c, CL_MEMBER, &at);
	if (cl_each(c, CL_MEMBER, &at) || level <= own->level ||
	    cl_catalog_cluster(c)->level != own->level)
		return;
	/* This takes its turn, so it conflicts with a node that joins. */
	(void)ex_raise_level(a, d, level, mock_secret(n));
}

struct err *
st_member_refresh(struct st_node *n, struct arena *a)
{
	for (int i = 0; i < TRIES && !stopping(n); i++) {
		struct cl_catalog *c = st_catalog_pin(n, a);
		const struct cl_object *own =
		    cl_find(c, CL_MEMBER, n->id.member);
		struct cl_propose p = {.placement = 0};
		struct cl_proposed done;
		struct cl_object o;
		struct cl_ddl *d;

		if (!own || is_current(n, &own->u.member))
			return NULL;
		/* It was raised since this node looked at it. */
		if (cl_catalog_cluster(c)->level > n->conf.level) {
			st_life_refused(n, "the cluster's feature level is "
					   "higher than this node supports");
			return NULL;
		}
		o = *own;
		o.u.member.addr = st_own_addr(n);
		o.u.member.zone = str_c(n->conf.zone);
		o.u.member.level = n->conf.level;
		o.u.member.incarnation = n->id.incarnation;
		d = cl_ddl_new(a, c);
		cl_ddl_require(d, CL_CLUSTER, 0);
		cl_ddl_replace(d, &o);
		raise_level_alone(n, a, d, c, &own->u.member);
		TRY(cl_ddl_propose(d, &p));
		TRY(propose(n, a, &p, &done));
		if (done.outcome == CL_APPLIED)
			return NULL;
		st_catalog_wait(n, cl_catalog_version(c) + 1,
		    world_mono_us(n->world) + RETRY_MAX_US);
	}
	return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
	    "could not record this node's address in the catalog");
}
