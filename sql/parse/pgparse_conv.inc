/* Part of pgparse.c: context, names, lists, types, options. */

/* What is to be converted next: `node` into the field at `out`, whose type the
 * kind says. */
enum task_kind {
	TASK_EXPR,   /* struct sql_expr ** */
	TASK_SELECT, /* struct sql_select ** */
	TASK_FROM,   /* struct sql_from ** */
	TASK_STMT    /* struct sql_stmt * */
};

struct task {
	enum task_kind kind;
	uint32_t depth;
	const void *node;
	void *out;
};

struct conv {
	struct arena *arena;
	struct arena *scratch; /* of the task list */
	struct sql_pg_input *in;
	struct task *tasks;
	size_t n_tasks;
	size_t cap_tasks;
	size_t n_done;
	uint32_t depth; /* of the task being done */
	uint32_t n_params;
	bool newer_syntax;
	uint32_t columns_cap; /* of in->columns */
	struct sql_durations durations;
	struct sql_notes notes;
	/* The first thing that went wrong.  Conversion of what surrounds it
	 * goes on to its end, with holes in the trees, so that no caller needs
	 * to look; the tree is thrown away. */
	struct err *err;
	const char *feature; /* when err is a refusal of a feature */
};

static int
at(const struct conv *c, int location)
{
	return location < 0 ? 0
			    : sql_text_position(
				  c->in->text, c->in->base + (size_t)location);
}

/* What we do not model.  A feature is a statement in capitals, or a plural in
 * small letters: its grammar follows from that. */
static void
refuse(struct conv *c, int location, const char *feature)
{
	if (c->err)
		return;
	c->feature = feature;
	c->err = ERR(c->arena, NOT_SUPPORTED, "%s %s not supported", feature,
	    islower((unsigned char)feature[0]) ? "are" : "is");
	err_at(c->err, at(c, location));
}

static void
fail(struct conv *c, int location, const char *sqlstate, const char *message)
{
	if (c->err)
		return;
	c->err =
	    err_at(ERR(c->arena, sqlstate, "%s", message), at(c, location));
}

static void
defer(struct conv *c, enum task_kind kind, const void *node, void *out)
{
	if (c->n_tasks == c->cap_tasks) {
		size_t cap = c->cap_tasks ? c->cap_tasks * 2 : 64;

		c->tasks = arena_grow(c->scratch, c->tasks,
		    c->cap_tasks * sizeof *c->tasks, cap * sizeof *c->tasks);
		c->cap_tasks = cap;
	}
	c->tasks[c->n_tasks++] = (struct task){kind, c->depth + 1, node, out};
}

static void
defer_expr(struct conv *c, const void *node, struct sql_expr **out)
{
	*out = NULL;
	if (node)
		defer(c, TASK_EXPR, node, out);
}

static void
defer_select(struct conv *c, const void *node, struct sql_select **out)
{
	*out = NULL;
	if (node)
		defer(c, TASK_SELECT, node, out);
}

static char *
dup(struct conv *c, const char *s)
{
	return s ? arena_strdup(c->arena, s) : NULL;
}

static struct sql_exprs
exprs(struct conv *c, const List *list)
{
	struct sql_exprs es = {NULL, (uint32_t)list_length(list)};
	const ListCell *lc;
	size_t i = 0;

	es.items = NEW_N(c->arena, struct sql_expr *, es.n);
	foreach(lc, list) defer_expr(c, lfirst(lc), &es.items[i++]);
	return es;
}

/* A list of String. */
static const char **
strings(struct conv *c, const List *list, uint32_t *n)
{
	const char **s =
	    NEW_N(c->arena, const char *, (size_t)list_length(list));
	const ListCell *lc;

	*n = 0;
	foreach(lc, list) s[(*n)++] = dup(c, strVal(lfirst(lc)));
	return s;
}

/* Parts of a dotted name, as a list of String. */
static struct sql_name
name_of(struct conv *c, const List *parts, int location)
{
	struct sql_name n = {.position = at(c, location)};
	int len = list_length(parts);

	if (len < 1 || len > 3) {
		fail(c, location, SYNTAX_ERROR,
		    "improper qualified name (too many dotted names)");
		return n;
	}
	n.name = dup(c, strVal(llast(parts)));
	if (len > 1)
		n.schema = dup(c, strVal(list_nth(parts, len - 2)));
	if (len > 2)
		n.catalog = dup(c, strVal(linitial(parts)));
	return n;
}

