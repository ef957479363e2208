/* RETURN, RETURN NEXT and RETURN QUERY. */
#include "expr/domain.h"
#include "expr/record/record.h"
#include "gateway/plpgsql/frame.h"
#include "sql/bind/user_type.h"

static struct ex_shape
gw_pl_output_shape(
    struct arena *a, const struct cl_catalog *c, const struct pl_function *fn)
{
	struct ex_field *fields = NEW_N(a, struct ex_field, fn->n_args + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < fn->n_args; i++) {
		const struct pl_arg *arg = &fn->args[i];

		if (!arg->out)
			continue;
		fields[n] = (struct ex_field){
		    arg->name ? arg->name : arena_printf(a, "column%u", n + 1),
		    sql_type_declared(c, arg->type).type, -1};
		n++;
	}
	return (struct ex_shape){n, fields, NULL};
}

static struct err *
outputs(struct pl_frame *f, struct arena *a, struct val *out)
{
	const struct pl_function *fn = f->function;
	struct ex_shape shape =
	    gw_pl_output_shape(a, gw_txn_catalog(f->session), fn);
	struct val *vals = NEW_N(a, struct val, fn->n_args + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < fn->n_args; i++)
		if (fn->args[i].out)
			vals[n++] = f->slots[i].unassigned
					? val_null(f->values[i].type)
					: f->values[i];
	*out = n ? vals[0] : val_str(EX_VOID, STR(""));
	if (n > 1 || (n && fn->procedure))
		return ex_record_make(a, EX_RECORD, &shape, vals, n, out);
	return NULL;
}

static struct err *
check_shape(struct arena *a, const struct ex_shape *given,
    const struct ex_shape *want, const char *message)
{
	if (given->n != want->n)
		return err_detail(
		    ERR(a, ERRCODE_DATATYPE_MISMATCH, "%s", message),
		    "Number of returned columns (%u) does not match expected "
		    "column count (%u).",
		    given->n, want->n);
	for (uint32_t i = 0; i < want->n; i++)
		if (given->fields[i].type != want->fields[i].type)
			return err_detail(
			    ERR(a, ERRCODE_DATATYPE_MISMATCH, "%s", message),
			    "Returned type %s does not match expected type %s "
			    "in column %u.",
			    ex_type_format(a, given->fields[i].type, -1),
			    ex_type_format(a, want->fields[i].type, -1), i + 1);
	return NULL;
}

static uint32_t
result_type(const struct pl_frame *f)
{
	return f->call->trigger ? f->function->row_type : f->function->returns;
}

/* The fields that a returned row must have; *out stays if any will do. */
static struct err *
row_shape(
    struct pl_frame *f, struct arena *a, uint32_t type, struct ex_shape *out)
{
	struct ex_user_type row;

	if (type != EX_RECORD) {
		TRY(ex_user_type_fields(a, type, &row));
		*out = row.shape;
	} else if (sql_pl_count_outputs(f->function) > 1) {
		*out = gw_pl_output_shape(
		    a, gw_txn_catalog(f->session), f->function);
	} else if (f->call->columns) {
		*out = *f->call->columns;
	}
	return NULL;
}

static struct err *
check_row(struct pl_frame *f, struct arena *a, uint32_t type, struct val v)
{
	struct ex_shape given, want;

	if (!ex_type_is_record(v.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "cannot return non-composite value from function returning "
		    "composite type");
	if (v.type == type && type != EX_RECORD)
		return NULL;
	want = given = ex_record_shape(a, v);
	TRY(row_shape(f, a, type, &want));
	return check_shape(a, &given, &want,
	    f->call->trigger ? "returned row structure does not match the "
			       "structure of the triggering table"
	    : f->function->returns_set
		? "wrong record type supplied in RETURN NEXT"
		: "returned record type does not match expected record type");
}

/* In a set of a composite type, NULL becomes a row of NULLs. */
static struct err *
row_of_nulls(struct arena *a, uint32_t type, struct val *out)
{
	struct ex_user_type row;
	struct val *fields;

	TRY(ex_user_type_fields(a, type, &row));
	fields = NEW_N(a, struct val, row.shape.n + 1);
	for (uint32_t i = 0; i < row.shape.n; i++)
		fields[i] = val_null(row.shape.fields[i].type);
	return ex_record_make(a, type, NULL, fields, row.shape.n, out);
}

struct err *
gw_pl_return(struct pl_frame *f, struct arena *a, const struct pl_sql *sql)
{
	uint32_t type = result_type(f);
	struct val v;

	TRY(sql ? gw_pl_eval(f, a, sql, 0, &v) : outputs(f, a, &v));
	if (sql && !v.null && ex_type_is_record(type))
		TRY(check_row(f, a, type, v));
	if (sql && v.null && f->function->returns_set && type != EX_RECORD &&
	    ex_type_is_record(type))
		TRY(row_of_nulls(a, type, &v));
	if (!f->function->procedure && !f->call->for_event)
		TRY(gw_pl_convert(f, a, type, &v));
	TRY(gw_pl_export(f, a, &v));
	if (f->function->returns_set)
		return f->call->emit(f->call->arg, a, v);
	f->result = val_copy(f->result_arena, v);
	f->has_result = true;
	return NULL;
}

/* Tests the values that enter a domain by becoming fields of a row of `type`.
 */
static struct err *
check_field_domains(struct arena *a, const struct ex_user_type *type,
    const struct pl_rows *rows, const struct val *vals)
{
	for (uint32_t i = 0; type->domains && i < type->shape.n; i++)
		if (type->domains[i] &&
		    (!rows->domains || rows->domains[i] != type->domains[i]))
			TRY(ex_domain_check(a, type->domains[i], vals[i]));
	return NULL;
}

struct err *
gw_pl_return_query(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct pl_rows rows = gw_pl_rows(f->session, a);
	struct arena *scratch = arena_new(a, "row");
	struct ex_field one = {"", 0, -1};
	struct ex_shape shape = {1, &one, NULL};
	struct ex_user_type named = {0};
	struct sql_declared type;

	TRY(gw_pl_query(f, a, s, &rows));
	if (!rows.has_columns)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "query in RETURN QUERY does not return tuples");
	TRY(gw_pl_type(f, a, f->function->returns, &type));
	one.type = type.type;
	if (ex_type_is_record(type.type)) {
		shape = rows.shape;
		TRY(row_shape(f, a, type.type, &shape));
		if (type.type != EX_RECORD)
			TRY(ex_user_type_fields(a, type.type, &named));
	}
	TRY(check_shape(a, &rows.shape, &shape,
	    "structure of query does not match function result type"));
	for (const struct pl_row *row = rows.first; row; row = row->next) {
		struct val v = row->vals[0];

		arena_reset(scratch);
		TRY(gw_stmt_breathe(gw_session_stmt(f->session), scratch));
		TRY(check_field_domains(scratch, &named, &rows, row->vals));
		if (ex_type_is_record(type.type))
			TRY(ex_record_make(scratch, type.type, &shape,
			    row->vals, shape.n, &v));
		TRY(gw_pl_convert(f, scratch, f->function->returns, &v));
		TRY(gw_pl_export(f, scratch, &v));
		TRY(f->call->emit(f->call->arg, scratch, v));
	}
	f->row_count = rows.n;
	gw_pl_set_found(f, rows.n > 0);
	arena_free(rows.arena);
	return NULL;
}
