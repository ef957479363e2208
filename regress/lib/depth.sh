# shellcheck shell=bash
# Sourced by test runners. By default a tier runs a sample of its tests.
# SKAIDB_FULL=1 (contrib/check --full) asks for all of them, and so does
# SKAIDB_LONG=1 (--long).

full() {
	[[ ${SKAIDB_FULL:-0} == 1 || ${SKAIDB_LONG:-0} == 1 ]]
}
