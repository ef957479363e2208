#include "gateway/schema/published.h"

#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/pending_int.h"
#include "gateway/txn/capture.h"

/* Returns NULL if all slots have the journal. */
static struct err *
refuse(struct gw_change *ch, const char *verb, const struct cl_table *t,
    const struct cl_object *pub)
{
	struct err *e = err_hint(
	    ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		"cannot %s table \"%.*s\" of publication \"%.*s\" in a "
		"transaction that has changed its rows",
		verb, STR_FMT(t->name), STR_FMT(pub->u.publication.name)),
	    "Commit the changed rows first.");

	return gw_capture_require(
	    ch->stmt, ch->stmt->pending->block, t->database, e);
}

static struct str
filter_of(const struct cl_coverage *c)
{
	return c->entry && c->entry->filter && !c->unfiltered
		   ? c->entry->filter->text
		   : STR("");
}

static bool
same_coverage(const struct cl_coverage *x, const struct cl_coverage *y)
{
	for (uint32_t i = 0; i < x->as->n_columns; i++)
		if (cl_entry_lists(x->entry, x->as->columns[i].id) !=
		    cl_entry_lists(y->entry, x->as->columns[i].id))
			return false;
	return cl_table_oid(x->as) == cl_table_oid(y->as) &&
	       str_eq(filter_of(x), filter_of(y));
}

/* Changes do not matter once the publication, or the table that they would be
 * sent for, no longer exists. */
static bool
stays_published(const struct cl_catalog *after, const struct cl_object *pub,
    const struct cl_table *t, const struct cl_coverage *was)
{
	const struct cl_object *now = cl_find(after, CL_PUBLICATION, pub->id);
	struct cl_coverage is;

	if (!now || !cl_table_by_oid(after, cl_table_oid(was->as)))
		return true;
	t = cl_table_by_oid(after, cl_table_oid(t));
	return t && cl_publishes(after, now, t, &is) &&
	       same_coverage(was, &is) &&
	       now->u.publication.operations == pub->u.publication.operations;
}

/* Whether the transaction has written or truncated a table of other sessions.
 */
static bool
has_changed(const struct gw_stmt *s, const struct cl_table *t)
{
	uint32_t oid = cl_table_oid(t), generation = cl_table_generation(t);

	return (gw_pending_has_written(s, t->id) ||
		   (generation != oid && gw_pending_is_new(s, generation))) &&
	       !gw_pending_is_new(s, oid);
}

struct err *
gw_published_check(struct gw_change *ch, const struct cl_catalog *before)
{
	const struct cl_object *o, *pub;
	struct cl_coverage was;

	if (!cl_kind_count(before, CL_PUBLICATION) ||
	    !gw_pending_in_block(ch->stmt))
		return NULL;
	for (size_t at = 0; (o = cl_each(before, CL_TABLE, &at));) {
		const struct cl_table *t = &o->u.table;

		if (o->unnamed || !has_changed(ch->stmt, t))
			continue;
		for (size_t i = 0; (pub = cl_each(before, CL_PUBLICATION, &i));)
			if (cl_publishes(before, pub, t, &was) &&
			    !stays_published(
				cl_ddl_outcome(ch->ddl), pub, t, &was))
				return refuse(
				    ch, "change the publishing of", t, pub);
	}
	return NULL;
}

/* Such a rewrite is sent as a TRUNCATE and inserts. A subscriber cannot run the
 * TRUNCATE of a referenced table, and with a filter it may have other rows. */
struct err *
gw_published_check_rewrite(struct gw_change *ch, const struct cl_table *t)
{
	const uint32_t needed = CL_PUBLISH_INSERT | CL_PUBLISH_TRUNCATE;
	const struct cl_object *pub;
	struct cl_coverage c;
	size_t first = 0;
	bool referenced = cl_foreign_to(ch->catalog, t->id, &first) != NULL;

	if (gw_pending_is_new(ch->stmt, cl_table_generation(t)))
		return NULL;
	for (size_t at = 0; (pub = cl_each(ch->catalog, CL_PUBLICATION, &at));)
		if (cl_publishes(ch->catalog, pub, t, &c) &&
		    (referenced || c.depth || filter_of(&c).len ||
			(pub->u.publication.operations & needed) != needed))
			return refuse(ch, "rewrite", t, pub);
	return NULL;
}
