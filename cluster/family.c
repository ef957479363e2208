#include "cluster/family.h"

#include "cluster/key.h"

/* Ends the search in a cycle of foreign keys. */
#define DEPTH_MAX 16u

/* The OIDs of the types that a tenant can have. */
enum {
	TYPE_BYTEA = 17,
	TYPE_INT8 = 20,
	TYPE_INT2 = 21,
	TYPE_INT4 = 23,
	TYPE_TEXT = 25,
	TYPE_BPCHAR = 1042,
	TYPE_VARCHAR = 1043,
	TYPE_UUID = 2950
};

enum encoding { OTHER, INTEGER, STRING };

static enum encoding
encoding_of(const struct cl_table *t, uint32_t column)
{
	const struct cl_column *of = cl_table_column_id(t, column);

	switch (of ? of->type : 0) {
	case TYPE_INT2:
	case TYPE_INT4:
	case TYPE_INT8:
		return INTEGER;
	case TYPE_BYTEA:
	case TYPE_TEXT:
	case TYPE_BPCHAR:
	case TYPE_VARCHAR:
	case TYPE_UUID:
		return STRING;
	default:
		return OTHER;
	}
}

/* Every partition would be cut at all bounds of the family, so none joins. */
static bool
may_join(const struct cl_table *t)
{
	return t && t->ordered && t->n_pkey && !t->goes_to &&
	       !t->partitioning.strategy && !t->partitioning.parent;
}

/* The first other table to whose leading key column that column refers. */
static const struct cl_table *
parent_by(const struct cl_catalog *c, const struct cl_table *t, uint32_t column)
{
	enum encoding encoding = encoding_of(t, column);
	const struct cl_foreign *f;

	for (size_t at = 0;
	     encoding != OTHER && (f = cl_foreign_of(c, t->id, &at));) {
		const struct cl_table *parent = cl_catalog_table(c, f->parent);

		if (!may_join(parent) || parent->id == t->id ||
		    parent->placement != t->placement)
			continue;
		for (uint32_t i = 0; i < f->n_columns; i++)
			if (f->columns[i] == column &&
			    f->refs[i] == parent->pkey[0] &&
			    encoding_of(parent, f->refs[i]) == encoding)
				return parent;
	}
	return NULL;
}

static bool
has_child(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_foreign *f;

	for (size_t at = 0; (f = cl_foreign_to(c, t->id, &at));) {
		const struct cl_table *child = cl_catalog_table(c, f->table);

		if (may_join(child) && parent_by(c, child, child->pkey[0]) == t)
			return true;
	}
	return false;
}

/* The table whose primary key begins as the keys of the entry rows do. */
static const struct cl_table *
table_beside(const struct cl_catalog *c, const struct cl_table *entries)
{
	const struct cl_index *x = entries->index;
	const struct cl_table *t = cl_catalog_table(c, x->table);

	if (!may_join(t) || !entries->ordered || x->exclusion ||
	    !x->n_columns || x->columns->desc || x->columns->locale.len ||
	    (!x->ordered && entries->pkey[0] != 1))
		return NULL;
	return x->columns->column == t->pkey[0]
		   ? t
		   : parent_by(c, t, x->columns->column);
}

const struct cl_table *
cl_family_root(const struct cl_catalog *c, const struct cl_table *t)
{
	if (t && t->index)
		t = table_beside(c, t);
	for (unsigned depth = 0; may_join(t) && depth < DEPTH_MAX; depth++) {
		const struct cl_table *parent = parent_by(c, t, t->pkey[0]);

		if (!parent)
			return depth || has_child(c, t) ? t : NULL;
		t = parent;
	}
	return NULL;
}

struct str
cl_tenant_of(const struct cl_table *root, struct str key)
{
	struct cur c = cur_of(key);
	struct cl_key_head head;
	int64_t number;

	if (!cl_key_read_head(&c, CL_KEY_ASC, &head))
		return key;
	if (head.null)
		return str_of(key.p, key.len - c.left);
	if (encoding_of(root, root->pkey[0]) == INTEGER)
		return cl_key_read_int(&c, CL_KEY_ASC, &number)
			   ? str_of(key.p, key.len - c.left)
			   : key;
	/* A string ends with 00 01, and its own zeros are written as 00 ff. */
	for (size_t i = key.len - c.left; i + 1 < key.len; i++)
		if (!key.p[i] && key.p[i + 1] == 1)
			return str_of(key.p, i + 2);
	return key;
}
