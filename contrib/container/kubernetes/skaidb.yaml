# Generated from contrib/container/chart by contrib/dev/manifests. Do not edit.
---
# Source: skaidb/templates/nodes.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: skaidb-node
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: node}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7433}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: "skaidb"}
            matchExpressions:
              - {key: app.kubernetes.io/component, operator: In, values: [node, gateway, controller]}
    - ports: [{port: 7481}]
      from: [{"namespaceSelector":{},"podSelector":{"matchLabels":{"app.kubernetes.io/name":"prometheus"}}}]

---
# Source: skaidb/templates/gateways.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: skaidb-gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: gateway}

---
# Source: skaidb/templates/nodes.yaml
# Three replicas keep their quorum without one node.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: skaidb-node
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: node}
---
# Source: skaidb/templates/controller.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: skaidb-controller
---
# Source: skaidb/templates/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: "skaidb"
data:
  # The nodes that create the cluster, and through which all others find it.
  nodes: skaidb-node-0.skaidb-node:7433,skaidb-node-1.skaidb-node:7433,skaidb-node-2.skaidb-node:7433
  pg_hba.conf: |
    local all all     peer
    host  all all all scram-sha-256
  start: |
    #!/usr/bin/env bash
    # Starts a node or a gateway in a pod, and reloads it when a mounted file changes.
    # Usage: start node | gateway
    set -euo pipefail

    # The certificates, keys and rules that the program's settings name.
    checksums() {
    	local name
    	for name in "${!SKAIDB_@}"; do
    		[[ $name != *_FILE || ${!name} != /etc/* ]] || cksum "${!name}" 2>&1 || true
    	done
    }

    reload_on_change() { # CHECKSUMS
    	local before=$1 now
    	while sleep 10; do
    		now=$(checksums)
    		[[ $now == "$before" ]] || kill -HUP $$
    		before=$now
    	done
    }

    another_node_exists() {
    	local address
    	for address in ${SKAIDB_JOIN//,/ }; do
    		[[ $address != "$SKAIDB_ADVERTISE" ]] || continue
    		! getent hosts "${address%:*}" >/dev/null || return 0
    	done
    	return 1
    }

    # A new StatefulSet has one pod until the controller scales it. That pod can do nothing
    # alone, and must leave its volume empty in case a restore needs it.
    if [[ $1 == node && ! -e $PGDATA/skaidb ]] && ! another_node_exists; then
    	echo "start: the volume is empty; waiting for the pod of another node" >&2
    	trap 'exit 1' TERM
    	until another_node_exists; do sleep 1; done
    fi
    reload_on_change "$(checksums)" &
    exec skaidb-entrypoint "$@"
  controller: |
    #!/usr/bin/env bash
    # Updates and scales the StatefulSet of the nodes; see doc/manual/kubernetes.md.
    #
    # Kubernetes does not know when a node may stop, so it replaces no pod by itself, and
    # the manifests leave the number of pods to this script. Each pass reads the state anew
    # and takes at most one step, so the script can be killed at any time. Invariants:
    #  1. A running pod is replaced only while skaidb.maintenance says that it may stop.
    #  2. Every claim has a pod until the cluster no longer lists its node.
    #  3. A claim is deleted only after that, and after its pod has ended.
    #
    # Variables: NODES (the StatefulSet), MAX_REPLICAS, INTERVAL, INTERRUPT_UNPROTECTED,
    # RESTORE_JOB, MONITOR_PASSWORD_FILE, PGUSER, and the settings of a gateway.
    set -uo pipefail

    account=/var/run/secrets/kubernetes.io/serviceaccount
    namespace=$(<"$account/namespace")
    server=$KUBERNETES_SERVICE_HOST
    [[ $server != *:* ]] || server=[$server]
    core=api/v1/namespaces/$namespace claims=$core/persistentvolumeclaims/data-$NODES
    statefulset=apis/apps/v1/namespaces/$namespace/statefulsets/$NODES
    mark=skaidb/removing
    export PGHOST=/var/run/postgresql PGDATABASE=postgres
    export PGOPTIONS='-c skaidb_client.internal=on'

    declare -A set object
    gateway='' secrets='' monitor_password='' notes='' reply='' answer=''

    # The log gets the notes of a pass only if they differ from those of the last one.
    note() { notes+="controller: $*"$'\n'; }

    # ---- the API server ----

    # Sets "reply". Returns 4 if the object does not exist, and 1 for any other failure.
    request() { # METHOD PATH [JSON]
    	local type=application/json status
    	[[ $1 != PATCH ]] || type=application/merge-patch+json
    	reply=$(curl -sS --noproxy '*' --max-time 20 --cacert "$account/ca.crt" -X "$1" \
    		-H @- -H 'Accept: application/yaml' -H "Content-Type: $type" \
    		${3:+--data "$3"} -w '%{http_code}' \
    		"https://$server:$KUBERNETES_SERVICE_PORT/$2" 2>&1 \
    		<<<"Authorization: Bearer $(<"$account/token")")
    	status=${reply: -3} reply=${reply%???}
    	[[ $status != 2?? ]] || return 0
    	[[ $status != 404 || $1 != GET ]] || return 4
    	note "$1 $2 failed with status $status:" \
    		"$(sed -n '/^message: /{s///; N; s/\n  */ /; s/\n.*//; p;}; /^curl: /p' <<<"$reply")"
    	return 1
    }

    # The image has no JSON parser, but the API server writes YAML with sorted keys, each on
    # a line of its own. This prints "PATH VALUE" for each, and "is.TYPE STATUS" for each
    # condition. The further lines of a long string are indented below its key.
    flatten() {
    	awk '/[^ ]/ {
    		match($0, /^[ -]*/)
    		depth = RLENGTH / 2
    		key = value = substr($0, RLENGTH + 1)
    		sub(/[: ].*/, "", key)
    		sub(/^[^:]*: ?"?/, "", value)
    		sub(/"$/, "", value)
    		at = path[depth] = (depth ? path[depth - 1] "." : "") key
    		if (at == "status.conditions.status") status = value
    		if (at == "status.conditions.type") print "is." value, status
    		if (at ~ /^(metadata|spec|status)\./ && at !~ /managedFields|\.template\./)
    			print at, value
    	}'
    }

    # Fills the array with the object's fields. Returns as "request" does.
    get() { # ARRAY PATH
    	local -n fields=$1
    	local key value
    	fields=()
    	request GET "$2" || return
    	# shellcheck disable=SC2034 # it refers to the caller's array
    	while read -r key value; do fields["$key"]=$value; done < <(flatten <<<"$reply")
    }

    # Succeeds only if the API server says so.
    is_absent() { # PATH
    	request GET "$1"
    	[[ $? == 4 ]]
    }

    # The change fails if the StatefulSet has changed since this pass read it.
    set_replicas() { # COUNT
    	local version=${set[metadata.resourceVersion]}
    	note "scaling from $replicas to $1 pods"
    	request PATCH "$statefulset/scale" \
    		"{\"metadata\": {\"resourceVersion\": \"$version\"}, \"spec\": {\"replicas\": $1}}"
    }

    set_mark() { # ORDINAL JSON_VALUE
    	request PATCH "$claims-$1" "{\"metadata\": {\"annotations\": {\"$mark\": $2}}}"
    }

    # ---- the cluster ----

    # With a gateway of its own the controller needs no password, and works while the other
    # gateways are not ready or are of a release without skaidb.maintenance. It leaves
    # backups to them, because its pod need not have their credentials.
    start_gateway() {
    	[[ -z $gateway ]] || ! kill -0 "$gateway" 2>/dev/null || return 0
    	echo 'local all all trust' >/tmp/pg_hba.conf
    	skaidb-gateway --listen="unix:$PGHOST/.s.PGSQL.5432" --hba-file=/tmp/pg_hba.conf \
    		--http-listen= --proxy-from= --archive= --backup-schedule= --drain-delay=0 \
    		--s3-endpoint= --threads=1 --log-level=warn &
    	gateway=$!
    	for _ in 1 2 3 4 5; do
    		sleep 1
    		! pg_isready -q || return 0
    	done
    }

    stop_gateway() {
    	[[ -z $gateway ]] || { kill "$gateway" 2>/dev/null && wait "$gateway"; }
    	gateway=''
    }

    # Runs the standard input, and sets "answer".
    sql() { # [PSQL_OPTION]...
    	start_gateway
    	answer=$(timeout 60 psql -XAtqw -F ' ' -v ON_ERROR_STOP=1 "$@" 2>/tmp/errors) && return
    	note "waiting for the cluster: $(tr -s '\n\t' ' ' </tmp/errors)"
    	return 1
    }

    # A node is known by its address, because ALTER NODE can change its name.
    node_sql() { # ORDINAL
    	sql -v address="$NODES-$1.$NODES:7433" -v pattern="$NODES-%.$NODES:7433"
    }

    may_stop() { # ORDINAL INTERRUPT_UNPROTECTED
    	node_sql "$1" <<-END || return
    		SELECT min(reason) FROM skaidb.maintenance WHERE address = :'address'
    		    AND NOT may_stop AND (groups_waiting > 0 OR NOT $2);
    	END
    	[[ -n $answer ]] || return 0
    	note "$NODES-$1 may not stop yet: $answer"
    	return 1
    }

    # ---- scaling ----
    # These functions return 0 if an update may go on.

    remove_member() { # ORDINAL STATE ALIAS
    	if [[ $2 != leaving ]]; then
    		# The removal moves the tables with fewer replicas too.
    		may_stop "$1" true || return 0
    		sql -v alias="$3" <<<"ALTER CLUSTER REMOVE NODE :'alias'" || return 0
    	fi
    	note "draining $NODES-$1"
    	return 1
    }

    keep_member() { # ORDINAL STATE ALIAS
    	note "cancelling the removal of $NODES-$1, which is $2"
    	case $2 in
    	leaving) sql -v alias="$3" <<<"ALTER CLUSTER ADD NODE :'alias'" ;;
    	up) set_mark "$1" null ;;
    	*) return 0 ;;
    	esac
    	return 1
    }

    # The mark on the claim outlasts both this process and the node's entry in the catalog.
    continue_removal() { # ORDINAL
    	local last=$1 others state alias
    	node_sql "$last" <<-'END' || return 0
    		WITH node AS (SELECT * FROM skaidb.cluster WHERE address LIKE :'pattern')
    		SELECT others, state, alias
    		FROM (SELECT count(*) AS others FROM node
    		      WHERE address <> :'address' AND state = 'up') AS counted
    		LEFT JOIN node ON address = :'address' ORDER BY id DESC LIMIT 1;
    	END
    	read -r others state alias <<<"$answer"
    	if [[ -n $state ]] && ((replicas <= last)); then
    		set_replicas $((last + 1))
    	elif [[ -n $state ]] && ((wanted > last)); then
    		keep_member "$last" "$state" "$alias"
    		return
    	elif [[ -n $state ]]; then
    		remove_member "$last" "$state" "$alias"
    		return
    	elif ((others < 3)); then
    		# The answer may come from an outdated catalog, or from another cluster.
    		note "keeping $NODES-$last until three other nodes are up"
    		return 0
    	elif ((replicas > last)); then
    		set_replicas "$last"
    	elif is_absent "$core/pods/$NODES-$last"; then
    		note "deleting the claim of $NODES-$last, which has left the cluster"
    		request DELETE "$claims-$last"
    	else
    		note "waiting for $NODES-$last to end"
    	fi
    	return 1
    }

    scale() {
    	local count=$replicas
    	while ((count < MAX_REPLICAS)); do
    		request GET "$claims-$count"
    		case $? in
    		0) count=$((count + 1)) ;;
    		4) break ;;
    		*) return 1 ;;
    		esac
    	done
    	object=()
    	((count == 0)) || get object "$claims-$((count - 1))" || [[ $? == 4 ]] || return 1
    	if [[ -v object[metadata.annotations.$mark] ]]; then
    		continue_removal $((count - 1))
    		return
    	elif ((replicas < count || replicas < wanted)); then
    		set_replicas $((count > wanted ? count : wanted))
    	elif ((count > wanted)); then
    		note "removing $NODES-$((count - 1))"
    		set_mark $((count - 1)) '"true"'
    	else
    		return 0
    	fi
    	return 1
    }

    # Returns 0 once the first node runs on the restored volume. It starts before the
    # others, which could take the only machine or zone that has this volume.
    await_restore() {
    	[[ -n $RESTORE_JOB ]] && ((replicas <= 1)) || return 0
    	get object "apis/batch/v1/namespaces/$namespace/jobs/$RESTORE_JOB" || [[ $? == 4 ]] ||
    		return 1
    	if ! is_absent "$claims-1"; then
    		note "a restore needs new volumes: delete the nodes' claims, or unset restore.from"
    	elif [[ ${object[is.Complete]:-} != True ]]; then
    		note "waiting for the job $RESTORE_JOB${object[is.Failed]:+, which has failed}"
    	elif ((replicas == 0)); then
    		set_replicas 1
    		return 1
    	else
    		note "waiting for $NODES-0 to start with the restored data"
    		get object "$core/pods/$NODES-0" && [[ ${object[is.Ready]:-} == True ]]
    		return
    	fi
    	# The StatefulSet creates the claim, which its pod must then leave to the job.
    	((replicas == 0)) || ! request GET "$claims-0" || set_replicas 0
    	return 1
    }

    # ---- updates ----

    # Fills the caller's arrays with ordinals, the highest first. Outdated pods are in
    # "ready", "unready" or "stopped". Pods that are missing, ending, or updated and not yet
    # ready are in "awaited".
    classify_pods() {
    	local i
    	for ((i = replicas - 1; i >= 0; i--)); do
    		get object "$core/pods/$NODES-$i" || [[ $? == 4 ]] || return 1
    		versions[i]=${object[metadata.resourceVersion]:-}
    		if [[ -z ${versions[i]} || -v object[metadata.deletionTimestamp] ]]; then
    			awaited+=("$i")
    		elif [[ ${object[metadata.labels.controller-revision-hash]} == "$revision" ]]; then
    			[[ ${object[is.Ready]:-} == True ]] || awaited+=("$i")
    		elif [[ ${object[is.Ready]:-} == True ]]; then
    			ready+=("$i")
    		elif [[ -v object[status.containerStatuses.state.running] ]]; then
    			unready+=("$i")
    		else
    			stopped+=("$i")
    		fi
    	done
    }

    # Both fail if the pod has changed since this pass read it.
    precondition() { echo "{\"preconditions\": {\"resourceVersion\": \"${versions[$1]}\"}}"; }

    delete_pod() { # ORDINAL
    	note "replacing $NODES-$1, which is not ready"
    	request DELETE "$core/pods/$NODES-$1" "$(precondition "$1")"
    }

    # An eviction counts against the disruption budget, so a machine that is being drained
    # cannot take a second pod at the same time.
    evict_pod() { # ORDINAL
    	note "replacing $NODES-$1"
    	request POST "$core/pods/$NODES-$1/eviction" "{\"apiVersion\": \"policy/v1\",
    		\"kind\": \"Eviction\", \"metadata\": {\"name\": \"$NODES-$1\"},
    		\"deleteOptions\": $(precondition "$1")}"
    }

    update() {
    	local revision=${set[status.updateRevision]:-} i
    	local ready=() unready=() stopped=() awaited=() versions=()
    	if [[ ${set[status.observedGeneration]:-} != "${set[metadata.generation]}" ]]; then
    		note "waiting for Kubernetes to notice the change of $NODES"
    		return
    	elif ((${set[status.updatedReplicas]:-0} == replicas)); then
    		((${set[status.readyReplicas]:-0} == replicas)) || note "a node is not ready"
    		return
    	fi
    	classify_pods || return
    	# A pod that does not run has no vote, and the update may be its cure. But while an
    	# updated pod is not ready, the update may be the fault.
    	if ((${#stopped[@]} && (!${#awaited[@]} || !${set[status.readyReplicas]:-0}))); then
    		for i in "${stopped[@]}"; do delete_pod "$i"; done
    	elif ((${#awaited[@]})); then
    		note "the update waits for $NODES-${awaited[0]} to become ready"
    	elif ((${#unready[@]})); then
    		for i in "${unready[@]}"; do
    			! may_stop "$i" "$INTERRUPT_UNPROTECTED" || { delete_pod "$i"; return; }
    		done
    	elif ((${set[status.availableReplicas]:-0} < replicas)); then
    		note "the update waits until all pods have been ready for minReadySeconds"
    	elif ((${#ready[@]})); then
    		may_stop "${ready[0]}" "$INTERRUPT_UNPROTECTED" && evict_pod "${ready[0]}"
    	fi
    }

    # ---- monitoring ----

    # The password passes through the environment, so no command line has it. A standby
    # has its primary's role.
    provide_monitor_role() {
    	local password
    	[[ -s $MONITOR_PASSWORD_FILE ]] && ((${set[status.readyReplicas]:-0})) || return 0
    	password=$(<"$MONITOR_PASSWORD_FILE")
    	password=${password%$'\r'}
    	[[ $password != "$monitor_password" ]] || return 0
    	PASSWORD=$password sql <<-'END' || return
    		\getenv password PASSWORD
    		SELECT to_regrole('skaidb_monitor') IS NULL AS missing, pg_is_in_recovery() AS follows \gset
    		\if :follows
    		    \quit
    		\endif
    		\if :missing
    		    CREATE ROLE skaidb_monitor LOGIN IN ROLE pg_monitor;
    		\endif
    		ALTER ROLE skaidb_monitor PASSWORD :'password';
    	END
    	monitor_password=$password
    	note "the role skaidb_monitor has the password of its secret"
    }

    # ---- main ----

    # The gateway runs as long as the controller waits for something. With a replaced
    # cluster key or certificate it would wait forever.
    follow_secrets() {
    	local before=$secrets
    	secrets=$(cksum /etc/skaidb*/*.{key,crt} 2>&1)
    	[[ $secrets == "$before" ]] || stop_gateway
    }

    pass() {
    	local replicas wanted
    	get set "$statefulset" || { note "could not read the StatefulSet $NODES"; return; }
    	replicas=${set[spec.replicas]} wanted=${set[metadata.annotations.skaidb/replicas]:-}
    	if [[ ! $wanted =~ ^(0|[3-9]|[1-9][0-9]{1,3})$ ]] || ((wanted > MAX_REPLICAS)); then
    		note "the annotation skaidb/replicas must be 0, or from 3 to $MAX_REPLICAS"
    	elif ((wanted == 0)); then
    		((replicas == 0)) || set_replicas 0
    	elif await_restore; then
    		scale && update
    		provide_monitor_role
    	fi
    }

    trap 'stop_gateway; exit 0' INT TERM
    logged=none
    while true; do
    	notes=''
    	follow_secrets
    	pass
    	[[ $notes == "$logged" ]] || printf %s "${notes:-$'controller: nothing to do\n'}"
    	logged=$notes
    	[[ -n $notes ]] || stop_gateway
    	sleep "$INTERVAL" &
    	wait $!
    done

---
# Source: skaidb/templates/monitoring.yaml
# For a Prometheus in this namespace that may list and watch pods. It must mount the
# monitoring secret at /etc/skaidb-monitoring, and ca.crt in /etc/skaidb-tls.
apiVersion: v1
kind: ConfigMap
metadata:
  name: skaidb-prometheus
data:
  scrape.yml: |
    scrape_configs:
      - job_name: skaidb-gateway
        scheme: https
        tls_config: {ca_file: /etc/skaidb-tls/ca.crt, server_name: "skaidb"}
        basic_auth: {username: skaidb_monitor, password_file: /etc/skaidb-monitoring/password}
        kubernetes_sd_configs:
          - role: pod
            namespaces: {own_namespace: true}
            selectors:
              - role: pod
                label: app.kubernetes.io/name=skaidb,app.kubernetes.io/component=gateway
        relabel_configs:
          - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: http, action: keep}
          - {source_labels: [__meta_kubernetes_pod_name], target_label: instance}
      - job_name: skaidb-storage
        scheme: https
        tls_config: {ca_file: /etc/skaidb-tls/ca.crt, server_name: "skaidb"}
        basic_auth: {username: skaidb_monitor, password_file: /etc/skaidb-monitoring/password}
        kubernetes_sd_configs:
          - role: pod
            namespaces: {own_namespace: true}
            selectors:
              - role: pod
                label: app.kubernetes.io/name=skaidb,app.kubernetes.io/component=node
        relabel_configs:
          - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: http, action: keep}
          - {source_labels: [__meta_kubernetes_pod_name], target_label: instance}

---
# Source: skaidb/templates/controller.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: skaidb-controller
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [skaidb-node]}
  - {apiGroups: [apps], resources: [statefulsets/scale], verbs: [patch], resourceNames: [skaidb-node]}
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, delete]
    resourceNames: ["skaidb-node-0","skaidb-node-1","skaidb-node-2","skaidb-node-3","skaidb-node-4","skaidb-node-5","skaidb-node-6","skaidb-node-7","skaidb-node-8","skaidb-node-9","skaidb-node-10","skaidb-node-11","skaidb-node-12","skaidb-node-13","skaidb-node-14","skaidb-node-15","skaidb-node-16","skaidb-node-17","skaidb-node-18","skaidb-node-19","skaidb-node-20","skaidb-node-21","skaidb-node-22","skaidb-node-23","skaidb-node-24","skaidb-node-25","skaidb-node-26","skaidb-node-27","skaidb-node-28","skaidb-node-29","skaidb-node-30","skaidb-node-31"]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
    resourceNames: ["skaidb-node-0","skaidb-node-1","skaidb-node-2","skaidb-node-3","skaidb-node-4","skaidb-node-5","skaidb-node-6","skaidb-node-7","skaidb-node-8","skaidb-node-9","skaidb-node-10","skaidb-node-11","skaidb-node-12","skaidb-node-13","skaidb-node-14","skaidb-node-15","skaidb-node-16","skaidb-node-17","skaidb-node-18","skaidb-node-19","skaidb-node-20","skaidb-node-21","skaidb-node-22","skaidb-node-23","skaidb-node-24","skaidb-node-25","skaidb-node-26","skaidb-node-27","skaidb-node-28","skaidb-node-29","skaidb-node-30","skaidb-node-31"]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, patch, delete]
    resourceNames: ["data-skaidb-node-0","data-skaidb-node-1","data-skaidb-node-2","data-skaidb-node-3","data-skaidb-node-4","data-skaidb-node-5","data-skaidb-node-6","data-skaidb-node-7","data-skaidb-node-8","data-skaidb-node-9","data-skaidb-node-10","data-skaidb-node-11","data-skaidb-node-12","data-skaidb-node-13","data-skaidb-node-14","data-skaidb-node-15","data-skaidb-node-16","data-skaidb-node-17","data-skaidb-node-18","data-skaidb-node-19","data-skaidb-node-20","data-skaidb-node-21","data-skaidb-node-22","data-skaidb-node-23","data-skaidb-node-24","data-skaidb-node-25","data-skaidb-node-26","data-skaidb-node-27","data-skaidb-node-28","data-skaidb-node-29","data-skaidb-node-30","data-skaidb-node-31"]
---
# Source: skaidb/templates/controller.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: skaidb-controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: skaidb-controller}
subjects:
  - {kind: ServiceAccount, name: "skaidb-controller"}
---
# Source: skaidb/templates/gateways.yaml
# Applications connect to skaidb:5432.
apiVersion: v1
kind: Service
metadata:
  name: "skaidb"
spec:
  type: ClusterIP
  selector: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: gateway}
  ports:
    - {name: sql, port: 5432}
    - {name: http, port: 7480}
---
# Source: skaidb/templates/nodes.yaml
# Gives each node its DNS name. The nodes need each other to become ready, so the names
# must exist before that.
apiVersion: v1
kind: Service
metadata:
  name: skaidb-node
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: node}
  ports:
    - {name: cluster, port: 7433}
    - {name: http, port: 7481}
---
# Source: skaidb/templates/controller.yaml
# Updates and scales the nodes. The database does not depend on it.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: skaidb-controller
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: controller}
  template:
    metadata:
      labels: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: controller}
      annotations:
        skaidb/script: "bfe94393b5d1a4168e8cc23b8823acd95238f0f6ebee572c523a26479d835529"
    spec:
      automountServiceAccountToken: true
      containers:
      - command:
        - bash
        - /etc/skaidb-chart/controller
        env:
        - name: SKAIDB_SEEDS
          valueFrom:
            configMapKeyRef:
              key: nodes
              name: skaidb
        - name: SKAIDB_CLUSTER_ID_FILE
          value: /var/tmp/cluster.id
        - name: SKAIDB_CLUSTER_KEY_FILE
          value: /etc/skaidb/cluster.key
        - name: SKAIDB_DRAIN_DELAY
          value: 5s
        - name: SKAIDB_HBA_FILE
          value: /etc/skaidb-chart/pg_hba.conf
        - name: SKAIDB_HTTP_AUTH
          value: "on"
        - name: SKAIDB_SUPERUSER_RESERVED_CONNECTIONS
          value: "3"
        - name: SKAIDB_TLS_CA_FILE
          value: /etc/skaidb-tls/ca.crt
        - name: SKAIDB_TLS_CERT_FILE
          value: /etc/skaidb-tls/tls.crt
        - name: SKAIDB_TLS_CLIENTS
          value: required
        - name: SKAIDB_TLS_CLUSTER
          value: required
        - name: SKAIDB_TLS_HTTP
          value: "on"
        - name: SKAIDB_TLS_KEY_FILE
          value: /etc/skaidb-tls/tls.key
        - name: NODES
          value: skaidb-node
        - name: MAX_REPLICAS
          value: "32"
        - name: INTERVAL
          value: "5"
        - name: INTERRUPT_UNPROTECTED
          value: "false"
        - name: RESTORE_JOB
          value: ""
        - name: MONITOR_PASSWORD_FILE
          value: /etc/skaidb-monitoring/password
        - name: PGUSER
          value: postgres
        image: skaidb
        imagePullPolicy: IfNotPresent
        name: controller
        resources:
          limits:
            memory: 1Gi
          requests:
            cpu: 50m
            memory: 256Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /etc/skaidb
          name: secret
          readOnly: true
        - mountPath: /etc/skaidb-tls
          name: tls
          readOnly: true
        - mountPath: /etc/skaidb-chart
          name: chart
          readOnly: true
        - mountPath: /var/run/postgresql
          name: run
        - mountPath: /tmp
          name: tmp
        - mountPath: /etc/skaidb-monitoring
          name: monitoring
          readOnly: true
        - mountPath: /var/tmp
          name: spill
      enableServiceLinks: false
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: skaidb-controller
      volumes:
      - name: secret
        secret:
          defaultMode: 288
          items:
          - key: cluster.key
            path: cluster.key
          secretName: skaidb
      - name: tls
        secret:
          defaultMode: 288
          secretName: skaidb-tls
      - configMap:
          name: skaidb
        name: chart
      - emptyDir: {}
        name: run
      - emptyDir: {}
        name: tmp
      - name: monitoring
        secret:
          defaultMode: 288
          optional: true
          secretName: skaidb-monitoring
      - emptyDir: {}
        name: spill

---
# Source: skaidb/templates/gateways.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: skaidb-gateway
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: gateway}
  template:
    metadata:
      labels: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: gateway}
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - gateway
        command:
        - bash
        - /etc/skaidb-chart/start
        env:
        - name: SKAIDB_SEEDS
          valueFrom:
            configMapKeyRef:
              key: nodes
              name: skaidb
        - name: SKAIDB_CLUSTER_ID_FILE
          value: /var/tmp/cluster.id
        - name: SKAIDB_CLUSTER_KEY_FILE
          value: /etc/skaidb/cluster.key
        - name: SKAIDB_DRAIN_DELAY
          value: 5s
        - name: SKAIDB_HBA_FILE
          value: /etc/skaidb-chart/pg_hba.conf
        - name: SKAIDB_HTTP_AUTH
          value: "on"
        - name: SKAIDB_SUPERUSER_RESERVED_CONNECTIONS
          value: "3"
        - name: SKAIDB_TLS_CA_FILE
          value: /etc/skaidb-tls/ca.crt
        - name: SKAIDB_TLS_CERT_FILE
          value: /etc/skaidb-tls/tls.crt
        - name: SKAIDB_TLS_CLIENTS
          value: required
        - name: SKAIDB_TLS_CLUSTER
          value: required
        - name: SKAIDB_TLS_HTTP
          value: "on"
        - name: SKAIDB_TLS_KEY_FILE
          value: /etc/skaidb-tls/tls.key
        - name: POSTGRES_PASSWORD_FILE
          value: /etc/skaidb/password
        image: skaidb
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /healthz
            port: http
            scheme: HTTPS
          timeoutSeconds: 5
        name: gateway
        ports:
        - containerPort: 5432
          name: sql
        - containerPort: 7480
          name: http
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
            scheme: HTTPS
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          limits:
            memory: 2Gi
          requests:
            cpu: 500m
            memory: 2Gi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 43200
          httpGet:
            path: /healthz
            port: http
            scheme: HTTPS
          periodSeconds: 2
        volumeMounts:
        - mountPath: /etc/skaidb
          name: secret
          readOnly: true
        - mountPath: /etc/skaidb-tls
          name: tls
          readOnly: true
        - mountPath: /etc/skaidb-chart
          name: chart
          readOnly: true
        - mountPath: /var/run/postgresql
          name: run
        - mountPath: /tmp
          name: tmp
        - mountPath: /docker-entrypoint-initdb.d
          name: scripts
          readOnly: true
        - mountPath: /var/tmp
          name: spill
      enableServiceLinks: false
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: gateway
            app.kubernetes.io/name: skaidb
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - name: secret
        secret:
          defaultMode: 288
          items:
          - key: cluster.key
            path: cluster.key
          - key: password
            path: password
          secretName: skaidb
      - name: tls
        secret:
          defaultMode: 288
          secretName: skaidb-tls
      - configMap:
          name: skaidb
        name: chart
      - emptyDir: {}
        name: run
      - emptyDir: {}
        name: tmp
      - configMap:
          name: skaidb-initdb
          optional: true
        name: scripts
      - emptyDir: {}
        name: spill
---
# Source: skaidb/templates/nodes.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: skaidb-node
  annotations:
    # The controller sets spec.replicas to this, and first drains the nodes that go.
    skaidb/replicas: "3"
spec:
  serviceName: skaidb-node
  # No node becomes ready alone, so they cannot start one after the other.
  podManagementPolicy: Parallel
  # The controller replaces each pod when its node may stop.
  updateStrategy: {type: OnDelete}
  minReadySeconds: 30
  selector:
    matchLabels: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: "skaidb", app.kubernetes.io/component: node}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/component: node
                app.kubernetes.io/name: skaidb
            topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      containers:
      - args:
        - node
        command:
        - bash
        - /etc/skaidb-chart/start
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: SKAIDB_ADVERTISE
          value: $(POD_NAME).skaidb-node:7433
        - name: SKAIDB_ZONE
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['topology.kubernetes.io/zone']
        - name: SKAIDB_JOIN
          valueFrom:
            configMapKeyRef:
              key: nodes
              name: skaidb
        - name: SKAIDB_CLUSTER_KEY_FILE
          value: /etc/skaidb/cluster.key
        - name: SKAIDB_HTTP_AUTH
          value: "on"
        - name: SKAIDB_TLS_CA_FILE
          value: /etc/skaidb-tls/ca.crt
        - name: SKAIDB_TLS_CERT_FILE
          value: /etc/skaidb-tls/tls.crt
        - name: SKAIDB_TLS_CLUSTER
          value: required
        - name: SKAIDB_TLS_HTTP
          value: "on"
        - name: SKAIDB_TLS_KEY_FILE
          value: /etc/skaidb-tls/tls.key
        image: skaidb
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /healthz
            port: http
            scheme: HTTPS
          timeoutSeconds: 5
        name: node
        ports:
        - containerPort: 7433
          name: cluster
        - containerPort: 7481
          name: http
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
            scheme: HTTPS
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          limits:
            memory: 4Gi
          requests:
            cpu: "1"
            memory: 4Gi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 360
          httpGet:
            path: /healthz
            port: http
            scheme: HTTPS
          periodSeconds: 5
        volumeMounts:
        - mountPath: /etc/skaidb
          name: secret
          readOnly: true
        - mountPath: /etc/skaidb-tls
          name: tls
          readOnly: true
        - mountPath: /etc/skaidb-chart
          name: chart
          readOnly: true
        - mountPath: /var/run/postgresql
          name: run
        - mountPath: /tmp
          name: tmp
        - mountPath: /var/lib/postgresql/data
          name: data
      enableServiceLinks: false
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: node
            app.kubernetes.io/name: skaidb
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
      volumes:
      - name: secret
        secret:
          defaultMode: 288
          items:
          - key: cluster.key
            path: cluster.key
          secretName: skaidb
      - name: tls
        secret:
          defaultMode: 288
          secretName: skaidb-tls
      - configMap:
          name: skaidb
        name: chart
      - emptyDir: {}
        name: run
      - emptyDir: {}
        name: tmp
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: "50Gi"}
