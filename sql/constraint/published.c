#include "sql/constraint/published.h"

#include "cluster/publication.h"

/* The id in `to` of a column of `from`; the two may be partition and root. */
static uint32_t
translate(const struct cl_table *from, uint32_t id, const struct cl_table *to)
{
	const struct cl_column *c = cl_table_column_id(from, id);

	c = c ? cl_table_column(to, c->name) : NULL;
	return c ? c->id : 0;
}

/* Returns what is wrong with the entry, or NULL. */
static const char *
disagreement(const struct cl_table *t, const struct cl_replica_identity *id,
    const struct cl_coverage *c)
{
	const struct cl_publication_entry *e = c->entry;
	bool covers = !id->full || !e->n_columns;

	for (uint32_t i = 0; !id->full && !c->unfiltered && i < e->n_inputs;
	     i++)
		if (!cl_ids_have(
			id->columns, id->n, translate(c->as, e->inputs[i], t)))
			return "Column used in the publication WHERE "
			       "expression is not part of the replica "
			       "identity.";
	for (uint32_t i = 0; i < id->n; i++)
		covers &=
		    cl_entry_lists(e, translate(t, id->columns[i], c->as));
	return covers ? NULL
		      : "Column list used by the publication does not cover "
			"the replica identity.";
}

struct err *
sql_check_published(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, bool deletes)
{
	const char *verb = deletes ? "delete from" : "update", *why;
	const struct cl_object *pub;

	if (!cl_kind_count(c, CL_PUBLICATION) || t->partitioning.strategy)
		return NULL;
	for (size_t at = 0; (pub = cl_each(c, CL_PUBLICATION, &at));) {
		struct cl_replica_identity id;
		struct cl_coverage coverage;

		if (!(pub->u.publication.operations &
			(deletes ? CL_PUBLISH_DELETE : CL_PUBLISH_UPDATE)) ||
		    !cl_publishes(c, pub, t, &coverage))
			continue;
		id = cl_replica_identity(c, t);
		if (coverage.entry && (why = disagreement(t, &id, &coverage)))
			return err_detail(
			    ERR(a, ERRCODE_INVALID_COLUMN_REFERENCE,
				"cannot %s table \"%.*s\"", verb,
				STR_FMT(t->name)),
			    "%s", why);
		if (!id.full && !id.n)
			return err_hint(
			    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				"cannot %s table \"%.*s\" because it does not "
				"have a "
				"replica identity and publishes %s",
				verb, STR_FMT(t->name),
				deletes ? "deletes" : "updates"),
			    "To enable %s the table, set REPLICA IDENTITY "
			    "using ALTER TABLE.",
			    deletes ? "deleting from" : "updating");
	}
	return NULL;
}

/* Returns a publication of the table that lists one of the operations `any`,
 * but not all of `needed`, or NULL. */
static const struct cl_object *
find_partial(const struct cl_catalog *c, const struct cl_table *t, uint32_t any,
    uint32_t needed)
{
	const struct cl_object *pub;

	if (!cl_kind_count(c, CL_PUBLICATION))
		return NULL;
	for (size_t at = 0; (pub = cl_each(c, CL_PUBLICATION, &at));) {
		uint32_t listed = pub->u.publication.operations;
		struct cl_coverage coverage;

		if ((listed & any) && (listed & needed) != needed &&
		    cl_publishes(c, pub, t, &coverage))
			return pub;
	}
	return NULL;
}

struct err *
sql_check_published_key(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	const uint32_t all =
	    CL_PUBLISH_INSERT | CL_PUBLISH_UPDATE | CL_PUBLISH_DELETE;
	const struct cl_object *pub = find_partial(c, t, all, all);

	if (!pub)
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		"cannot change the key of a row in table \"%.*s\", because "
		"publication \"%.*s\" omits inserts, updates or deletes",
		STR_FMT(t->name), STR_FMT(pub->u.publication.name)),
	    "Delete the row and insert it with the new key, or publish all "
	    "three operations.");
}

struct err *
sql_check_published_again(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, uint32_t first, uint32_t second)
{
	uint32_t involved = first | second;
	const struct cl_object *pub;

	/* History shows a delete and an insert as an update. */
	if (first == CL_PUBLISH_DELETE && second == CL_PUBLISH_INSERT)
		involved |= CL_PUBLISH_UPDATE;
	/* After a delete that is sent, it does not matter what the row was. */
	if (first == CL_PUBLISH_UPDATE && second == CL_PUBLISH_DELETE)
		pub = find_partial(c, t, first, second);
	else
		pub = find_partial(c, t, involved, involved);
	if (!pub)
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		"cannot change a row in table \"%.*s\" a second time in this "
		"transaction, because publication \"%.*s\" omits inserts, "
		"updates or deletes",
		STR_FMT(t->name), STR_FMT(pub->u.publication.name)),
	    "Only the net change of a row is published. Commit the first "
	    "change before the second, or publish all three operations.");
}
