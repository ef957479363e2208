/* Binding the SQL/JSON constructs. */
#ifndef SQL_BIND_BIND_JSON_H
#define SQL_BIND_BIND_JSON_H

#include "sql/ast/json.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/user_type.h"

/* `args` are the bound arguments of e, for which sql_json_of is not NULL. */
struct err *sql_bind_json(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, struct expr **out);
/* The domain of column i, if the call is a JSON_TABLE; otherwise 0. */
uint32_t sql_json_column_domain(const struct expr *call, uint32_t i);
/* What a column of JSON_TABLE with this type is: a column without FORMAT JSON
 * is a query too, unless it is a plain scalar. */
enum sql_json_kind sql_json_column_kind(
    const struct sql_json *c, uint32_t type);

/* ---- shared by bind_json.c and bind_json_path.c ---- */

struct sql_json_call {
	struct sql_ectx *c;
	struct sql_bind *b;
	const struct sql_expr *e;
	const struct sql_json *j;
	struct expr **args;
};

/* Settles argument i. If it has FORMAT JSON or `type` is not 0, makes it a JSON
 * value: of `type`, or else json unless it is a jsonb. */
struct err *sql_json_value(struct sql_json_call *x, uint32_t i, uint32_t type);
/* The type of RETURNING or of a column; `otherwise` if j has none. */
struct err *sql_json_returning(struct sql_json_call *x,
    const struct sql_json *j, uint32_t otherwise, struct sql_declared *out);
/* Whether converting between the type and text can depend on the session. */
bool sql_json_reads_settings(uint32_t from, uint32_t to);
/* JSON_EXISTS, JSON_QUERY, JSON_VALUE and JSON_TABLE. */
struct err *sql_bind_json_path(struct sql_json_call *x, struct expr **out);

#endif
