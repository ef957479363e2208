/* Part of pgparse.c: expressions. */

static struct sql_op
op_of(struct conv *c, const List *name)
{
	struct sql_name n = name_of(c, name, -1);

	return (struct sql_op){n.schema, n.name};
}

/* Kinds that have nothing but children, or nothing but a fixed field. */
static struct sql_expr *
expr_of(struct conv *c, enum sql_expr_kind kind, int location, const List *args)
{
	struct sql_expr *e = new_expr(c, kind, location);
	struct sql_exprs es = exprs(c, args);

	e->args = es.items;
	e->n_args = es.n;
	return e;
}

/* x and a list: BETWEEN, IN. */
static struct sql_expr *
expr_with_list(struct conv *c, enum sql_expr_kind kind, const A_Expr *x)
{
	struct sql_expr *e = new_expr(c, kind, x->location);
	const List *list = castNode(List, x->rexpr);
	const ListCell *lc;
	size_t i = 1;

	need_args(c, e, 1 + (size_t)list_length(list));
	defer_expr(c, x->lexpr, &e->args[0]);
	foreach(lc, list) defer_expr(c, lfirst(lc), &e->args[i++]);
	return e;
}

static struct sql_expr *
expr_pair(struct conv *c, enum sql_expr_kind kind, const A_Expr *x)
{
	struct sql_expr *e = new_expr(c, kind, x->location);
	size_t i = 0;

	need_args(c, e, x->lexpr ? 2 : 1);
	if (x->lexpr)
		defer_expr(c, x->lexpr, &e->args[i++]);
	defer_expr(c, x->rexpr, &e->args[i]);
	return e;
}

static struct sql_expr *
a_expr(struct conv *c, const A_Expr *x)
{
	struct sql_expr *e;

	switch (x->kind) {
	case AEXPR_OP:
	case AEXPR_LIKE:
	case AEXPR_ILIKE:
	case AEXPR_SIMILAR:
		e = expr_pair(c, SQL_E_OP, x);
		e->u.op = op_of(c, x->name);
		return e;
	case AEXPR_OP_ANY:
	case AEXPR_OP_ALL:
		e = expr_pair(
		    c, x->kind == AEXPR_OP_ANY ? SQL_E_ANY : SQL_E_ALL, x);
		e->u.op = op_of(c, x->name);
		return e;
	case AEXPR_DISTINCT:
	case AEXPR_NOT_DISTINCT:
		e = expr_pair(c, SQL_E_DISTINCT, x);
		e->u.negated = x->kind == AEXPR_NOT_DISTINCT;
		return e;
	case AEXPR_NULLIF:
		return expr_pair(c, SQL_E_NULLIF, x);
	case AEXPR_IN:
		e = expr_with_list(c, SQL_E_IN, x);
		e->u.negated = strcmp(strVal(linitial(x->name)), "<>") == 0;
		return e;
	case AEXPR_BETWEEN:
	case AEXPR_NOT_BETWEEN:
		e = expr_with_list(c, SQL_E_BETWEEN, x);
		e->u.negated = x->kind == AEXPR_NOT_BETWEEN;
		return e;
	case AEXPR_BETWEEN_SYM:
	case AEXPR_NOT_BETWEEN_SYM:
		e = expr_with_list(c, SQL_E_BETWEEN_SYMMETRIC, x);
		e->u.negated = x->kind == AEXPR_NOT_BETWEEN_SYM;
		return e;
	}
	refuse(c, x->location, "expressions of this kind");
	return NULL;
}

/* Reads digits after a prefix such as 0x. Returns false beyond bigint. */
static bool
prefixed_integer(const char *text, int64_t *out)
{
	bool negative = *text == '-';
	const char *p = text + negative;
	int base = p[0] != '0'            ? 0
		   : (p[1] | 0x20) == 'x' ? 16
		   : (p[1] | 0x20) == 'o' ? 8
		   : (p[1] | 0x20) == 'b' ? 2
					  : 0;
	int64_t n = 0;

	if (!base)
		return false;
	for (p += 2; *p; p++)
		if (__builtin_mul_overflow(n, base, &n) ||
		    __builtin_add_overflow(n,
			negative ? -str_hex_digit(*p) : str_hex_digit(*p), &n))
			return false;
	*out = n;
	return true;
}