/* The grammar puts the type json and the function json_object in pg_catalog.
 * Stored SQL has them without a schema, and a user may overload the function.
 */
static void
keep_unqualified(const struct conv *c, int location, struct sql_name *n)
{
	const char *text = c->in->sql + (location < 0 ? 0 : location);

	if (n->schema && !n->catalog && location >= 0 &&
	    strncasecmp(text, "json", 4) == 0 &&
	    strcmp(n->schema, "pg_catalog") == 0)
		n->schema = NULL;
}

static const struct sql_name *
name_ptr(struct conv *c, const List *parts, int location)
{
	struct sql_name *n;

	if (!parts)
		return NULL;
	n = NEW(c->arena, struct sql_name);
	*n = name_of(c, parts, location);
	return n;
}

static struct sql_name
relation(struct conv *c, const RangeVar *r)
{
	return (struct sql_name){dup(c, r->catalogname), dup(c, r->schemaname),
	    dup(c, r->relname), at(c, r->location)};
}

static struct sql_names
relations(struct conv *c, const List *list)
{
	struct sql_names ns = {NULL, (uint32_t)list_length(list)};
	const ListCell *lc;
	size_t i = 0;

	ns.items = NEW_N(c->arena, struct sql_name, ns.n);
	foreach(lc, list) ns.items[i++] =
	    relation(c, lfirst_node(RangeVar, lc));
	return ns;
}

/* CURRENT_USER and its like as words; PUBLIC is "public". */
static const char *
role_name(struct conv *c, const RoleSpec *r)
{
	if (!r)
		return NULL;
	switch (r->roletype) {
	case ROLESPEC_CSTRING:
		return dup(c, r->rolename);
	case ROLESPEC_CURRENT_ROLE:
		return "current_role";
	case ROLESPEC_CURRENT_USER:
		return "current_user";
	case ROLESPEC_SESSION_USER:
		return "session_user";
	case ROLESPEC_PUBLIC:
		return "public";
	}
	return NULL;
}

/* ---- types ---- */

static bool
type_mod(const Node *m, int32_t *out)
{
	const A_Const *k = (const A_Const *)m;
	const ColumnRef *word = (const ColumnRef *)m;

	if (IsA(m, ColumnRef))
		return list_length(word->fields) == 1 &&
		       IsA(linitial(word->fields), String) &&
		       ex_typmod_word_in(strVal(linitial(word->fields)), out);
	if (!IsA(m, A_Const) || k->isnull)
		return false;
	if (nodeTag(&k->val) == T_String)
		return ex_typmod_word_in(k->val.sval.sval, out);
	*out = k->val.ival.ival;
	return nodeTag(&k->val) == T_Integer && !ex_typmod_is_word(*out);
}

static void
type_mods(struct conv *c, const TypeName *t, struct sql_typename *out)
{
	int32_t *mods =
	    NEW_N(c->arena, int32_t, (size_t)list_length(t->typmods));
	const ListCell *lc;

	foreach(lc, t->typmods)
	{
		if (!type_mod(lfirst(lc), &mods[out->n_mods])) {
			fail(c, t->location, BAD_VALUE,
			    "type modifiers must be integer constants or "
			    "geometry types");
			return;
		}
		out->n_mods++;
	}
	out->mods = mods;
}

static void
type_into(struct conv *c, const TypeName *t, struct sql_typename *out)
{
	*out = (struct sql_typename){
	    .name = name_of(c, t->names, t->location),
	    .dims = (uint32_t)list_length(t->arrayBounds),
	    .setof = t->setof,
	    .of_column = t->pct_type,
	};
	keep_unqualified(c, t->location, &out->name);
	type_mods(c, t, out);
}

static struct sql_typename *
type_of(struct conv *c, const TypeName *t)
{
	struct sql_typename *out;

	if (!t)
		return NULL;
	out = NEW(c->arena, struct sql_typename);
	type_into(c, t, out);
	return out;
}

/* ---- options ---- */

