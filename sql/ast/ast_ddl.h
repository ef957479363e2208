/* Trees of statements that change the catalog. */
#ifndef SQL_AST_AST_DDL_H
#define SQL_AST_AST_DDL_H

#include "sql/ast/ast_query.h"

/* name = value in WITH (...), SET (...), COPY, EXPLAIN, VACUUM, roles. */
enum sql_option_kind {
	SQL_OPT_NONE,   /* the bare name; PASSWORD NULL */
	SQL_OPT_BOOL,   /* integer: 0 or 1 (role options) */
	SQL_OPT_INT,    /* integer */
	SQL_OPT_NUMBER, /* text, as written */
	SQL_OPT_STRING, /* text; also true, false, on */
	SQL_OPT_IDENT,  /* text, a bare word */
	SQL_OPT_STAR,   /* FORCE_QUOTE * */
	SQL_OPT_LIST    /* (a, 'b', 3) or ['a', ...]: expressions */
};

struct sql_option {
	const char *space; /* toast.x: "toast"; else NULL */
	const char *name;  /* lower case unless quoted */
	enum sql_option_kind kind;
	int position;
	int64_t integer;
	const char *text;
	struct sql_exprs list;
};

struct sql_options {
	struct sql_option *items;
	uint32_t n;
};

/* The option of that name (no space), or NULL. */
const struct sql_option *sql_option_find(
    const struct sql_options *o, const char *name);
/* Booleans as PostgreSQL reads them: no value, true, on, 1, ...; 42601. */
struct err *sql_option_bool(
    struct arena *a, const struct sql_option *o, bool *out);
/* 42601 when it is no integer. */
struct err *sql_option_int(
    struct arena *a, const struct sql_option *o, int64_t *out);
/* Any scalar as text (a string, word, number); 42601 when there is none. */
struct err *sql_option_text(
    struct arena *a, const struct sql_option *o, const char **out);
/* An item of a list option as a name: a, or 'a'; NULL for anything else. */
const char *sql_option_word(const struct sql_expr *e);

enum sql_constraint_kind {
	SQL_CON_NULL,
	SQL_CON_NOT_NULL,
	SQL_CON_DEFAULT,   /* expr */
	SQL_CON_GENERATED, /* expr, is_virtual */
	SQL_CON_IDENTITY,  /* always, options */
	SQL_CON_CHECK,     /* expr */
	SQL_CON_PRIMARY_KEY,
	SQL_CON_UNIQUE,
	SQL_CON_FOREIGN_KEY,
	SQL_CON_EXCLUDE
};

enum sql_fk_action {
	SQL_FK_NO_ACTION,
	SQL_FK_RESTRICT,
	SQL_FK_CASCADE,
	SQL_FK_SET_NULL,
	SQL_FK_SET_DEFAULT
};
enum sql_fk_match { SQL_FK_SIMPLE, SQL_FK_FULL, SQL_FK_PARTIAL };

struct sql_constraint {
	enum sql_constraint_kind kind;
	const char *name; /* or NULL */
	int position;
	struct sql_expr *expr;
	bool always; /* identity: ALWAYS, else BY DEFAULT */
	bool no_inherit;
	bool not_valid;
	bool deferrable;
	bool deferred;
	bool nulls_not_distinct;
	bool is_virtual;
	bool not_null;           /* a check that stands for a NOT NULL */
	bool keeps_deferral;     /* ALTER CONSTRAINT does not mention it */
	bool period, ref_period; /* the last of the columns is a PERIOD */
	uint8_t temporal;        /* EXCLUDE: as cl_index.temporal */
	enum { SQL_ENFORCED = 1, SQL_NOT_ENFORCED } enforcement; /* or 0 */
	const char *comment; /* of a foreign key that is defined again */
	/* NOT NULL, PRIMARY KEY, UNIQUE, FOREIGN KEY of a table; a column's own
	 * has none. */
	const char **columns;
	uint32_t n_columns;
	const char **including;
	uint32_t n_including;
	const char *using_index; /* ADD ... USING INDEX i */
	const char *tablespace;  /* USING INDEX TABLESPACE x */
	struct sql_options options;
	/* FOREIGN KEY */
	struct sql_name ref_table;
	const char **ref_columns;
	uint32_t n_ref_columns;
	enum sql_fk_match match;
	enum sql_fk_action on_delete;
	enum sql_fk_action on_update;
	const char **delete_columns; /* ON DELETE SET NULL (a, b) */
	uint32_t n_delete_columns;
	/* EXCLUDE: its index, and an operator for each column of that. */
	struct sql_create_index *index;
	const struct sql_name **operators;
};