/* Integers that the lexer found too large come as text. */
static void
number(struct conv *c, const char *written, struct sql_expr *e)
{
	char *text = dup(c, written), *to = text;

	ASSERT(written);
	for (const char *p = written; *p; p++)
		if (*p != '_')
			*to++ = *p;
	*to = '\0';
	if (str_i64(str_c(text), &e->u.integer) ||
	    prefixed_integer(text, &e->u.integer)) {
		e->kind = SQL_E_INT;
		return;
	}
	e->kind = SQL_E_NUMERIC;
	e->u.text = text;
}

/* The grammar moves a constant's location to a minus sign before it. */
static size_t
skip_sign(const struct conv *c, int location)
{
	struct sql_lexer x = {
	    {c->in->sql, c->durations.text_len}, (size_t)location};
	struct sql_token t;

	do
		t = sql_lex_next(&x);
	while (t.kind == SQL_TOK_CHAR);
	return t.start;
}

/* The string constant `e` as an interval, if it stands for a duration. */
static struct sql_expr *
as_duration(struct conv *c, struct sql_expr *e, int location)
{
	const char *text =
	    c->durations.n && location >= 0
		? sql_durations_take(&c->durations, skip_sign(c, location))
		: NULL;
	struct sql_typename *type;
	struct sql_expr *cast;

	if (!text)
		return e;
	e->u.text = text;
	type = NEW(c->arena, struct sql_typename);
	type->name = (struct sql_name){.schema = "pg_catalog",
	    .name = "interval",
	    .position = e->position};
	cast = new_expr(c, SQL_E_CAST, location);
	cast->u.type = type;
	need_args(c, cast, 1);
	cast->args[0] = e;
	return cast;
}

static struct sql_expr *
constant(struct conv *c, const A_Const *k)
{
	struct sql_expr *e = new_expr(c, SQL_E_NULL, k->location);

	if (k->isnull)
		return e;
	switch (nodeTag(&k->val)) {
	case T_Integer:
		e->kind = SQL_E_INT;
		e->u.integer = k->val.ival.ival;
		break;
	case T_Float:
		number(c, k->val.fval.fval, e);
		break;
	case T_Boolean:
		e->kind = SQL_E_BOOL;
		e->u.boolean = k->val.boolval.boolval;
		break;
	case T_String:
		e->kind = SQL_E_STRING;
		e->u.text = dup(c, k->val.sval.sval);
		return as_duration(c, e, k->location);
	case T_BitString:
		e->kind = SQL_E_BITS;
		e->u.text = dup(c, k->val.bsval.bsval);
		break;
	default:
		refuse(c, k->location, "constants of this kind");
	}
	return e;
}

static struct sql_expr *
note_reference(struct conv *c, struct sql_expr *e)
{
	struct sql_exprs *all = c->in->columns;

	if (all) {
		all->items = arena_more(c->arena, all->items, all->n,
		    &c->columns_cap, sizeof(struct sql_expr *));
		all->items[all->n++] = e;
	}
	return e;
}

/* The library reads $1a as a parameter and a name, which PostgreSQL refuses. */
static void
check_parameter_end(struct conv *c, int location)
{
	const char *start = c->in->sql + location, *end = start + 1;
	struct sql_lexer x;

	end += strspn(end, "0123456789");
	if (c->err || !((unsigned char)*end >= 0x80 || *end == '_' ||
			  isalpha((unsigned char)*end)))
		return;
	x = (struct sql_lexer){str_c(end), 0};
	end += sql_lex_next(&x).end;
	fail(c, location, SYNTAX_ERROR,
	    arena_printf(c->arena,
		"trailing junk after parameter at or near \"%.*s\"",
		(int)(end - start), start));
}

