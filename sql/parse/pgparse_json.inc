/* Part of pgparse.c: the SQL/JSON constructs, as sql/ast/json.h describes them.
 */

/* A construct whose arguments are collected first, and converted at the end. */
struct json_call {
	struct conv *c;
	struct sql_json *j;
	struct sql_call *call;
	const void **args;
	uint32_t n, args_cap, formats_cap;
	bool has_clauses;
};

static struct sql_json_format
json_format(struct json_call *x, const JsonFormat *f)
{
	static const char *const encodings[] = {[JS_ENC_UTF8] = "UTF8",
	    [JS_ENC_UTF16] = "UTF16",
	    [JS_ENC_UTF32] = "UTF32"};

	if (!f || f->format_type == JS_FORMAT_DEFAULT)
		return (struct sql_json_format){0};
	x->has_clauses = true;
	return (struct sql_json_format){
	    true, encodings[f->encoding], at(x->c, f->location)};
}

static uint32_t
json_add(struct json_call *x, const void *node, const JsonFormat *format)
{
	struct arena *a = x->c->arena;

	x->args = arena_more(a, x->args, x->n, &x->args_cap, sizeof *x->args);
	x->j->formats = arena_more(
	    a, x->j->formats, x->n, &x->formats_cap, sizeof *x->j->formats);
	x->args[x->n] = node;
	x->j->formats[x->n] = json_format(x, format);
	return x->n++;
}

static void
json_add_value(struct json_call *x, const JsonValueExpr *v)
{
	json_add(x, v->raw_expr, v->format);
}

static void
json_add_member(struct json_call *x, const JsonKeyValue *member)
{
	x->has_clauses = true;
	json_add(x, member->key, NULL);
	json_add_value(x, member->value);
}

static void
json_begin(struct json_call *x, enum sql_json_kind kind, int location,
    const JsonOutput *output)
{
	x->j->kind = kind;
	x->j->position = at(x->c, location);
	if (!output)
		return;
	x->has_clauses = true;
	x->j->type = type_of(x->c, output->typeName);
	x->j->returning = json_format(x, output->returning->format);
}

static void
json_options(struct json_call *x, bool absent, bool unique)
{
	bool array =
	    x->j->kind == SQL_JSON_ARRAY || x->j->kind == SQL_JSON_ARRAYAGG;

	x->j->options |= (absent ? EX_JSON_ABSENT_ON_NULL : 0) |
			 (unique ? EX_JSON_UNIQUE_KEYS : 0);
	x->has_clauses |= unique || absent != array;
}

static struct sql_expr *
json_end(struct json_call *x)
{
	struct conv *c = x->c;
	struct sql_expr *e = new_expr(c, SQL_E_CALL, -1);

	e->position = x->j->position;
	e->u.call = x->call;
	x->call->name = (struct sql_name){.schema = x->has_clauses ? "" : NULL,
	    .name = sql_json_name(x->j->kind),
	    .position = e->position};
	x->call->json = x->has_clauses ? x->j : NULL;
	c->newer_syntax |= x->has_clauses;
	need_args(c, e, x->n);
	for (uint32_t i = x->n; i-- > 0;)
		defer_expr(c, x->args[i], &e->args[i]);
	return e;
}

static struct json_call
json_call(struct conv *c)
{
	return (struct json_call){.c = c,
	    .j = NEW(c->arena, struct sql_json),
	    .call = NEW(c->arena, struct sql_call)};
}

/* ---- constructors ---- */

static void
json_object(struct json_call *x, const JsonObjectConstructor *n)
{
	const ListCell *lc;

	json_begin(x, SQL_JSON_OBJECT, n->location, n->output);
	json_options(x, n->absent_on_null, n->unique);
	foreach(lc, n->exprs) json_add_member(x, lfirst(lc));
}

static void
json_array(struct json_call *x, const JsonArrayConstructor *n)
{
	const ListCell *lc;

	json_begin(x, SQL_JSON_ARRAY, n->location, n->output);
	json_options(x, n->absent_on_null || !n->exprs, false);
	foreach(lc, n->exprs) json_add_value(x, lfirst(lc));
}

static void
json_aggregate(
    struct json_call *x, enum sql_json_kind kind, const JsonAggConstructor *n)
{
	json_begin(x, kind, n->location, n->output);
	x->call->over = over_clause(x->c, n->over);
	x->call->order = orders(x->c, n->agg_order);
	defer_expr(x->c, n->agg_filter, &x->call->filter);
}