struct sql_constraints {
	struct sql_constraint *items;
	uint32_t n;
};

struct sql_column_def {
	const char *name;
	int position;
	struct sql_typename *type; /* NULL only in PARTITION OF */
	const struct sql_name *collation;
	const char *compression; /* COMPRESSION x, or NULL */
	const char *storage;     /* STORAGE x, or NULL */
	struct sql_constraints constraints;
};

enum sql_on_commit {
	SQL_ON_COMMIT_NONE, /* the clause is absent */
	SQL_ON_COMMIT_PRESERVE,
	SQL_ON_COMMIT_DELETE,
	SQL_ON_COMMIT_DROP
};

/* LIKE table [INCLUDING ...] among the columns of CREATE TABLE. */
struct sql_like {
	struct sql_name table;
	uint32_t before; /* index of the column definition that follows it */
	bool constraints, defaults, identity, indexes;
	bool generated, comments, storage, compression, statistics;
};

/* The query of CREATE TABLE AS or SELECT INTO. */
struct sql_table_as {
	struct sql_stmt *query; /* SELECT or EXECUTE */
	const char **columns;   /* names for the first result columns */
	uint32_t n_columns;
	bool no_data;
	bool select_into;
	bool materialized; /* CREATE MATERIALIZED VIEW */
};

struct sql_refresh {
	struct sql_name view;
	bool concurrently, no_data;
};

struct sql_create_table {
	struct sql_name table;
	bool if_not_exists;
	bool open; /* no column list: see DESIGN's open tables */
	struct sql_column_def *columns;
	uint32_t n_columns;
	struct sql_constraints constraints;
	struct sql_options options;
	bool temporary;
	bool unlogged;
	enum sql_on_commit on_commit;
	struct sql_like *likes;
	uint32_t n_likes;
	const struct sql_table_as *as; /* NULL: the columns are listed */
	const struct sql_partition_by *partition_by; /* ast_partition.h */
	const struct sql_partition_of *partition_of;
	struct sql_names inherits;
	/* Parsed so that the refusal can name them: */
	bool of_type;
	const char *access_method; /* USING x, or NULL */
	const char *tablespace;
};

/* A recursive view arrives as a query with WITH RECURSIVE. */
struct sql_create_view {
	struct sql_name name;
	const char **columns; /* names for the first result columns */
	uint32_t n_columns;
	struct sql_select *query;
	struct sql_options options;
	bool replace;
	bool temporary;
	bool unlogged;
	const char *check_option; /* "local", "cascaded" or NULL */
};

enum sql_type_form {
	SQL_TYPE_ENUM,      /* labels */
	SQL_TYPE_COMPOSITE, /* fields */
	SQL_TYPE_RANGE,     /* base: the subtype, or NULL; options: the rest */
	SQL_TYPE_DOMAIN     /* base, collation, constraints */
};

/* CREATE TYPE and CREATE DOMAIN. */
struct sql_create_type {
	enum sql_type_form form;
	struct sql_name name;
	const char **labels;
	uint32_t n_labels;
	struct sql_column_def *fields;
	uint32_t n_fields;
	struct sql_typename *base;
	struct sql_options options;
	const struct sql_name *collation;
	struct sql_constraints constraints;
};

enum sql_type_action {
	SQL_TYPE_ADD_VALUE,    /* label, other: its neighbor or NULL, after */
	SQL_TYPE_RENAME_VALUE, /* other to label */
	SQL_DOMAIN_DEFAULT,    /* expr; NULL drops the default */
	SQL_DOMAIN_SET_NOT_NULL,
	SQL_DOMAIN_DROP_NOT_NULL,
	SQL_DOMAIN_ADD_CONSTRAINT,   /* constraint */
	SQL_DOMAIN_DROP_CONSTRAINT,  /* label: its name */
	SQL_DOMAIN_VALIDATE,         /* label: the constraint's name */
	SQL_DOMAIN_RENAME_CONSTRAINT /* other to label */
};

/* ALTER TYPE of an enum, and ALTER DOMAIN. */
struct sql_alter_type {
	enum sql_type_action action;
	struct sql_name name;
	const char *label, *other;
	bool after;
	bool if_exists; /* ADD VALUE: IF NOT EXISTS */
	struct sql_expr *expr;
	struct sql_constraint *constraint;
};

