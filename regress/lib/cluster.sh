# Sourced by test runners: clusters of real processes under a directory of the
# test's own, on ports of its own, ended when the test ends.
#
#   cluster_start NAME [contrib/start options]   sets PGHOST, PGPORT, PGUSER ...
#   cluster_stop NAME
#   wait_for SECONDS COMMAND...                  polls until it succeeds

: "${TEST_TMP:=$(mktemp -d "${TMPDIR:-/tmp}/skaidb-test.XXXXXX")}"
export TEST_TMP
# Many clusters run at once, and a small cache makes the engine evict.
export SKAIDB_STORAGE_CACHE=${SKAIDB_STORAGE_CACHE:-64MB}
# A small machine would get one worker, and test nothing between workers.
export SKAIDB_THREADS=${SKAIDB_THREADS:-2}
cluster_top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
declare -A cluster_dirs=()

wait_for() {
	local end=$((SECONDS + $1))
	shift
	until "$@" >/dev/null 2>&1; do
		[[ $SECONDS -ge $end ]] && return 1
		read -rt 0.05 <> <(:) || true
	done
}

# A block of ports that nobody listens on.
free_port() {
	/usr/bin/python3 -S - <<'P'
import os, random, socket
first = int(os.environ.get("SKAIDB_FIRST_PORT", 20000))
while True:
    base = random.randrange(first, first + 4000, 20)
    try:
        for p in range(base, base + 20):
            s = socket.socket()
            s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            s.bind(("127.0.0.1", p))
            s.close()
        print(base)
        break
    except OSError:
        pass
P
}

# Later clusters cut their tables into tiny shards, which move while rows are written.
use_tiny_shards() {
	export SKAIDB_SHARDING=range SKAIDB_STORAGE_SHARD_SIZE=4kB
	export SKAIDB_STORAGE_SHUFFLE_SHARDS=on
}

# Runs a command, with tiny shards if the shape is "tiny", and with hashed tables if
# it is "hashed".
in_shape() { # SHAPE COMMAND...
	if [[ $1 == tiny ]]; then
		local SKAIDB_SHARDING SKAIDB_STORAGE_SHARD_SIZE SKAIDB_STORAGE_SHUFFLE_SHARDS
		local -x SKAIDB_MIN_GROUPS=2
		use_tiny_shards
	elif [[ $1 == hashed ]]; then
		local -x SKAIDB_SHARDING=hash
	fi
	"${@:2}"
}

cluster_start() {
	local name=$1 dir=$TEST_TMP/$1 port groups=1 presplit=off
	shift
	port=$(free_port)
	cluster_dirs[$name]=$dir
	# Several nodes get many groups, so that two-phase commit is tested too.
	[[ " $* " == *" --nodes "[2-9]" "* ]] && groups=16
	groups=${SKAIDB_MIN_GROUPS:-$groups}
	[[ $groups -gt 1 && -z ${SKAIDB_STORAGE_SHUFFLE_SHARDS:-} ]] && presplit=on
	# The expected outputs are those of the locale C.
	SKAIDB_MIN_GROUPS=$groups SKAIDB_PRESPLIT_TABLES=$presplit \
		SKAIDB_LOCALE=${SKAIDB_LOCALE:-C} \
		"$cluster_top/contrib/start" --no-build --detach --dir "$dir" \
		--port "$port" "$@" >"$TEST_TMP/$name.start.log" 2>&1 || {
		cat "$TEST_TMP/$name.start.log" "$dir"/*.log 2>/dev/null
		return 1
	}
	export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres
	export PGDATABASE=postgres PGCONNECT_TIMEOUT=10
	unset PGPASSWORD PGOPTIONS PGAPPNAME
}

cluster_stop() {
	"$cluster_top/contrib/start" --stop --dir "${cluster_dirs[$1]}" \
		>/dev/null 2>&1
	unset "cluster_dirs[$1]"
}

cluster_cleanup() {
	local name
	for name in "${!cluster_dirs[@]}"; do
		cluster_stop "$name"
	done
	[[ -n ${KEEP:-} ]] || rm -rf "$TEST_TMP"
}
trap cluster_cleanup EXIT