static struct sql_expr *
parameter(struct conv *c, const ParamRef *p)
{
	struct sql_expr *e = new_expr(c, SQL_E_PARAM, p->location);

	check_parameter_end(c, p->location);
	if (p->number < 1 || (uint32_t)p->number > SQL_PARAMS_MAX) {
		if (!c->err)
			c->err =
			    err_at(ERR(c->arena, NO_PARAMETER,
				       "there is no parameter $%d", p->number),
				e->position);
		return e;
	}
	e->u.param = (uint32_t)p->number;
	if (e->u.param > c->n_params)
		c->n_params = e->u.param;
	return note_reference(c, e);
}

static struct sql_expr *
column(struct conv *c, const ColumnRef *r)
{
	struct sql_expr *e = new_expr(c, SQL_E_COLUMN, r->location);
	const char **parts =
	    NEW_N(c->arena, const char *, (size_t)list_length(r->fields));
	const ListCell *lc;

	foreach(lc, r->fields)
	{
		const Node *f = lfirst(lc);

		if (IsA(f, A_Star))
			e->u.column.star = true;
		else
			parts[e->u.column.n++] = dup(c, strVal(f));
	}
	e->u.column.parts = parts;
	return note_reference(c, e);
}

static void
call_args(
    struct conv *c, const List *args, struct sql_expr *e, struct sql_call *k)
{
	const char **names = NULL;
	int *positions = NULL;

	need_args(c, e, (size_t)list_length(args));
	for (uint32_t i = 0; i < e->n_args; i++) {
		const void *arg = list_nth(args, (int)i);
		const NamedArgExpr *named = arg;

		if (IsA(arg, NamedArgExpr)) {
			if (!names) {
				names =
				    NEW_N(c->arena, const char *, e->n_args);
				positions = NEW_N(c->arena, int, e->n_args);
			}
			names[i] = dup(c, named->name);
			positions[i] = at(c, named->location);
			arg = named->arg;
		}
		defer_expr(c, arg, &e->args[i]);
	}
	k->arg_names = names;
	k->arg_positions = positions;
}

static struct sql_expr *
call(struct conv *c, const FuncCall *f)
{
	struct sql_expr *e = new_expr(c, SQL_E_CALL, f->location);
	struct sql_call *k = NEW(c->arena, struct sql_call);

	k->over = over_clause(c, f->over);
	k->within_group = f->agg_within_group;
	call_args(c, f->args, e, k);
	k->name = name_of(c, f->funcname, f->location);
	keep_unqualified(c, f->location, &k->name);
	c->newer_syntax |= f->funcformat == COERCE_SQL_SYNTAX &&
			   e->n_args == 1 &&
			   strcmp(k->name.name, "timezone") == 0;
	k->star = f->agg_star;
	k->distinct = f->agg_distinct;
	k->variadic = f->func_variadic;
	k->order = orders(c, f->agg_order);
	defer_expr(c, f->agg_filter, &k->filter);
	e->u.call = k;
	return e;
}

static struct sql_expr *
case_expr(struct conv *c, const CaseExpr *k)
{
	struct sql_expr *e = new_expr(c, SQL_E_CASE, k->location);
	int *whens = NEW_N(c->arena, int, (size_t)list_length(k->args));
	const ListCell *lc;
	size_t i = 0;

	need_args(c, e,
	    2 * (size_t)list_length(k->args) + (k->arg ? 1 : 0) +
		(k->defresult ? 1 : 0));
	e->u.cases.operand = k->arg;
	e->u.cases.other = k->defresult;
	e->u.cases.whens = whens;
	if (k->arg)
		defer_expr(c, k->arg, &e->args[i++]);
	foreach(lc, k->args)
	{
		const CaseWhen *w = lfirst_node(CaseWhen, lc);

		*whens++ = at(c, w->location);
		defer_expr(c, w->expr, &e->args[i++]);
		defer_expr(c, w->result, &e->args[i++]);
	}
	if (k->defresult)
		defer_expr(c, k->defresult, &e->args[i]);
	return e;
}

/* One argument that is any node. */
static struct sql_expr *
expr_over(
    struct conv *c, enum sql_expr_kind kind, int location, const void *arg)
{
	struct sql_expr *e = new_expr(c, kind, location);

	need_args(c, e, 1);
	defer_expr(c, arg, &e->args[0]);
	return e;
}

