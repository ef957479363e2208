#include "sql/parse/long_text.h"

#include "regress/lib/cu.h"
#include "sql/sql.h"

#define ROWS 30000u

struct parsed {
	struct arena *arena;
	struct str text;
	struct sql_stmt *stmts;
	size_t n;
	struct err *e;
};

/* Parses head, then `piece` ROWS times, then tail. */
static struct parsed
parse(const char *head, const char *piece, const char *tail)
{
	struct parsed p = {.arena = arena_new(NULL, "test")};
	struct buf b;

	buf_init(&b, p.arena);
	buf_str(&b, str_c(head));
	for (unsigned i = 0; i < ROWS; i++)
		buf_str(&b, str_c(piece));
	buf_str(&b, str_c(tail));
	p.text = buf_view(&b);
	MUST(p.text.len > SQL_PART_BYTES);
	p.e = sql_parse(p.arena, p.text, &p.stmts, &p.n);
	return p;
}

static void
rows_keep_their_order_positions_and_parameters(void)
{
	struct parsed p = parse("insert into t (a, b) values ('é', 0)",
	    ", ('),(', (1)) /* ( */", ", ($7, 2) on conflict do nothing; end");
	const struct sql_select *v;

	MUST(!p.e && p.n == 2 && p.stmts[0].kind == SQL_STMT_INSERT);
	v = p.stmts[0].u.insert->source;
	MUST(v->n_values == ROWS + 2);
	for (uint32_t i = 0; i < ROWS; i++)
		MUST(v->values[i + 1].items[0]->position == (int)(40 + 22 * i));
	CHECK(v->values[ROWS + 1].items[0]->kind == SQL_E_PARAM);
	CHECK(p.stmts[0].n_params == 7);
	CHECK(p.stmts[0].u.insert->conflict.action == SQL_CONFLICT_NOTHING);
	CHECK(p.stmts[0].text.len == p.text.len - strlen("; end"));
	arena_free(p.arena);
}

static void
a_syntax_error_has_its_position_in_the_whole_text(void)
{
	static const char *const tails[] = {
	    ", (1 2)", ", (1) 2)", ", (1); select 1 2)"};

	for (size_t i = 0; i < sizeof tails / sizeof *tails; i++) {
		struct parsed p =
		    parse("insert into t values (0)", ", (1234567)", tails[i]);

		MUST(err_is(p.e, "42601"));
		CHECK_STR(p.e->message, "syntax error at or near \"2\"");
		CHECK((size_t)p.e->position == p.text.len - 1);
		arena_free(p.arena);
	}
}

static void
rows_of_another_clause_stay_there(void)
{
	struct parsed p =
	    parse("insert into t (values (0)) returning values (1)",
		", (1234567)", "");

	CHECK(p.e || p.stmts[0].u.insert->returning.n == ROWS + 1);
	arena_free(p.arena);
	p = parse("insert into t select 0 union values (1)", ", (1234567)", "");
	MUST(!p.e);
	CHECK(p.stmts[0].u.insert->source->right->n_values == ROWS + 1);
	arena_free(p.arena);
}

static void
many_statements_may_include_extensions(void)
{
	struct parsed p = parse("begin atomic;", "select ';';;", "use db");

	MUST(!p.e && p.n == ROWS + 2);
	CHECK(p.stmts[0].u.txn.atomic);
	CHECK(str_eq(p.stmts[ROWS].text, STR("select ';'")));
	CHECK(p.stmts[ROWS + 1].kind == SQL_STMT_USE);
	arena_free(p.arena);
}

static void
too_many_tokens_in_one_part_are_54000(void)
{
	char commas[SQL_PART_TOKENS_MAX / ROWS + 2] = {0};
	struct parsed p;

	memset(commas, ',', sizeof commas - 1);
	p = parse("select ", commas, "");
	CHECK(err_is(p.e, "54000"));
	arena_free(p.arena);
}

CU_MAIN("sql/long_text",
    {"rows_keep_their_order_positions_and_parameters",
	rows_keep_their_order_positions_and_parameters},
    {"a_syntax_error_has_its_position_in_the_whole_text",
	a_syntax_error_has_its_position_in_the_whole_text},
    {"rows_of_another_clause_stay_there", rows_of_another_clause_stay_there},
    {"many_statements_may_include_extensions",
	many_statements_may_include_extensions},
    {"too_many_tokens_in_one_part_are_54000",
	too_many_tokens_in_one_part_are_54000})
