# metrics.def -> the table of the manual.
sub(/^METRIC\([A-Z0-9_]+, /, "") {
	kind = tolower($1)
	sub(/,$/, "", kind)
	sub(/_/, " ", kind)
	sub(/^[A-Z_]+, "/, "")
	sub(/"\)$/, "")
	at = match($0, /", "/)
	name = substr($0, 1, at - 1)
	if (kind == "value" || kind == "info" || kind == "peak")
		kind = "gauge"
	else if (kind == "total" || kind == "time total")
		kind = "counter"
	else if (kind == "by member")
		kind = "gauge, by member"
	else if (kind == "by object")
		kind = "gauge, by database, schema and name"
	else if (kind == "ranking")
		kind = "gauge, by database, schema and name"
	else if (kind == "by class")
		kind = "counter, by class"
	if (substr($0, at + 4) == "")
		next
	sub(/[{].*/, "", name)
	printf ".TP\n\\fB%s\\fR (%s)\n%s.\n", name, kind, substr($0, at + 4)
}