#define SUBQUERY_COMPARED_MAX 16384u /* bytes */

/* Returns the tokens from `location` to the parenthesis that ends the subquery.
 * A comparison begins at its operator, which may be written OPERATOR(...). */
static const char *
subquery_tokens(struct conv *c, int location)
{
	const char *from = c->in->sql + (location < 0 ? 0 : location);
	struct sql_lexer x = {
	    .text = str_of(from, strnlen(from, SUBQUERY_COMPARED_MAX))};
	bool past_operator = false;
	int depth = 0;
	struct buf b;

	buf_init(&b, c->arena);
	while (location >= 0) {
		struct sql_token t = sql_lex_next(&x);

		if (t.kind == SQL_TOK_END || t.kind == SQL_TOK_BROKEN)
			break;
		for (size_t i = t.start; i < t.end; i++)
			buf_u8(&b, t.kind == SQL_TOK_WORD && from[i] >= 'A' &&
					   from[i] <= 'Z'
				       ? (uint8_t)(from[i] - 'A' + 'a')
				       : (uint8_t)from[i]);
		/* The lexer splits an operator into characters. */
		if (t.kind != SQL_TOK_CHAR ||
		    !ispunct((unsigned char)from[t.end]) ||
		    strchr("(),", from[t.start]) ||
		    strchr("(),'\"$", from[t.end]))
			buf_u8(&b, ' ');
		depth += sql_token_is_char(x.text, t, '(');
		if (!sql_token_is_char(x.text, t, ')') || --depth)
			continue;
		if (past_operator ||
		    !str_has_prefix(buf_view(&b), STR("operator ")))
			return buf_cstr(&b);
		past_operator = true;
	}
	return NULL;
}

static struct sql_expr *
sublink(struct conv *c, const SubLink *s)
{
	struct sql_expr *e = new_expr(c, SQL_E_SUBQUERY, s->location);

	switch (s->subLinkType) {
	case EXISTS_SUBLINK:
		e->kind = SQL_E_EXISTS;
		break;
	case ARRAY_SUBLINK:
		e->kind = SQL_E_ARRAY_SUBQUERY;
		break;
	case EXPR_SUBLINK:
		break;
	case ANY_SUBLINK:
		e->kind = s->operName ? SQL_E_ANY_SUBQUERY : SQL_E_IN_SUBQUERY;
		break;
	case ALL_SUBLINK:
		e->kind = SQL_E_ALL_SUBQUERY;
		break;
	default:
		refuse(c, s->location, "subqueries of this kind");
	}
	if (s->operName)
		e->u.query.op = op_of(c, s->operName);
	if (s->testexpr) {
		need_args(c, e, 1);
		defer_expr(c, s->testexpr, &e->args[0]);
	}
	e->u.query.tokens = subquery_tokens(c, s->location);
	defer_select(c, s->subselect, &e->u.query.select);
	return e;
}

static void
subscript(struct conv *c, const A_Indices *i, struct sql_expr *e)
{
	e->kind = i->is_slice ? SQL_E_SLICE : SQL_E_INDEX;
	need_args(c, e, i->is_slice ? 3 : 2);
	if (!i->is_slice) {
		defer_expr(c, i->uidx, &e->args[1]);
		return;
	}
	e->args[1] = new_expr(c, SQL_E_NULL, -1);
	e->args[2] = new_expr(c, SQL_E_NULL, -1);
	if (i->lidx)
		defer_expr(c, i->lidx, &e->args[1]);
	if (i->uidx)
		defer_expr(c, i->uidx, &e->args[2]);
}

/* a.b[1].c: each step is a node around what is before it. */
static void
indirection(struct conv *c, const A_Indirection *x, struct sql_expr **out)
{
	uint32_t depth = c->depth;
	struct sql_expr *inner = NULL;
	const ListCell *lc;

	/* All of them count as deep as the innermost. */
	c->depth += (uint32_t)list_length(x->indirection);
	foreach(lc, x->indirection)
	{
		struct sql_expr *e = new_expr(c, SQL_E_FIELD, -1);
		const Node *n = lfirst(lc);

		if (IsA(n, A_Indices)) {
			subscript(c, (const A_Indices *)n, e);
			e->u.continued = inner && inner->kind != SQL_E_FIELD;
		} else {
			need_args(c, e, 1);
			if (IsA(n, String))
				e->u.text = dup(c, strVal(n));
		}
		if (inner)
			e->args[0] = inner;
		else
			defer_expr(c, x->arg, &e->args[0]);
		inner = e;
	}
	c->depth = depth;
	*out = inner;
}