static struct sql_expr *
new_expr(struct conv *c, enum sql_expr_kind kind, int location)
{
	struct sql_expr *e = NEW(c->arena, struct sql_expr);

	e->kind = kind;
	e->position = at(c, location);
	return e;
}

static void
need_args(struct conv *c, struct sql_expr *e, size_t n)
{
	e->args = NEW_N(c->arena, struct sql_expr *, n);
	e->n_args = (uint32_t)n;
}

/* Names in an option, as expressions: strings, roles. */
static struct sql_exprs
option_list(struct conv *c, const List *list, int location)
{
	struct sql_exprs es = {NULL, (uint32_t)list_length(list)};
	const ListCell *lc;
	size_t i = 0;

	es.items = NEW_N(c->arena, struct sql_expr *, es.n);
	foreach(lc, list)
	{
		struct sql_expr *e = new_expr(c, SQL_E_STRING, location);
		const Node *n = lfirst(lc);

		if (IsA(n, String))
			e->u.text = dup(c, strVal(n));
		else if (IsA(n, RoleSpec))
			e->u.text = role_name(c, (const RoleSpec *)n);
		else
			fail(c, location, SYNTAX_ERROR,
			    "unexpected value in a list of options");
		es.items[i++] = e;
	}
	return es;
}

static void
option_word(struct conv *c, const TypeName *t, struct sql_option *o)
{
	struct sql_typename type;

	type_into(c, t, &type);
	o->kind = SQL_OPT_IDENT;
	o->text =
	    type.name.schema && strcmp(type.name.schema, "pg_catalog") != 0
		? arena_printf(
		      c->arena, "%s.%s", type.name.schema, type.name.name)
		: type.name.name;
}

static void
option_value(struct conv *c, const DefElem *d, struct sql_option *o)
{
	const Node *arg = d->arg;

	switch (nodeTag(arg)) {
	case T_Integer:
		o->kind = SQL_OPT_INT;
		o->integer = intVal(arg);
		break;
	case T_Boolean:
		o->kind = SQL_OPT_BOOL;
		o->integer = boolVal(arg);
		break;
	case T_Float:
		o->kind = SQL_OPT_NUMBER;
		o->text = dup(c, castNode(Float, d->arg)->fval);
		break;
	case T_String:
		o->kind = SQL_OPT_STRING;
		o->text = dup(c, strVal(arg));
		break;
	case T_TypeName:
		option_word(c, castNode(TypeName, d->arg), o);
		break;
	case T_RoleSpec:
		o->kind = SQL_OPT_STRING;
		o->text = role_name(c, castNode(RoleSpec, d->arg));
		break;
	case T_A_Star:
		o->kind = SQL_OPT_STAR;
		break;
	case T_List:
		o->kind = SQL_OPT_LIST;
		o->list = option_list(c, castNode(List, d->arg), d->location);
		break;
	default:
		fail(c, d->location, SYNTAX_ERROR,
		    "unexpected value of an option");
	}
}

/* The text of the duration in "name = 90d", or NULL. */
static const char *
option_duration(struct conv *c, const DefElem *d)
{
	struct sql_lexer x;

	if (!c->durations.n || d->location < 0)
		return NULL;
	x = (struct sql_lexer){
	    {c->in->sql, c->durations.text_len}, (size_t)d->location};
	sql_lex_next(&x);
	if (!sql_token_is_char(x.text, sql_lex_next(&x), '='))
		return NULL;
	return sql_durations_take(&c->durations, sql_lex_next(&x).start);
}

static struct sql_option
option(struct conv *c, const DefElem *d)
{
	struct sql_option o = {.space = dup(c, d->defnamespace),
	    .name = dup(c, d->defname),
	    .position = at(c, d->location)};

	for (size_t i = 0; i < c->in->n_lifted; i++) {
		const struct sql_lifted *l = &c->in->lifted[i];

		if (d->location >= 0 &&
		    l->offset == c->in->base + (size_t)d->location) {
			c->in->used_lifted++;
			o.kind = l->value.kind;
			o.list = l->value.list;
			return o;
		}
	}
	if (d->arg)
		option_value(c, d, &o);
	if (o.kind == SQL_OPT_STRING && o.text && !*o.text) {
		const char *duration = option_duration(c, d);

		o.text = duration ? duration : o.text;
	}
	return o;
}