/* JSON_ARRAY(query) is (SELECT JSON_ARRAYAGG(q.a) FROM (query) q(a)). */
static struct sql_expr *
json_array_query(struct conv *c, const JsonArrayQueryConstructor *n)
{
	static const char *column[] = {"q", "a"};
	struct sql_expr *e = new_expr(c, SQL_E_SUBQUERY, n->location), *agg;
	struct sql_select *s = NEW(c->arena, struct sql_select);
	struct sql_from *f = NEW(c->arena, struct sql_from);
	struct json_call x = json_call(c);

	json_begin(&x, SQL_JSON_ARRAYAGG, n->location, n->output);
	json_options(&x, n->absent_on_null, false);
	json_add(&x, NULL, n->format);
	x.has_clauses = true;
	agg = json_end(&x);
	agg->args[0] = new_expr(c, SQL_E_COLUMN, n->location);
	agg->args[0]->u.column.parts = column;
	agg->args[0]->u.column.n = 2;
	*f = (struct sql_from){.kind = SQL_FROM_SUBQUERY,
	    .position = e->position,
	    .alias = {column[0], &column[1], 1},
	    .one_column = true};
	defer_select(c, n->query, &f->u.subquery);
	s->from = NEW(c->arena, struct sql_from *);
	s->from[s->n_from++] = f;
	s->targets.items = NEW(c->arena, struct sql_target);
	s->targets.items[s->targets.n++] =
	    (struct sql_target){agg, NULL, e->position};
	e->u.query.select = s;
	return e;
}

static void
json_is(struct json_call *x, const JsonIsPredicate *n)
{
	static const int32_t kinds[] = {[JS_TYPE_ANY] = EX_JSON_IS_ANY,
	    [JS_TYPE_OBJECT] = EX_JSON_IS_OBJECT,
	    [JS_TYPE_ARRAY] = EX_JSON_IS_ARRAY,
	    [JS_TYPE_SCALAR] = EX_JSON_IS_SCALAR};

	json_begin(x, SQL_JSON_IS, n->location, NULL);
	x->j->options = kinds[n->item_type];
	x->has_clauses = true;
	json_options(x, false, n->unique_keys);
	json_add(x, n->expr, NULL);
}

/* ---- paths ---- */

static void
json_behavior(
    struct json_call *x, const JsonBehavior *n, struct sql_json_behavior *out)
{
	static const enum ex_json_behavior kinds[] = {
	    [JSON_BEHAVIOR_NULL] = EX_JSON_GIVE_NULL,
	    [JSON_BEHAVIOR_ERROR] = EX_JSON_GIVE_ERROR,
	    [JSON_BEHAVIOR_EMPTY] = EX_JSON_GIVE_ARRAY,
	    [JSON_BEHAVIOR_TRUE] = EX_JSON_GIVE_TRUE,
	    [JSON_BEHAVIOR_FALSE] = EX_JSON_GIVE_FALSE,
	    [JSON_BEHAVIOR_UNKNOWN] = EX_JSON_GIVE_UNKNOWN,
	    [JSON_BEHAVIOR_EMPTY_ARRAY] = EX_JSON_GIVE_ARRAY,
	    [JSON_BEHAVIOR_EMPTY_OBJECT] = EX_JSON_GIVE_OBJECT,
	    [JSON_BEHAVIOR_DEFAULT] = EX_JSON_GIVE_DEFAULT};

	if (!n)
		return;
	x->has_clauses = true;
	*out = (struct sql_json_behavior){true, kinds[n->btype],
	    n->expr ? json_add(x, n->expr, NULL) : 0, at(x->c, n->location)};
}

static void
json_shape(struct json_call *x, JsonWrapper wrapper, JsonQuotes quotes,
    struct sql_json *out)
{
	out->has_wrapper = wrapper != JSW_UNSPEC;
	out->wrapper = wrapper == JSW_CONDITIONAL     ? EX_JSON_WRAP_SEVERAL
		       : wrapper == JSW_UNCONDITIONAL ? EX_JSON_WRAP_ALWAYS
						      : EX_JSON_UNWRAPPED;
	out->has_quotes = quotes != JS_QUOTES_UNSPEC;
	out->omit_quotes = quotes == JS_QUOTES_OMIT;
	x->has_clauses |= out->has_wrapper || out->has_quotes;
}

static void
json_input(struct json_call *x, const JsonValueExpr *document, const Node *path,
    const List *passing)
{
	const ListCell *lc;

	json_add_value(x, document);
	x->j->path = json_add(x, path, NULL);
	x->j->variables =
	    NEW_N(x->c->arena, const char *, (size_t)list_length(passing));
	foreach(lc, passing)
	{
		const JsonArgument *v = lfirst_node(JsonArgument, lc);

		x->has_clauses = true;
		x->j->variables[x->j->n_variables++] = dup(x->c, v->name);
		json_add_value(x, v->val);
	}
}

static void
json_function(struct json_call *x, const JsonFuncExpr *n)
{
	json_begin(x,
	    n->op == JSON_EXISTS_OP  ? SQL_JSON_EXISTS
	    : n->op == JSON_QUERY_OP ? SQL_JSON_QUERY
				     : SQL_JSON_VALUE,
	    n->location, n->output);
	json_input(x, n->context_item, n->pathspec, n->passing);
	json_shape(x, n->wrapper, n->quotes, x->j);
	json_behavior(x, n->on_empty, &x->j->on[EX_JSON_ON_EMPTY]);
	json_behavior(x, n->on_error, &x->j->on[EX_JSON_ON_ERROR]);
}

/* ---- JSON_TABLE ---- */

