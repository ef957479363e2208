/* The SQL/XML constructs. Each is a call in the schema "", which SQL cannot
 * name. Its keywords are constant arguments, and its labels argument names. */
#ifndef SQL_AST_XML_H
#define SQL_AST_XML_H

#include "sql/ast/ast_expr.h"

enum sql_xml_kind {
	SQL_XML_NONE,
	SQL_XML_CONCAT,
	SQL_XML_ELEMENT, /* name, labelled attributes..., content... */
	SQL_XML_FOREST,  /* labelled values... */
	SQL_XML_PARSE,   /* is document, text, preserves white space */
	SQL_XML_PI,      /* target [, text] */
	SQL_XML_ROOT,    /* value, version, enum ex_xml_standalone */
	/* is document, value, NULL cast to the type, INDENT */
	SQL_XML_SERIALIZE,
	SQL_XML_IS_DOCUMENT,
	SQL_XML_TABLE
};

/* The label of a column reference whose own name is used, fully escaped. */
#define SQL_XML_OWN_NAME ""

/* XMLTABLE has these arguments. The columns follow the labelled namespaces. */
enum {
	SQL_XML_N_NAMESPACES,
	SQL_XML_ROW_PATH,
	SQL_XML_DOCUMENT,
	SQL_XML_NAMESPACES
};
/* Each column has these. The flags are labelled with its name. */
enum {
	SQL_XML_FLAGS,
	SQL_XML_TYPE,
	SQL_XML_DEFAULT,
	SQL_XML_PATH,
	SQL_XML_PER_COLUMN
};
enum {
	SQL_XML_ORDINALITY = 1,
	SQL_XML_NOT_NULL = 2,
	SQL_XML_HAS_DEFAULT = 4,
	SQL_XML_HAS_PATH = 8
};

static inline uint32_t
sql_xml_first_column(const struct sql_expr *table)
{
	return SQL_XML_NAMESPACES +
	       (uint32_t)table->args[SQL_XML_N_NAMESPACES]->u.integer;
}

enum sql_xml_kind sql_xml_kind(const struct sql_expr *e);
struct sql_name sql_xml_call_name(enum sql_xml_kind kind);

/* The syntax of a construct is a list of keywords, each with what follows. */
enum sql_xml_role {
	SQL_XML_AS_NOTHING,
	SQL_XML_AS_NAME,
	SQL_XML_AS_TYPE, /* the argument is a cast, which stands for its type */
	SQL_XML_AS_ANY,
	SQL_XML_AS_TEXT,
	SQL_XML_AS_XML,
	SQL_XML_AS_DEFAULT /* of the type of the argument before it */
};
struct sql_xml_piece {
	const char *words;
	enum sql_xml_role role;
	uint32_t arg;
	const char *name;
	struct sql_xml_piece *next;
};
const struct sql_xml_piece *sql_xml_syntax(
    struct arena *a, const struct sql_expr *e);

#endif