static struct sql_options
options(struct conv *c, const List *list)
{
	struct sql_options os = {NULL, (uint32_t)list_length(list)};
	const ListCell *lc;
	size_t i = 0;

	os.items = NEW_N(c->arena, struct sql_option, os.n);
	foreach(lc, list) os.items[i++] = option(c, lfirst_node(DefElem, lc));
	return os;
}

/* ---- ORDER BY ---- */

static struct sql_orders
orders(struct conv *c, const List *list)
{
	struct sql_orders os = {NULL, (uint32_t)list_length(list)};
	const ListCell *lc;
	size_t i = 0;

	os.items = NEW_N(c->arena, struct sql_order, os.n);
	foreach(lc, list)
	{
		const SortBy *s = lfirst_node(SortBy, lc);
		struct sql_order *o = &os.items[i++];

		if (s->sortby_dir == SORTBY_USING)
			o->using_op = name_of(c, s->useOp, s->location).name;
		o->desc = s->sortby_dir == SORTBY_DESC;
		o->nulls =
		    s->sortby_nulls == SORTBY_NULLS_FIRST  ? SQL_NULLS_FIRST
		    : s->sortby_nulls == SORTBY_NULLS_LAST ? SQL_NULLS_LAST
							   : SQL_NULLS_DEFAULT;
		o->position = at(c, s->location);
		defer_expr(c, s->node, &o->expr);
	}
	return os;
}

/* ---- columns of indexes and of ON CONFLICT ---- */

static void
index_elem(struct conv *c, const IndexElem *x, struct sql_index_elem *out)
{
	out->column = dup(c, x->name);
	defer_expr(c, x->expr, &out->expr);
	out->collation = name_ptr(c, x->collation, -1);
	out->opclass = name_ptr(c, x->opclass, -1);
	out->desc = x->ordering == SORTBY_DESC;
	out->directed = x->ordering != SORTBY_DEFAULT;
	out->nulls = x->nulls_ordering == SORTBY_NULLS_FIRST ? SQL_NULLS_FIRST
		     : x->nulls_ordering == SORTBY_NULLS_LAST
			 ? SQL_NULLS_LAST
			 : SQL_NULLS_DEFAULT;
	if (x->opclassopts) {
		const struct sql_options given = options(c, x->opclassopts);

		out->opclass_options =
		    arena_dup(c->arena, &given, sizeof given);
	}
}

static struct sql_index_elem *
index_elems(struct conv *c, const List *list, uint32_t *n)
{
	struct sql_index_elem *es =
	    NEW_N(c->arena, struct sql_index_elem, (size_t)list_length(list));
	const ListCell *lc;

	*n = 0;
	foreach(lc, list)
	    index_elem(c, lfirst_node(IndexElem, lc), &es[(*n)++]);
	return es;
}

/* The statement's own part of the text, without blanks and comments around it
 * (comments inside stay). */
static size_t
skip_blanks(const char *s, size_t i, size_t end)
{
	for (;;) {
		while (i < end && isspace((unsigned char)s[i]))
			i++;
		if (i + 1 < end && s[i] == '-' && s[i + 1] == '-') {
			while (i < end && s[i] != '\n' && s[i] != '\r')
				i++;
		} else if (i + 1 < end && s[i] == '/' && s[i + 1] == '*') {
			int depth = 1;

			for (i += 2; i < end && depth; i++) {
				if (s[i] == '*' && s[i + 1] == '/')
					depth--, i++;
				else if (s[i] == '/' && s[i + 1] == '*')
					depth++, i++;
			}
		} else {
			return i;
		}
	}
}

static struct str
statement_text(const struct conv *c, const RawStmt *raw)
{
	const char *sql = c->in->sql;
	size_t start = raw->stmt_location < 0 ? 0 : (size_t)raw->stmt_location;
	size_t end =
	    raw->stmt_len ? start + (size_t)raw->stmt_len : strlen(sql);

	start = skip_blanks(sql, start, end);
	while (end > start && isspace((unsigned char)sql[end - 1]))
		end--;
	return str_of(c->in->text->text.p + c->in->base + start, end - start);
}