/* The path of a column without PATH: the member of its name. */
static const A_Const *
json_member_path(struct conv *c, const char *name)
{
	A_Const *path = NEW(c->scratch, A_Const);
	struct buf b;

	buf_init(&b, c->scratch);
	buf_str(&b, STR("$."));
	js_quote(&b, str_c(name));
	path->type = T_A_Const;
	path->val.sval.type = T_String;
	path->val.sval.sval = arena_cstr(c->scratch, buf_view(&b));
	path->location = -1;
	return path;
}

static void
json_columns(
    struct json_call *x, const List *list, uint32_t depth, struct sql_json *to)
{
	static const enum sql_json_kind kinds[] = {
	    [JTC_FOR_ORDINALITY] = SQL_JSON_ORDINALITY,
	    [JTC_REGULAR] = SQL_JSON_VALUE,
	    [JTC_EXISTS] = SQL_JSON_EXISTS,
	    [JTC_FORMATTED] = SQL_JSON_QUERY,
	    [JTC_NESTED] = SQL_JSON_NESTED};
	struct conv *c = x->c;
	const ListCell *lc;

	if (depth > SQL_JSON_NESTING_MAX) {
		fail(c, -1, TOO_COMPLEX, "NESTED PATH is nested too deeply");
		return;
	}
	to->columns =
	    NEW_N(c->arena, struct sql_json, (size_t)list_length(list));
	foreach(lc, list)
	{
		const JsonTableColumn *n = lfirst_node(JsonTableColumn, lc);
		struct sql_json *out = &to->columns[to->n_columns++];
		bool nested = n->coltype == JTC_NESTED;

		out->kind = kinds[n->coltype];
		out->name = dup(c, nested ? n->pathspec->name : n->name);
		out->position =
		    at(c, nested ? n->pathspec->name_location : n->location);
		if (n->pathspec)
			out->path = json_add(x, n->pathspec->string, NULL);
		else if (out->kind != SQL_JSON_ORDINALITY)
			out->path =
			    json_add(x, json_member_path(c, n->name), NULL);
		if (nested)
			json_columns(x, n->columns, depth + 1, out);
		out->type = type_of(c, n->typeName);
		out->returning = json_format(x, n->format);
		if (out->kind == SQL_JSON_VALUE || out->kind == SQL_JSON_QUERY)
			json_shape(x, n->wrapper, n->quotes, out);
		json_behavior(x, n->on_empty, &out->on[EX_JSON_ON_EMPTY]);
		json_behavior(x, n->on_error, &out->on[EX_JSON_ON_ERROR]);
	}
}

static void
json_table(struct conv *c, const JsonTable *n, struct sql_from *f)
{
	struct json_call x = json_call(c);

	json_begin(&x, SQL_JSON_TABLE, n->location, NULL);
	x.has_clauses = true;
	x.j->name = dup(c, n->pathspec->name);
	json_input(&x, n->context_item, n->pathspec->string, n->passing);
	json_columns(&x, n->columns, 0, x.j);
	json_behavior(&x, n->on_error, &x.j->on[EX_JSON_ON_ERROR]);
	f->kind = SQL_FROM_FUNCTION;
	f->lateral = n->lateral;
	f->u.function.n_calls = 1;
	f->u.function.calls = NEW(c->arena, struct sql_from_call);
	f->u.function.calls->call = json_end(&x);
}

/* ---- which goes where ---- */

/* Returns NULL for any other node. */
static struct sql_expr *
json_expr(struct conv *c, const void *n)
{
	const JsonObjectAgg *members = n;
	const JsonArrayAgg *elements = n;
	const JsonParseExpr *parse = n;
	const JsonScalarExpr *scalar = n;
	const JsonSerializeExpr *serialize = n;
	struct json_call x = json_call(c);

	switch (nodeTag(n)) {
	case T_JsonObjectConstructor:
		json_object(&x, n);
		break;
	case T_JsonArrayConstructor:
		json_array(&x, n);
		break;
	case T_JsonArrayQueryConstructor:
		return json_array_query(c, n);
	case T_JsonObjectAgg:
		json_aggregate(&x, SQL_JSON_OBJECTAGG, members->constructor);
		json_options(&x, members->absent_on_null, members->unique);
		json_add_member(&x, members->arg);
		break;
	case T_JsonArrayAgg:
		json_aggregate(&x, SQL_JSON_ARRAYAGG, elements->constructor);
		json_options(&x, elements->absent_on_null, false);
		json_add_value(&x, elements->arg);
		break;
	case T_JsonParseExpr:
		json_begin(&x, SQL_JSON_PARSE, parse->location, NULL);
		json_options(&x, false, parse->unique_keys);
		json_add_value(&x, parse->expr);
		break;
	case T_JsonScalarExpr:
		json_begin(&x, SQL_JSON_SCALAR, scalar->location, NULL);
		json_add(&x, scalar->expr, NULL);
		break;
	case T_JsonSerializeExpr:
		json_begin(&x, SQL_JSON_SERIALIZE, serialize->location,
		    serialize->output);
		json_add_value(&x, serialize->expr);
		break;
	case T_JsonIsPredicate:
		json_is(&x, n);
		break;
	case T_JsonFuncExpr:
		json_function(&x, n);
		break;
	default:
		return NULL;
	}
	return json_end(&x);
}