static struct sql_expr *
value_func(struct conv *c, const SQLValueFunction *f)
{
	static const enum sql_value_func funcs[] = {
	    [SVFOP_CURRENT_DATE] = SQL_CURRENT_DATE,
	    [SVFOP_CURRENT_TIME] = SQL_CURRENT_TIME,
	    [SVFOP_CURRENT_TIME_N] = SQL_CURRENT_TIME,
	    [SVFOP_CURRENT_TIMESTAMP] = SQL_CURRENT_TIMESTAMP,
	    [SVFOP_CURRENT_TIMESTAMP_N] = SQL_CURRENT_TIMESTAMP,
	    [SVFOP_LOCALTIME] = SQL_LOCALTIME,
	    [SVFOP_LOCALTIME_N] = SQL_LOCALTIME,
	    [SVFOP_LOCALTIMESTAMP] = SQL_LOCALTIMESTAMP,
	    [SVFOP_LOCALTIMESTAMP_N] = SQL_LOCALTIMESTAMP,
	    [SVFOP_CURRENT_ROLE] = SQL_CURRENT_ROLE,
	    [SVFOP_CURRENT_USER] = SQL_CURRENT_USER,
	    [SVFOP_USER] = SQL_USER,
	    [SVFOP_SESSION_USER] = SQL_SESSION_USER,
	    [SVFOP_CURRENT_CATALOG] = SQL_CURRENT_CATALOG,
	    [SVFOP_CURRENT_SCHEMA] = SQL_CURRENT_SCHEMA,
	};
	struct sql_expr *e = new_expr(c, SQL_E_VALUE_FUNC, f->location);

	ASSERT((size_t)f->op < lengthof(funcs));
	e->u.value_func.func = funcs[f->op];
	e->u.value_func.precision = f->typmod;
	return e;
}

static struct sql_expr *
bool_expr(struct conv *c, const BoolExpr *b)
{
	static const enum sql_expr_kind kinds[] = {
	    [AND_EXPR] = SQL_E_AND,
	    [OR_EXPR] = SQL_E_OR,
	    [NOT_EXPR] = SQL_E_NOT,
	};

	return expr_of(c, kinds[b->boolop], b->location, b->args);
}

static struct sql_expr *
null_test(struct conv *c, const NullTest *t)
{
	struct sql_expr *e = expr_over(c, SQL_E_IS, t->location, t->arg);

	e->u.is = t->nulltesttype == IS_NULL ? SQL_IS_NULL : SQL_IS_NOT_NULL;
	return e;
}

static struct sql_expr *
boolean_test(struct conv *c, const BooleanTest *t)
{
	static const enum sql_is tests[] = {
	    [IS_TRUE] = SQL_IS_TRUE,
	    [IS_NOT_TRUE] = SQL_IS_NOT_TRUE,
	    [IS_FALSE] = SQL_IS_FALSE,
	    [IS_NOT_FALSE] = SQL_IS_NOT_FALSE,
	    [IS_UNKNOWN] = SQL_IS_UNKNOWN,
	    [IS_NOT_UNKNOWN] = SQL_IS_NOT_UNKNOWN,
	};
	struct sql_expr *e = expr_over(c, SQL_E_IS, t->location, t->arg);

	e->u.is = tests[t->booltesttype];
	return e;
}

static struct sql_expr *
cast(struct conv *c, const TypeCast *t)
{
	struct sql_expr *e = expr_over(c, SQL_E_CAST, t->location, t->arg);

	e->u.type = type_of(c, t->typeName);
	return e;
}

static struct sql_expr *
collate(struct conv *c, const CollateClause *k)
{
	struct sql_expr *e = expr_over(c, SQL_E_COLLATE, k->location, k->arg);

	e->u.collation = name_ptr(c, k->collname, k->location);
	return e;
}

