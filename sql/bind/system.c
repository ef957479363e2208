#include "sql/bind/system.h"

#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "expr/scalar/system_types.h"
#include "sql/bind/large_object.h"
#include "sql/bind/system_column.h"

/* ---- schemas ---- */

static const struct {
	uint32_t id;
	struct str name;
} schemas[] = {
    {SQL_SCHEMA_CATALOG, STR("pg_catalog")},
    {SQL_SCHEMA_TOAST, STR("pg_toast")},
    {SQL_SCHEMA_INFORMATION, STR("information_schema")},
};
#define N_SCHEMAS (sizeof schemas / sizeof *schemas)

bool
sql_schema_is_system(uint32_t id)
{
	for (size_t i = 0; i < N_SCHEMAS; i++)
		if (schemas[i].id == id)
			return true;
	return false;
}

/* Earlier releases let users create a schema named information_schema. Such a
 * schema keeps the name. */
uint32_t
sql_schema_id(const struct cl_catalog *c, uint32_t database, struct str name)
{
	const struct cl_object *o = cl_find_name(c, CL_SCHEMA, database,
	    str_eq(name, STR(SQL_TEMP_SCHEMA_NAME)) ? STR("pg_temp") : name);

	for (size_t i = 0; !o && i < N_SCHEMAS; i++)
		if (str_eq(schemas[i].name, name))
			return schemas[i].id;
	return o && !sql_schema_is_hidden(o) ? o->id : 0;
}

struct str
sql_schema_name(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_SCHEMA, id);

	if (o)
		return id == CL_SCHEMA_TEMP ? STR(SQL_TEMP_SCHEMA_NAME)
					    : o->u.schema.name;
	for (size_t i = 0; i < N_SCHEMAS; i++)
		if (schemas[i].id == id)
			return schemas[i].name;
	return STR_NONE;
}

static bool
on_path(const struct sql_env *env, uint32_t schema)
{
	for (uint32_t i = 0; i < env->n_path; i++)
		if (env->path[i] == schema)
			return true;
	return false;
}

struct sql_schemas
sql_schemas_for(const struct sql_env *env, const char *qualifier)
{
	struct sql_schemas s = {.rest = env->path};

	if (qualifier) {
		s.first[0] = sql_schema_id(
		    env->catalog, env->database, str_c(qualifier));
		s.n = s.n_first = s.first[0] != 0;
		return s;
	}
	if (!env->skips_temp && !on_path(env, CL_SCHEMA_TEMP) &&
	    cl_find(env->catalog, CL_SCHEMA, CL_SCHEMA_TEMP))
		s.first[s.n_first++] = CL_SCHEMA_TEMP;
	if (!on_path(env, SQL_SCHEMA_CATALOG))
		s.first[s.n_first++] = SQL_SCHEMA_CATALOG;
	s.n = s.n_first + env->n_path;
	return s;
}

/* ---- relations ---- */

/* Finds what has a row in pg_class but no name among the schema's relations. */
static uint32_t
other_relation(const struct cl_catalog *c, uint32_t schema, struct str name)
{
	const struct cl_object *o = cl_find_name(c, CL_TYPE, schema, name);

	if (o && o->u.type.form == CL_COMPOSITE)
		return o->id;
	for (size_t at = 0;
	     (o = cl_each_with_inner_name(c, schema, name, &at));)
		if (o->kind == CL_TABLE && o->u.table.schema == schema &&
		    str_eq(o->u.table.pkey_name, name) &&
		    cl_table_has_key(&o->u.table))
			return sql_pkey_oid(cl_object_oid(o));
	return 0;
}

struct err *
sql_relation_oid(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, uint32_t *oid)
{
	const struct sql_virtual *v = sql_find_virtual(a, env, name);
	struct sql_schemas path;
	const struct cl_object *o;
	struct err *e;

	*oid = v ? v->oid : 0;
	if (*oid)
		return NULL;
	e = sql_find_relation(a, env, name, &o);
	if (!e)
		*oid = cl_object_oid(o);
	if (!e || !err_is(e, ERRCODE_UNDEFINED_TABLE))
		return e;
	path = sql_schemas_for(env, name->schema);
	for (uint32_t i = 0; i < path.n && !*oid; i++)
		if (!sql_schema_is_system(sql_schema_at(&path, i)))
			*oid = other_relation(env->catalog,
			    sql_schema_at(&path, i), str_c(name->name));
	return *oid ? NULL : e;
}

/* ---- system columns ---- */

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
	if (r && r->unstored && strcmp(r->name, "excluded") == 0)
		return type_of(name) == EX_OID;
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
		return err_at(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "system column \"%s\" is not supported%s",
				  name, r->unstored ? " here" : ""),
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
		o->attnum = 0;
		if (stored && !cl_is_system_column(col->id))
			o->attnum = (int16_t)cl_column_attnum(r->table, stored);
		for (int i = 0;
		     stored && !o->attnum && i < (int)SQL_SYSTEM_COLUMNS; i++)
			if (str_eq(stored->name,
				str_c(sql_system_columns[i].name)))
				o->attnum = (int16_t)(-1 - i);
	} else if (r->virtual ? r->virtual->oid : r->row_type) {
		o->table = r->virtual ? r->virtual->oid
				      : ex_user_type_id(r->row_type);
		o->attnum = (int16_t)(col->id + 1);
	} else if (q && q->kind == SQL_SELECT_PLAIN && col->id < q->n_visible) {
		o->table = q->outs[col->id].table;
		o->attnum = q->outs[col->id].attnum;
	}
}

