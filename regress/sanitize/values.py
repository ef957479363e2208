"""Edge values of the built-in types, as SQL expressions."""


def texts(*values):
    return ["'%s'" % v.replace("'", "''") for v in values]


def words(values):
    return texts(*values.split())


INT2 = words("0 1 -1 2 3 7 -7 31 32 64 1000 32767 -32768")
INT4 = INT2 + words(
    "0 1 2 5 16384 1114112 2147483646 2147483647 -2147483647 -2147483648"
)
INT8 = INT4 + words(
    "4294967296 9223372036854775807 -9223372036854775807 -9223372036854775808"
)
FRACTIONS = words(
    "0 -0 1 -1 2 0.5 -0.5 2.5 0.1 90 180 -1234.567 2147483647.5 9223372036854775808 "
    "NaN Infinity -Infinity"
)
OIDS = words(
    "0 1 10 11 16 23 25 1007 1042 1186 1259 1317 1560 1700 2249 2277 3904 4294967295"
) + [
    "'one'::regclass::oid",
    "'one_pkey'::regclass::oid",
    "'counter'::regclass::oid",
    "'every'::regclass::oid",
    "'pair'::regtype::oid",
    "'mood'::regtype::oid",
    "'positive'::regtype::oid",
]
TEXT = texts(
    "",
    "",
    " ",
    "a",
    "a",
    "b",
    "abc",
    "a,b,,c",
    ",",
    " Ab c ",
    "ßİǆ😀",
    "e\u0301\u0323",
    "\\",
    "'",
    '"',
    "%",
    "_",
    "\n",
    "0",
    "-1",
    "1e400",
    "2147483648",
    "{}",
    "{a,0}",
    "(,)",
    "[1,2)",
    "a.b.c.d",
    "one",
    "postgres",
    "public",
    "select",
) + ["repeat('a', 3000)", "repeat('(', 3000)", "repeat('é ', 700)", "repeat('9', 400)"]
DATES = texts(
    "2000-01-01",
    "2024-02-29",
    "2021-01-03",
    "1999-12-31",
    "0001-01-01",
    "0001-12-31 BC",
    "4714-11-24 BC",
    "infinity",
    "-infinity",
)
MOMENTS = DATES + texts(
    "294276-12-31 23:59:59.999999",
    "2024-03-10 02:30:00.5",
    "1969-12-31 23:59:59.999999",
)
TIMES = words("00:00 24:00 23:59:59.999999 12:34:56.5")
JSON = texts(
    "null",
    "true",
    "0",
    "-1.50",
    "1e400",
    '""',
    '"a"',
    '"2024-02-29"',
    "[]",
    "{}",
    '[1, "a", null, [2], {"a": 1}]',
    '{"b": {"a": [1, null]}, "a": 1, "a": 2, "": null}',
    '[{"a": 1, "b": "x"}, {}]',
    r'{"\n\u00e9": "\ud83d\ude00"}',
    '["all"]',
) + [
    "repeat('[', 700) || repeat(']', 700)",
    """repeat('{"a":', 300) || 1 || repeat('}', 300)""",
]
BITS = texts("", "0", "1", "10101010", "111111111", "1" * 32, "1" + "0" * 63, "01" * 40)
NETWORKS = words(
    "0.0.0.0/0 10.0.0.0/8 192.0.2.128/25 255.255.255.255 ::/0 ::1 2001:db8::/32 "
    "::ffff:1.2.3.4 1:0:0:2::/64 ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff"
)
ARRAYS = words(
    "{} {NULL} {1} {3,1,NULL,1} {2,2} {{1,2},{3,4}} [-2:-1]={0,-1} {{{{{{1}}}}}} "
    "[2147483646:2147483646]={1} [-2147483648:-2147483647]={1,2}"
)
RANGES = words("empty (,) [1,5) [5,7] (,1] (3,)")
PERIODS = words("empty (,) [2000-01-01,2001-01-01) [-infinity,infinity] (2000-06-01,)")
MULTIRANGES = words("{} {(,)} {[1,3),[5,7)} {(,1),[2,3),[9,)} {[3,5)}")

