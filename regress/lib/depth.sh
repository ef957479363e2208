# shellcheck shell=bash
# Sourced by test runners. By default a tier runs a sample of its tests.
# SKAIDB_FULL=1 (contrib/check --full) asks for all of them, and so does
# SKAIDB_LONG=1 (--long).

full() {
	[[ ${SKAIDB_FULL:-0} == 1 || ${SKAIDB_LONG:-0} == 1 ]]
}

# The sample depends on this number, which comes from the product's source. So
# a commit that only repairs a test runs the sample in which the test failed.
if [[ -z ${SKAIDB_ROTATION:-} ]]; then
	SKAIDB_ROTATION=$(git -C "${BASH_SOURCE[0]%/*}" ls-tree -d --full-tree HEAD 2>/dev/null |
		grep -vwE 'contrib|doc|regress' | sha1sum)
	SKAIDB_ROTATION=$((16#0${SKAIDB_ROTATION:0:6}))
fi
export SKAIDB_ROTATION

# Whether an optional test may start, if SECONDS must remain for other tests.
# contrib/check sets SKAIDB_DEADLINE, in seconds since the epoch.
time_remains() { # SECONDS
	[[ -z ${SKAIDB_DEADLINE:-} ]] || ((EPOCHSECONDS + $1 < SKAIDB_DEADLINE))
}

# Prints every Nth line of its input. N consecutive rotations cover all lines.
every() { # N
	awk -v n="$1" -v rotation="$SKAIDB_ROTATION" '(NR + rotation) % n == 0'
}

# Prints the lines of its input in an order that depends only on the rotation.
rotated() {
	python3 -c 'import random, sys
lines = sys.stdin.readlines()
random.Random(sys.argv[1]).shuffle(lines)
sys.stdout.writelines(lines)' "$SKAIDB_ROTATION"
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
