# shellcheck shell=bash
# Sourced by test runners. By default a tier lists the tests of the quick check.
# SKAIDB_FULL=1 (contrib/check --full) asks for all of them, and so does
# SKAIDB_LONG=1 (--long).

long() {
	[[ ${SKAIDB_LONG:-0} == 1 ]]
}

full() {
	[[ ${SKAIDB_FULL:-0} == 1 ]] || long
}

# Runs all tests that the tier lists, and exits with the tier's own verdict. For
# contrib/check one tier is a selection, whose pass has the status 3.
run_tier() { # TIER
	local depth=()
	full && depth=(--full)
	long && depth=(--long)
	"${BASH_SOURCE[0]%/*}/../../contrib/check" "${depth[@]}" --tier "$1"
	exit $(($? == 3 ? 0 : $?))
}

# Prints the program, a tab and the name of each claim in these Python files.
claims_of() { # FILE...
	awk -F '[ (]' -v long="${SKAIDB_LONG:-0}" '
		/^@([a-z0-9_]+_)?claim$/ { wanted = long || $0 != "@long_claim" }
		wanted && /^def / {
			program = FILENAME
			gsub(/.*\/|\.py$/, "", program)
			print program "\t" $2
			wanted = 0
		}' "$@"
}

# Prints the command that repeats a failure, with the settings of this run.
to_repeat() { # COMMAND...
	local name settings=''

	for name in SKAIDB_{BUILD,QUICK,VARIANT,FULL,LONG}; do
		[[ ${!name:-0} == 0 ]] || settings+=$(printf '%s=%q ' "$name" "${!name}")
	done
	echo "to repeat: $settings$*"
}
export -f to_repeat