BY_TYPE = {
    "bool": words("t f"),
    "int2": INT2,
    "int4": INT4,
    "int8": INT8,
    "float4": FRACTIONS + words("3.4028235e38 -3.4028235e38 1e-45"),
    "float8": FRACTIONS
    + words("1.7976931348623157e308 -1.7976931348623157e308 5e-324 1e15 710"),
    "numeric": FRACTIONS
    + words(
        "1e-2003 1e-16383 0e-3000 9e131071 -9e131071 1.00000001e400 "
        "-1.00000001e400 5999.9 1.000"
    )
    + ["1 + 1e-2500", "1 - 1e-30"],
    "money": words("0 0.01 -1 12.35 92233720368547758.07 -92233720368547758.08"),
    "text": TEXT,
    "varchar": TEXT,
    "bpchar": TEXT,
    "name": TEXT,
    "char": texts("", "a", "A", "r", "\\377"),
    "bytea": texts(
        "", "a", "abc", "\\x00", "\\xff80", "\\xc3", "\\x8fa1", "%", "\\x5c", "x" * 56
    ),
    "bit": BITS,
    "varbit": BITS,
    "date": DATES + words("5874897-12-31 294277-01-01"),
    "timestamp": MOMENTS,
    "timestamptz": MOMENTS,
    "time": TIMES,
    "timetz": TIMES + words("24:00-15:59:59 00:00+15:59:59"),
    "interval": texts(
        "0",
        "1 us",
        "-1 us",
        "1 day",
        "1 mon",
        "-25:30:01.5",
        "1 mon -30 days",
        "3 years 2 mons 40 days 04:05",
        "2147483647 mons",
        "-2147483648 mons",
        "2147483647 days",
        "-2147483648 days",
        "9223372036854775807 us",
        "-9223372036854775808 us",
        "2147483647 mons 2147483647 days 9223372036854775807 us",
    ),
    "citext": texts("", "aB", "É", "%_\\", "(a|B)*"),
    "ltree": texts("", "a", "a.b_c.a", "a." * 300 + "b"),
    "lquery": texts("*", "a.*{0,65535}.!b|c@*%", "*{2,}.a{,3}", "*.a." * 20 + "c"),
    "ltxtquery": texts("a", "!(a* & b_c%) | A@"),
    "query_int": texts("1", "!(1 & 2147483647) | -2147483648"),
    "cube": texts("()", "1", "(1,2),(-3,4)", "(NaN,1e308,-Infinity)"),
    "vector": texts("[0]", "[1,-2]", "[3e38,1e-45]", "[" + "7," * 40 + "-0]"),
    "halfvec": texts("[0]", "[1,-2]", "[65504,6e-8]", "[" + "7," * 40 + "-0]"),
    "sparsevec": texts("{}/1", "{2:-2}/2", "{1:3e38,1000000000:1e-45}/1000000000"),
    "earth": texts("(6378168,0,0)", "(0,0,-6378168)"),
    "hstore": texts("", '""=>""', "a=>1, b=>NULL", r'"é\""=>t, a=>1e999999'),
    "xml": texts("", "é<a/>", '<?xml version="1.0" standalone="no"?><a b="">c</a>'),
    "uuid": texts("0" * 32, "f" * 32),
    "json": JSON + texts(r'"\u0000"', r'{"\ud800": 1}', " [ 1e999999 ] "),
    "jsonb": JSON,
    "jsonpath": texts(
        "$",
        "$.**",
        "strict $.a",
        "$[*]",
        "$[last to 2147483647]",
        "$[-1e10]",
        "$a",
        "$ / 0",
        "-$[*]",
        "$ * 1e131071",
        "$.keyvalue().key",
        "$.double()",
        "$.datetime()",
        "$.size() > 1",
        '$.* ? (@ like_regex "^a" flag "iq")',
        "$.**{2 to last}.type()",
        "$.abs().floor() % 0.3",
    ),
    "inet": NETWORKS + words("10.1.2.3/8 ::1/1"),
    "cidr": NETWORKS,
    "macaddr": words("000000000000 ffffffffffff"),
    "macaddr8": words("0000000000000000 ffffffffffffffff 010203fffe040506"),
    "point": words("(0,0) (1e308,-1e308) (NaN,Infinity)"),
    "tsvector": texts("", "a", "a:1 b:2A c:3,16383", "a b:1 abc:16383B"),
    "tsquery": texts(
        "", "a", "!a", "a:*AB", "a & !b | c", "a <-> b", "!a <16384> !(b <0> c)"
    )
    + ["repeat('a & ', 500) || 'b'"],
    "regconfig": words("simple english russian 0"),
    "regdictionary": words("simple english_stem 0"),
    "oid": OIDS,
    "xid": words("0 4294967295"),
    "cid": words("0 4294967295"),
    "xid8": words("0 3 18446744073709551615"),
    "tid": words("(0,0) (4294967295,65535)"),
    "pg_snapshot": words("1:1: 3:18446744073709551615:3,9"),
    "txid_snapshot": words("1:1: 3:18446744073709551615:3,9"),
    "pg_lsn": words("0/0 FFFFFFFF/FFFFFFFF"),
    "int2vector": texts("", "1 -32768"),
    "oidvector": texts("", "0 23 4294967295"),
    "aclitem": words("=r/postgres postgres=a*w/postgres"),
    "void": texts(""),
    "mood": words("sad glad"),
    "pair": words('(,) (1,a) (-2147483648,"")'),
    "int4range": RANGES + words("[-2147483648,2147483647)"),
    "int8range": RANGES + words("[-9223372036854775808,9223372036854775807)"),
    "numrange": RANGES + words("[-Infinity,NaN] [1.0,1.00]"),
    "daterange": PERIODS,
    "tsrange": PERIODS,
    "tstzrange": PERIODS,
    "int4multirange": MULTIRANGES,
    "nummultirange": MULTIRANGES,
    "_int4": ARRAYS + words("{2147483647} {-2147483648} {65536,65536}"),
    "_int8": ARRAYS + words("{0,0} {9223372036854775807,9223372036854775807}"),
    "_numeric": ARRAYS,
    "_float4": ARRAYS + words("{0,0,0,0} {1,NaN,-1,0.5}"),
    "_float8": ARRAYS + words("{0,0,0} {2,1e308,NaN} {0.5,1,0} {1,2,3,4,5,6}"),
    "_text": ARRAYS
    + words('{a} {b,a,-1} {""} {a,NULL} {-2147483648} {b,a,2147483647}'),
}