enum sql_object {
	SQL_OBJ_TABLE,
	SQL_OBJ_INDEX,
	SQL_OBJ_SCHEMA,
	SQL_OBJ_DATABASE,
	SQL_OBJ_ROLE,
	SQL_OBJ_COLUMN,
	SQL_OBJ_CONSTRAINT,
	SQL_OBJ_VIEW,
	SQL_OBJ_MATERIALIZED_VIEW,
	SQL_OBJ_SEQUENCE,
	SQL_OBJ_TRIGGER,
	SQL_OBJ_TYPE,
	SQL_OBJ_DOMAIN,
	SQL_OBJ_FUNCTION,
	SQL_OBJ_EXTENSION,
	SQL_OBJ_OTHER
};

struct sql_drop {
	enum sql_object object;
	const char *other; /* SQL_OBJ_OTHER: "FOREIGN TABLE", ... */
	struct sql_names names;
	bool if_exists;
	bool cascade;
	bool concurrently;
	bool force;          /* DROP DATABASE WITH (FORCE) */
	bool search;         /* DROP SEARCH INDEX */
	const char *trigger; /* DROP TRIGGER: `names` has its table */
};

enum sql_alter_kind {
	SQL_ALTER_ADD_COLUMN,      /* column, if_exists = IF NOT EXISTS */
	SQL_ALTER_DROP_COLUMN,     /* name, cascade, if_exists */
	SQL_ALTER_COLUMN_TYPE,     /* column (name, type, collation), expr =
				    * USING */
	SQL_ALTER_SET_DEFAULT,     /* name, expr */
	SQL_ALTER_DROP_DEFAULT,    /* name */
	SQL_ALTER_SET_NOT_NULL,    /* name */
	SQL_ALTER_DROP_NOT_NULL,   /* name */
	SQL_ALTER_ADD_CONSTRAINT,  /* constraint */
	SQL_ALTER_DROP_CONSTRAINT, /* name, cascade, if_exists */
	SQL_ALTER_VALIDATE,        /* name */
	SQL_ALTER_SET_OPTIONS,     /* options */
	SQL_ALTER_RESET_OPTIONS,   /* options, without values */
	SQL_ALTER_OWNER,           /* name */
	SQL_ALTER_CONSTRAINT,      /* constraint: name, deferrable, deferred */
	SQL_ALTER_ENABLE_TRIGGER,  /* name, or NULL and all_triggers */
	SQL_ALTER_DISABLE_TRIGGER, /* the same */
	SQL_ALTER_SWITCH_RULE,     /* name; number as cl_rule.enabled */
	SQL_ALTER_ADD_IDENTITY,    /* name, constraint */
	SQL_ALTER_SET_IDENTITY,  /* name, options: a sequence's and generated */
	SQL_ALTER_DROP_IDENTITY, /* name, if_exists */
	SQL_ALTER_DROP_EXPRESSION, /* name, if_exists */
	SQL_ALTER_SET_EXPRESSION,  /* name, expr */
	SQL_ALTER_STATISTICS,      /* name (NULL: by position), number */
	SQL_ALTER_STORAGE,         /* name, word */
	SQL_ALTER_COMPRESSION,     /* name, word */
	SQL_ALTER_COLUMN_SET,      /* name, options */
	SQL_ALTER_COLUMN_RESET,    /* name, options without values */
	SQL_ALTER_ATTACH,          /* partition */
	SQL_ALTER_DETACH,          /* partition */
	SQL_ALTER_INHERIT,         /* parent */
	SQL_ALTER_NO_INHERIT,      /* parent */
	SQL_ALTER_CLUSTER_ON,      /* name of an index; NULL: WITHOUT CLUSTER */
	SQL_ALTER_SET_LOGGED,
	SQL_ALTER_ENABLE_ROW_SECURITY,
	SQL_ALTER_DISABLE_ROW_SECURITY,
	SQL_ALTER_FORCE_ROW_SECURITY,
	SQL_ALTER_NO_FORCE_ROW_SECURITY,
	SQL_ALTER_SET_UNLOGGED,
	SQL_ALTER_ACCESS_METHOD,    /* name */
	SQL_ALTER_TABLESPACE,       /* name */
	SQL_ALTER_REPLICA_IDENTITY, /* number: 'd', 'n', 'f' or 'i'; name */
	SQL_ALTER_NOTHING,          /* turns off a feature that no table has */
	SQL_ALTER_CANCEL_MOVE,      /* the project's own */
	SQL_ALTER_OTHER             /* name: the feature, "OF" */
};