/* ---- OIDs ---- */

/* Parts are numbered owner * per_owner + number, modulo an odd range. */
#define PARTS_MAX 2048u

struct part_range {
	uint32_t first, size; /* of the OIDs */
	uint32_t lowest, per_owner;
};

/* Some clients read OIDs as signed, so only CHECK constraints that do not fit
 * into the first range get one above INT32_MAX. */
static const struct part_range parts = {0x10000000u, 1879048183u, 0, PARTS_MAX};
static const struct part_range further_checks = {
    0x80000000u, 2147483629u, PARTS_MAX, 1u << 16};

static uint32_t
oid_in(const struct part_range *r, uint32_t owner, uint32_t number)
{
	const uint64_t n = (uint64_t)owner * r->per_owner + number - r->lowest;

	return r->first + (uint32_t)(n % r->size);
}

uint32_t
sql_part_oid(uint32_t owner, uint32_t number)
{
	return oid_in(&parts, owner, number);
}

bool
sql_part_each(uint32_t oid, uint32_t *at, uint32_t *owner, uint32_t *number)
{
	const struct part_range *r =
	    oid < further_checks.first ? &parts : &further_checks;
	const uint64_t n = (uint64_t)(*at)++ * r->size + (oid - r->first);

	*owner = (uint32_t)(n / r->per_owner);
	*number = (uint32_t)(n % r->per_owner) + r->lowest;
	return oid - r->first < r->size && *owner < CL_ID_TEMP_END;
}

uint32_t
sql_key_oid(uint32_t index)
{
	return sql_part_oid(index & ~SQL_OID_PKEY, 0);
}

uint32_t
sql_key_index(const struct cl_catalog *c, uint32_t oid)
{
	uint32_t owner = sql_implied_by(oid);
	const struct cl_object *o = cl_relation_by_oid(c, owner);

	if (o && o->kind == CL_TABLE)
		return sql_pkey_oid(owner);
	return o && o->kind == CL_INDEX ? owner : 0;
}

uint32_t
sql_rule_oid(uint32_t view)
{
	return sql_part_oid(view, 0);
}

uint32_t
sql_implied_by(uint32_t oid)
{
	uint32_t at = 0, owner, number;

	while (sql_part_each(oid, &at, &owner, &number))
		if (!number)
			return owner;
	return 0;
}

/* Defaults are numbered downwards from here. CHECK constraints are numbered
 * upwards from 1, or in old catalogs downwards from PARTS_MAX. */
#define DEFAULTS_END 1900u

uint32_t
sql_default_oid(uint32_t table, uint32_t attnum)
{
	return sql_part_oid(table, (DEFAULTS_END - attnum) % PARTS_MAX);
}

uint32_t
sql_default_attnum(uint32_t number)
{
	return (DEFAULTS_END - number) % PARTS_MAX;
}

static const struct cl_check *
checks_of(const struct cl_object *o, uint32_t *n)
{
	*n = o->kind == CL_TABLE  ? o->u.table.n_checks
	     : o->kind == CL_TYPE ? o->u.type.n_checks
				  : 0;
	return o->kind == CL_TABLE ? o->u.table.checks : o->u.type.checks;
}

static uint32_t
constraint_oid(uint32_t owner, uint32_t number)
{
	return oid_in(
	    number < PARTS_MAX ? &parts : &further_checks, owner, number);
}

static uint32_t
check_number(const struct cl_check *checks, uint32_t i)
{
	if (checks[i].number)
		return checks[i].number;
	return i < PARTS_MAX - 1 ? PARTS_MAX - 1 - i : i + 1;
}

uint32_t
sql_check_oid(const struct cl_object *owner, uint32_t i)
{
	uint32_t n;

	return constraint_oid(
	    cl_object_oid(owner), check_number(checks_of(owner, &n), i));
}

/* A NOT NULL has the number of its column's default, which is in another
 * catalog. If a check has that number, it takes one from the very end. */
uint32_t
sql_not_null_oid(const struct cl_table *t, const struct cl_column *column,
    const struct cl_check *check)
{
	uint32_t number = (DEFAULTS_END - column->id) % PARTS_MAX;

	for (uint32_t i = 0; i < t->n_checks; i++)
		if (check == &t->checks[i])
			return constraint_oid(
			    cl_table_oid(t), check_number(t->checks, i));
	for (uint32_t i = 0; i < t->n_checks; i++)
		if (check_number(t->checks, i) == number)
			number = further_checks.per_owner - column->id;
	return constraint_oid(cl_table_oid(t), number);
}

const struct cl_check *
sql_check_by_oid(
    const struct cl_catalog *c, uint32_t oid, const struct cl_object **owner)
{
	uint32_t at = 0, id, number, n;

	while (sql_part_each(oid, &at, &id, &number)) {
		const struct cl_check *checks;

		*owner = cl_relation_by_oid(c, id);
		if (!*owner)
			*owner = cl_find(c, CL_TYPE, id);
		if (!*owner)
			continue;
		checks = checks_of(*owner, &n);
		for (uint32_t i = 0; i < n; i++)
			if (sql_check_oid(*owner, i) == oid)
				return &checks[i];
	}
	return NULL;
}

uint32_t
sql_label_oid(const struct cl_type *t, uint32_t i)
{
	uint32_t number = t->labels[i].number;

	for (uint32_t k = 0; !t->labels[i].number && k <= i; k++)
		number += !t->labels[k].number;
	return sql_part_oid(t->id, number);
}