static struct sql_expr *
min_max(struct conv *c, const MinMaxExpr *m)
{
	return expr_of(c, m->op == IS_GREATEST ? SQL_E_GREATEST : SQL_E_LEAST,
	    m->location, m->args);
}

/* An ordinary call, because a user may have a function of this name. */
static struct sql_expr *
merge_action(struct conv *c, const MergeSupportFunc *f)
{
	struct sql_expr *e = expr_of(c, SQL_E_CALL, f->location, NIL);
	struct sql_call *k = NEW(c->arena, struct sql_call);

	k->name =
	    (struct sql_name){.name = "merge_action", .position = e->position};
	e->u.call = k;
	return e;
}

/* Kinds that take no part in anything here. */
static void
refuse_expr(struct conv *c, const Node *n)
{
	switch (nodeTag(n)) {
	case T_CurrentOfExpr:
		refuse(c, -1, "WHERE CURRENT OF");
		break;
	default:
		refuse(c, -1, "expressions of this kind");
	}
}

static void
convert_expr(struct conv *c, const Node *n, struct sql_expr **out)
{
	switch (nodeTag(n)) {
	case T_A_Const:
		*out = constant(c, (const A_Const *)n);
		break;
	case T_ParamRef:
		*out = parameter(c, (const ParamRef *)n);
		break;
	case T_ColumnRef:
		*out = column(c, (const ColumnRef *)n);
		break;
	case T_A_Expr:
		*out = a_expr(c, (const A_Expr *)n);
		break;
	case T_BoolExpr:
		*out = bool_expr(c, (const BoolExpr *)n);
		break;
	case T_FuncCall:
		*out = call(c, (const FuncCall *)n);
		break;
	case T_TypeCast:
		*out = cast(c, (const TypeCast *)n);
		break;
	case T_CollateClause:
		*out = collate(c, (const CollateClause *)n);
		break;
	case T_CaseExpr:
		*out = case_expr(c, (const CaseExpr *)n);
		break;
	case T_NullTest:
		*out = null_test(c, (const NullTest *)n);
		break;
	case T_BooleanTest:
		*out = boolean_test(c, (const BooleanTest *)n);
		break;
	case T_SubLink:
		*out = sublink(c, (const SubLink *)n);
		break;
	case T_A_ArrayExpr:
		*out =
		    expr_of(c, SQL_E_ARRAY, ((const A_ArrayExpr *)n)->location,
			((const A_ArrayExpr *)n)->elements);
		break;
	case T_RowExpr:
		*out = expr_of(c, SQL_E_ROW, ((const RowExpr *)n)->location,
		    ((const RowExpr *)n)->args);
		(*out)->u.implicit_row =
		    ((const RowExpr *)n)->row_format == COERCE_IMPLICIT_CAST;
		break;
	case T_GroupingFunc:
	case T_GroupingSet:
		*out = grouping(c, n);
		break;
	case T_CoalesceExpr:
		*out = expr_of(c, SQL_E_COALESCE,
		    ((const CoalesceExpr *)n)->location,
		    ((const CoalesceExpr *)n)->args);
		break;
	case T_MinMaxExpr:
		*out = min_max(c, (const MinMaxExpr *)n);
		break;
	case T_A_Indirection:
		indirection(c, (const A_Indirection *)n, out);
		break;
	case T_SQLValueFunction:
		*out = value_func(c, (const SQLValueFunction *)n);
		break;
	case T_XmlExpr:
		*out = xml_expr(c, (const XmlExpr *)n);
		break;
	case T_XmlSerialize:
		*out = xml_serialize(c, (const XmlSerialize *)n);
		break;
	case T_SetToDefault:
		*out = new_expr(
		    c, SQL_E_DEFAULT, ((const SetToDefault *)n)->location);
		break;
	case T_MergeSupportFunc:
		*out = merge_action(c, (const MergeSupportFunc *)n);
		break;
	default:
		*out = json_expr(c, n);
		if (!*out)
			refuse_expr(c, n);
	}
}
