/* The SQL/XML constructs. */
#include "expr/xml/xml.h"
#include "sql/ast/xml.h"
#include "sql/print/print_int.h"

static struct sql_phrase *
operand(struct sql_printer *p, const struct sql_xml_piece *piece,
    struct sql_phrase **args)
{
	struct sql_phrase *x = args[piece->arg];

	switch (piece->role) {
	case SQL_XML_AS_NOTHING:
		return sql_phrase(p, SQL_FORM_ATOM, "");
	case SQL_XML_AS_NAME:
		return sql_phrase(p, SQL_FORM_ATOM, "%i", piece->name);
	case SQL_XML_AS_TYPE:
		return sql_phrase(p, SQL_FORM_ATOM, "%s",
		    x->value.domain
			? sql_print_type(p->arena, x->value.domain, -1)
			: sql_print_type(
			      p->arena, x->value.type, x->value.typmod));
	case SQL_XML_AS_TEXT:
		return sql_print_coerced(p, x, EX_TEXT);
	case SQL_XML_AS_XML:
		return sql_print_coerced(p, x, EX_XML);
	case SQL_XML_AS_DEFAULT:
		return sql_print_settled_as(p, x,
		    args[piece->arg - 1]->value.type,
		    args[piece->arg - 1]->value.typmod);
	default:
		return x;
	}
}

struct sql_phrase *
sql_print_xml(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	const struct sql_xml_piece *piece = sql_xml_syntax(p->arena, e);
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_CALL, "");
	bool serializes = sql_xml_kind(e) == SQL_XML_SERIALIZE;

	if (sql_xml_kind(e) == SQL_XML_IS_DOCUMENT)
		return sql_phrase(p, SQL_FORM_TEST,
		    p->pretty ? "%p IS DOCUMENT" : "(%p IS DOCUMENT)",
		    sql_phrase_operand(
			p, operand(p, piece, args), SQL_FORM_TEST, 0));
	for (; piece; piece = piece->next) {
		if (serializes && !piece->next && !e->args[3]->u.boolean &&
		    p->session->postgres >= 17)
			sql_phrase_add(p, x, " NO INDENT");
		sql_phrase_add(
		    p, x, "%s%p", piece->words, operand(p, piece, args));
	}
	if (!serializes || args[2]->value.domain)
		return x;
	x->value = (struct sql_traced_type){.type = EX_TEXT, .typmod = -1};
	return sql_print_cast(p, x, args[2]->value);
}
