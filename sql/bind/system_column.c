#include "sql/bind/system_column.h"

#include "cluster/oid.h"
#include "expr/scalar/system_types.h"
#include "sql/bind/system.h"

const struct sql_virtual_column sql_system_columns[SQL_SYSTEM_COLUMNS] = {
    {"ctid", EX_TID}, {"xmin", EX_XID}, {"cmin", EX_CID}, {"xmax", EX_XID},
    {"cmax", EX_CID}, {"tableoid", EX_OID}};

uint32_t
sql_catalog_xid(const struct cl_catalog *c)
{
	return SQL_XID_FIRST + (uint32_t)cl_catalog_version(c);
}

/* 0 if no system column has the name. */
static uint32_t
type_of(const char *name)
{
	for (size_t i = 0; i < SQL_SYSTEM_COLUMNS; i++)
		if (strcmp(sql_system_columns[i].name, name) == 0)
			return sql_system_columns[i].type;
	return 0;
}

/* In an open table the other names are those of columns not yet written. */
bool
sql_has_system_column(const struct sql_rel *r, const char *name)
{
	if (r && r->kind == SQL_REL_TABLE && r->table->id)
		return r->table->open ? type_of(name) == EX_OID : type_of(name);
	return r && r->kind == SQL_REL_VIRTUAL && r->virtual->is_table &&
	       type_of(name);
}

struct err *
sql_system_column(struct sql_bind *b, const struct sql_rel *r, const char *name,
    int position, struct expr **out)
{
	uint32_t type = type_of(name), value = 0;

	if (type == EX_OID)
		value = r->table ? cl_table_oid(r->table) : r->virtual->oid;
	else if (r->table || type == EX_TID)
		return err_at(
		    ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"system column \"%s\" is not supported", name),
		    position);
	if (strcmp(name, "xmin") == 0)
		value = sql_catalog_xid(b->env->catalog);
	*out = ex_const(b->arena, val_int(type, value));
	(*out)->position = position;
	return NULL;
}

void
sql_note_origin(
    const struct sql_rel *r, const struct sql_rel_col *col, struct sql_out *o)
{
	const struct sql_query *q = r->with ? r->with->query : r->query;
	const struct cl_column *stored;

	if (col == &r->mark)
		return;
	if (r->kind == SQL_REL_TABLE) {
		stored = cl_table_column_id(r->table, col->id);
		o->table = cl_table_oid(r->table);
		o->attnum =
		    (int16_t)(stored ? cl_column_attnum(r->table, stored) : 0);
	} else if (r->virtual ? r->virtual->oid : r->row_type) {
		o->table = r->virtual ? r->virtual->oid
				      : ex_user_type_id(r->row_type);
		o->attnum = (int16_t)(col->id + 1);
	} else if (q && q->kind == SQL_SELECT_PLAIN && col->id < q->n_visible) {
		o->table = q->outs[col->id].table;
		o->attnum = q->outs[col->id].attnum;
	}
}
