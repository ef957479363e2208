/* Part of pgparse.c: the SQL/XML constructs, as sql/ast/xml.h describes them.
 */

/* A call whose arguments are added one by one. */
struct xml_call {
	struct conv *c;
	struct sql_expr *e;
	const char **labels;
	int *positions;
};

static struct xml_call
xml_call(struct conv *c, enum sql_xml_kind kind, int location, int max_args)
{
	struct sql_call *k = NEW(c->arena, struct sql_call);
	struct xml_call x = {c, new_expr(c, SQL_E_CALL, location),
	    NEW_N(c->arena, const char *, max_args),
	    NEW_N(c->arena, int, max_args)};

	k->name = sql_xml_call_name(kind);
	k->arg_names = x.labels;
	k->arg_positions = x.positions;
	x.e->u.call = k;
	x.e->args = NEW_N(c->arena, struct sql_expr *, max_args);
	return x;
}

static struct sql_expr *
xml_add_new(struct xml_call *x, enum sql_expr_kind kind)
{
	return x->e->args[x->e->n_args++] = new_expr(x->c, kind, -1);
}

static void
xml_add(struct xml_call *x, const void *node)
{
	if (node)
		defer_expr(x->c, node, &x->e->args[x->e->n_args++]);
	else
		xml_add_new(x, SQL_E_NULL);
}

static void
xml_add_type(struct xml_call *x, const TypeName *type)
{
	struct sql_expr *e = xml_add_new(x, SQL_E_CAST);

	e->u.type = type_of(x->c, type);
	need_args(x->c, e, 1);
	e->args[0] = new_expr(x->c, SQL_E_NULL, -1);
}

/* Labels the argument that is added next. */
static void
xml_label(struct xml_call *x, const char *label, int location)
{
	x->labels[x->e->n_args] = dup(x->c, label);
	x->positions[x->e->n_args] = at(x->c, location);
}

/* A column's name becomes an explicit label where that means the same, so that
 * renaming the column does not change the XML. */
static const char *
xml_implied_label(struct conv *c, const ResTarget *t, bool attribute)
{
	const Node *last = IsA(t->val, ColumnRef)
			       ? llast(((const ColumnRef *)t->val)->fields)
			       : NULL;

	if (!last || !IsA(last, String)) {
		fail(c, t->location, "42601",
		    attribute ? "unnamed XML attribute value must be a column "
				"reference"
			      : "unnamed XML element value must be a column "
				"reference");
		return NULL;
	}
	return strchr(strVal(last), ':') || !strncasecmp(strVal(last), "xml", 3)
		   ? SQL_XML_OWN_NAME
		   : strVal(last);
}

static struct sql_expr *
xml_expr(struct conv *c, const XmlExpr *n)
{
	static const enum sql_xml_kind kinds[] = {
	    [IS_XMLCONCAT] = SQL_XML_CONCAT,
	    [IS_XMLELEMENT] = SQL_XML_ELEMENT,
	    [IS_XMLFOREST] = SQL_XML_FOREST,
	    [IS_XMLPARSE] = SQL_XML_PARSE,
	    [IS_XMLPI] = SQL_XML_PI,
	    [IS_XMLROOT] = SQL_XML_ROOT,
	    [IS_DOCUMENT] = SQL_XML_IS_DOCUMENT,
	};
	struct xml_call x = xml_call(c, kinds[n->op], n->location,
	    1 + list_length(n->named_args) + list_length(n->args));
	const ListCell *lc;

	if (n->name)
		xml_add_new(&x, SQL_E_STRING)->u.text = dup(c, n->name);
	if (n->op == IS_XMLPARSE)
		xml_add_new(&x, SQL_E_BOOL)->u.boolean =
		    n->xmloption == XMLOPTION_DOCUMENT;
	foreach(lc, n->named_args)
	{
		const ResTarget *t = lfirst_node(ResTarget, lc);

		xml_label(&x,
		    t->name ? t->name
			    : xml_implied_label(c, t, n->op == IS_XMLELEMENT),
		    t->location);
		xml_add(&x, t->val);
	}
	foreach(lc, n->args) xml_add(&x, lfirst(lc));
	return x.e;
}

static struct sql_expr *
xml_serialize(struct conv *c, const XmlSerialize *n)
{
	struct xml_call x = xml_call(c, SQL_XML_SERIALIZE, n->location, 4);

	xml_add_new(&x, SQL_E_BOOL)->u.boolean =
	    n->xmloption == XMLOPTION_DOCUMENT;
	xml_add(&x, n->expr);
	xml_add_type(&x, n->typeName);
	xml_add_new(&x, SQL_E_BOOL)->u.boolean = n->indent;
	c->newer_syntax |= n->indent;
	return x.e;
}

static void
xml_add_column(struct xml_call *x, const RangeTableFuncCol *col)
{
	xml_label(x, col->colname, col->location);
	xml_add_new(x, SQL_E_INT)->u.integer =
	    (col->for_ordinality ? SQL_XML_ORDINALITY : 0) |
	    (col->is_not_null ? SQL_XML_NOT_NULL : 0) |
	    (col->coldefexpr ? SQL_XML_HAS_DEFAULT : 0) |
	    (col->colexpr ? SQL_XML_HAS_PATH : 0);
	if (col->for_ordinality)
		xml_add_new(x, SQL_E_INT);
	else
		xml_add_type(x, col->typeName);
	xml_add(x, col->coldefexpr);
	xml_add(x, col->colexpr);
}

static void
xml_table(struct conv *c, const RangeTableFunc *n, struct sql_from *f)
{
	struct xml_call x = xml_call(c, SQL_XML_TABLE, n->location,
	    SQL_XML_NAMESPACES + list_length(n->namespaces) +
		SQL_XML_PER_COLUMN * list_length(n->columns));
	const ListCell *lc;

	xml_add_new(&x, SQL_E_INT)->u.integer = list_length(n->namespaces);
	xml_add(&x, n->rowexpr);
	xml_add(&x, n->docexpr);
	foreach(lc, n->namespaces)
	{
		const ResTarget *t = lfirst_node(ResTarget, lc);

		if (!t->name)
			refuse(c, -1, "DEFAULT namespace");
		xml_label(&x, t->name, t->location);
		xml_add(&x, t->val);
	}
	foreach(lc, n->columns)
	    xml_add_column(&x, lfirst_node(RangeTableFuncCol, lc));
	f->kind = SQL_FROM_FUNCTION;
	f->lateral = n->lateral;
	f->u.function.n_calls = 1;
	f->u.function.calls = NEW(c->arena, struct sql_from_call);
	f->u.function.calls->call = x.e;
}
