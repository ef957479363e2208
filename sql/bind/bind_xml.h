/* Binding the SQL/XML constructs. */
#ifndef SQL_BIND_BIND_XML_H
#define SQL_BIND_BIND_XML_H

#include "sql/ast/xml.h"
#include "sql/bind/bind_int.h"

/* `args` are the bound arguments of e, for which sql_xml_kind is true. */
struct err *sql_bind_xml(struct sql_bind *b, const struct sql_expr *e,
    struct expr **args, struct expr **out);
/* The domain of column i, if the call is an XMLTABLE; otherwise 0. */
uint32_t sql_xml_column_domain(const struct expr *call, uint32_t i);

#endif
