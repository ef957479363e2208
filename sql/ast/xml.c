#include "sql/ast/xml.h"

static const char *const names[] = {[SQL_XML_CONCAT] = "xmlconcat",
    [SQL_XML_ELEMENT] = "xmlelement",
    [SQL_XML_FOREST] = "xmlforest",
    [SQL_XML_PARSE] = "xmlparse",
    [SQL_XML_PI] = "xmlpi",
    [SQL_XML_ROOT] = "xmlroot",
    [SQL_XML_SERIALIZE] = "xmlserialize",
    [SQL_XML_IS_DOCUMENT] = "is document",
    [SQL_XML_TABLE] = "xmltable"};

struct sql_name
sql_xml_call_name(enum sql_xml_kind kind)
{
	return (struct sql_name){.schema = "", .name = names[kind]};
}

enum sql_xml_kind
sql_xml_kind(const struct sql_expr *e)
{
	enum sql_xml_kind kind = SQL_XML_TABLE;

	if (e->kind != SQL_E_CALL || !e->u.call->name.schema ||
	    *e->u.call->name.schema)
		return SQL_XML_NONE;
	while (kind && strcmp(names[kind], e->u.call->name.name) != 0)
		kind--;
	return kind;
}

struct syntax {
	struct arena *arena;
	const struct sql_expr *e;
	struct sql_xml_piece *last;
};

static void
add(struct syntax *s, const char *words, enum sql_xml_role role, uint32_t arg)
{
	struct sql_xml_piece p = {.words = words, .role = role, .arg = arg};

	s->last->next = arena_dup(s->arena, &p, sizeof p);
	s->last = s->last->next;
}

static void
add_words(struct syntax *s, const char *words)
{
	add(s, words, SQL_XML_AS_NOTHING, 0);
}

static void
add_name(struct syntax *s, const char *words, const char *name)
{
	add(s, words, SQL_XML_AS_NAME, 0);
	s->last->name = name;
}

static void
add_list(struct syntax *s, const char *words, enum sql_xml_role role,
    uint32_t from, uint32_t to)
{
	for (uint32_t i = from; i < to; i++) {
		const char *label = s->e->u.call->arg_names[i];

		add(s, i == from ? words : ", ", role, i);
		if (label && *label)
			add_name(s, " AS ", label);
	}
}

static void
add_element(struct syntax *s, const struct sql_expr *e)
{
	uint32_t content = 1;

	while (content < e->n_args && e->u.call->arg_names[content])
		content++;
	add_name(s, "XMLELEMENT(NAME ", e->args[0]->u.text);
	add_list(s, ", XMLATTRIBUTES(", SQL_XML_AS_ANY, 1, content);
	add_words(s, content > 1 ? ")" : "");
	add_list(s, ", ", SQL_XML_AS_ANY, content, e->n_args);
}

static void
add_root(struct syntax *s, const struct sql_expr *e)
{
	static const char *const standalone[] = {
	    ", STANDALONE YES", ", STANDALONE NO", ", STANDALONE NO VALUE", ""};

	add(s, "XMLROOT(", SQL_XML_AS_XML, 0);
	if (e->args[1]->kind == SQL_E_NULL)
		add_words(s, ", VERSION NO VALUE");
	else
		add(s, ", VERSION ", SQL_XML_AS_TEXT, 1);
	add_words(s, standalone[e->args[2]->u.integer]);
}

static void
add_table(struct syntax *s, const struct sql_expr *e)
{
	uint32_t first = sql_xml_first_column(e);

	add_words(s, "XMLTABLE(");
	add_list(
	    s, "XMLNAMESPACES (", SQL_XML_AS_TEXT, SQL_XML_NAMESPACES, first);
	add(s, first > SQL_XML_NAMESPACES ? "), (" : "(", SQL_XML_AS_TEXT,
	    SQL_XML_ROW_PATH);
	add(s, ") PASSING (", SQL_XML_AS_XML, SQL_XML_DOCUMENT);
	for (uint32_t i = first; i < e->n_args; i += SQL_XML_PER_COLUMN) {
		int64_t flags = e->args[i + SQL_XML_FLAGS]->u.integer;

		add_name(s, i == first ? ") COLUMNS " : ", ",
		    e->u.call->arg_names[i]);
		if (flags & SQL_XML_ORDINALITY)
			add_words(s, " FOR ORDINALITY");
		else
			add(s, " ", SQL_XML_AS_TYPE, i + SQL_XML_TYPE);
		if (flags & SQL_XML_HAS_DEFAULT) {
			add(s, " DEFAULT (", SQL_XML_AS_DEFAULT,
			    i + SQL_XML_DEFAULT);
			add_words(s, ")");
		}
		if (flags & SQL_XML_HAS_PATH) {
			add(s, " PATH (", SQL_XML_AS_TEXT, i + SQL_XML_PATH);
			add_words(s, ")");
		}
		if (flags & SQL_XML_NOT_NULL)
			add_words(s, " NOT NULL");
	}
}

const struct sql_xml_piece *
sql_xml_syntax(struct arena *a, const struct sql_expr *e)
{
	struct sql_xml_piece head = {0};
	struct syntax s = {a, e, &head};

	switch (sql_xml_kind(e)) {
	case SQL_XML_CONCAT:
		add_list(&s, "XMLCONCAT(", SQL_XML_AS_XML, 0, e->n_args);
		break;
	case SQL_XML_ELEMENT:
		add_element(&s, e);
		break;
	case SQL_XML_FOREST:
		add_list(&s, "XMLFOREST(", SQL_XML_AS_ANY, 0, e->n_args);
		break;
	case SQL_XML_PARSE:
		add(&s,
		    e->args[0]->u.boolean ? "XMLPARSE(DOCUMENT "
					  : "XMLPARSE(CONTENT ",
		    SQL_XML_AS_TEXT, 1);
		add_words(&s, e->args[2]->u.boolean ? " PRESERVE WHITESPACE"
						    : " STRIP WHITESPACE");
		break;
	case SQL_XML_PI:
		add_name(&s, "XMLPI(NAME ", e->args[0]->u.text);
		add_list(&s, ", ", SQL_XML_AS_TEXT, 1, e->n_args);
		break;
	case SQL_XML_ROOT:
		add_root(&s, e);
		break;
	case SQL_XML_SERIALIZE:
		add(&s,
		    e->args[0]->u.boolean ? "XMLSERIALIZE(DOCUMENT "
					  : "XMLSERIALIZE(CONTENT ",
		    SQL_XML_AS_XML, 1);
		add(&s, " AS ", SQL_XML_AS_TYPE, 2);
		if (e->args[3]->u.boolean)
			add_words(&s, " INDENT");
		break;
	case SQL_XML_IS_DOCUMENT:
		add(&s, "(", SQL_XML_AS_XML, 0);
		add_words(&s, " IS DOCUMENT");
		break;
	case SQL_XML_TABLE:
		add_table(&s, e);
		break;
	case SQL_XML_NONE:
		UNREACHABLE();
	}
	add_words(&s, ")");
	return head.next;
}