# Some functions refuse nearly every text. These words reach the rest of their code.
# A key is a regular expression on the name of the function or operator.
VOCABULARY = {
    "^date_|extract": words(
        "microseconds milliseconds second minute hour day week month quarter "
        "year decade century millennium epoch "
        "julian dow isodow doy isoyear "
        "timezone timezone_hour UTC"
    ),
    "timezone|timestamptz": words(
        "UTC America/New_York Pacific/Apia PST MSK +15:59 X167 A1B"
    ),
    "to_char|to_number": words(
        "999D99 FM0999.90 S9G999 9.99EEEE RN FMrn 99V99 999PR 999th MI99 "
        "L99SG .99 FM.99 S.9 9V9S 99PL B99.9 -12.5 <1>"
    )
    + texts("9" * 400),
    "to_char|to_date|to_timestamp": texts(
        "YYYY-MM-DD",
        "Y,YYY BC CC",
        "IYYY IW ID",
        "IDDD",
        "J",
        "DDD WW W Q",
        "Month Dy",
        "RM",
        "HH12:MI:SS.US am",
        "SSSS MS FF3",
        "TZH:TZM",
        "OF TZ",
        "FMDDth",
        "YY",
        "CC",
        "2024-02-29",
        "12 1 1",
        "2147483647",
        "-2147483648 1 1",
    ),
    "regex|substring|similar|like|~": texts(
        "(a*)*",
        "(a)|(b)",
        "(.)\\1",
        "^",
        "$",
        "\\y",
        "(?<=a)",
        "[^[:alpha:]]+?",
        "(a{255}){255}",
        "\\&\\2",
        "g",
        "i",
        "nx",
        "%a_",
        '%#"b#"%',
        "#",
    ),
    "format": words("%s %I %L %2$s %*s %-5s %2147483647s %0$s %1$*2$s %%"),
    "code$": words("hex base64 base64 escape YQ== ff"),
    "convert|length|encoding": words("UTF8 LATIN1 SJIS EUC_JP GB18030 SQL_ASCII"),
    "normalize": words("NFC NFD NFKC NFKD"),
    "unistr": words(r"\0061 \d83d\de00 \+110000 \d800"),
    "digest|hmac": words("md5 sha1 sha512 sha3-224"),
    "size_bytes": texts("1 kB", "-1.5PB", "1e131071 TB", "8192 PB"),
    "^ts_|_ts|search|highlight": texts(
        "a & !b",
        "a <2> b:*",
        '"a b" or -c',
        "<a>x-y</a> a@b.c/d 1.5e3",
        "default",
        "MaxFragments=2147483647",
        "MinWords=1, MaxWords=2",
        "HighlightAll=1, MaxWords=-1",
    ),
    "range": words("[] () (] [)"),
    "privilege|has_role": words("select usage execute create one postgres id"),
    "set_lax": words("delete_key return_target use_json_null"),
}


def untyped(name):
    """The values of a type without their casts. Some types have only NULL."""
    if name in BY_TYPE:
        return BY_TYPE[name]
    if name.startswith("reg"):
        return OIDS
    if name.startswith("_"):
        return words("{} {NULL}") + [
            "array[%s, %s]" % ((typed(v, name[1:]),) * 2) for v in untyped(name[1:])
        ]
    return []


def typed(value, name):
    return '(%s)::"%s"' % (value, name)