struct sql_alter_cmd {
	enum sql_alter_kind kind;
	int position;
	const char *name;
	bool if_exists;
	bool cascade;
	bool special;      /* OWNER TO current_user or its like */
	bool all_triggers; /* ALL, as opposed to USER */
	const char *word;
	int32_t number;
	uint32_t column_number; /* of an index, in place of `name` */
	const struct sql_partition_of *partition;
	struct sql_name parent;
	struct sql_column_def *column;
	struct sql_constraint *constraint;
	struct sql_expr *expr;
	struct sql_options options;
};

struct sql_alter_table {
	enum sql_object object; /* TABLE, INDEX, VIEW, SEQUENCE, ... */
	struct sql_name table;
	bool if_exists;
	struct sql_alter_cmd *cmds;
	uint32_t n_cmds;
	bool only;
};

/* ALTER ... RENAME of a table, column, constraint, index, schema, database,
 * role. */
struct sql_rename {
	enum sql_object object;
	struct sql_name name; /* of the object, or the table that holds it */
	const char *part;     /* column or constraint, else NULL */
	const char *to;
	bool if_exists;
	bool only;
	enum sql_object holder; /* of a column: TABLE, VIEW or TYPE */
};

enum sql_object_action {
	SQL_OBJECT_SCHEMA,  /* SET SCHEMA to */
	SQL_OBJECT_OWNER,   /* OWNER TO to; relations use SQL_ALTER_OWNER */
	SQL_OBJECT_OPTIONS, /* of a database */
	SQL_OBJECT_REFRESH  /* the collation version of a database */
};

struct sql_alter_object {
	enum sql_object object;
	enum sql_object_action action;
	struct sql_name name;
	const char *to;
	bool special; /* the owner is current_user or its like */
	bool if_exists;
	struct sql_options options;
};

struct sql_create_index {
	const char *name; /* NULL: to be chosen */
	struct sql_name table;
	bool unique;
	bool global; /* CREATE GLOBAL INDEX */
	bool concurrently;
	bool if_not_exists;
	bool only;
	bool nulls_not_distinct;
	const char *method; /* "btree" when none was given */
	struct sql_index_elem *columns;
	uint32_t n_columns;
	struct sql_index_elem *including;
	uint32_t n_including;
	struct sql_expr *where;
	struct sql_options options;
	const char *tablespace;
};

struct sql_create_database {
	const char *name;
	struct sql_options options; /* owner, encoding, template, ... */
};

struct sql_create_schema {
	const char *name;  /* NULL: AUTHORIZATION's */
	const char *owner; /* or NULL */
	bool special;      /* owner is current_user or its like */
	bool if_not_exists;
	struct sql_stmt **elements;
	uint32_t n_elements;
};

enum sql_role_word { SQL_ROLE, SQL_ROLE_USER, SQL_ROLE_GROUP };

/* CREATE and ALTER. Options by PostgreSQL's inner names: superuser, createdb,
 * createrole, inherit, canlogin, isreplication, bypassrls (BOOL), password
 * (STRING or NONE), connectionlimit (INT), validUntil (STRING), rolemembers,
 * addroleto, adminmembers (LIST of strings). */
struct sql_role {
	enum sql_role_word word;
	const char *name; /* "current_user", ... keep their words in lower case
			   * and set special */
	bool special;
	struct sql_options options;
	struct sql_role_lists *lists; /* ast_role.h */
};

struct sql_comment {
	enum sql_object object;
	struct sql_name name;
	const char *part; /* column or constraint */
	bool of_domain;   /* the constraint is a domain's */
	bool array;       /* the type is written with [] */
	const char *text; /* NULL removes it */
};

/* CREATE and ALTER. Options by PostgreSQL's inner names: as (IDENT), increment,
 * minvalue, maxvalue, start, restart, cache (INT, NUMBER; NONE where there is
 * no value), cycle (BOOL), owned_by, sequence_name (LIST of strings). */
struct sql_sequence {
	struct sql_name name;
	bool if_exists; /* CREATE: IF NOT EXISTS */
	bool temporary;
	bool unlogged;
	struct sql_options options;
};

struct sql_truncate {
	struct sql_names tables;
	bool restart;
	bool cascade;
	const bool *only; /* for each table */
};

#endif
