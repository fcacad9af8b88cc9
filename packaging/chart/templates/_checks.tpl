{{/* The megabytes of a quantity such as 512Mi or 10G. */}}
{{- define "chainring.megabytes" -}}
{{- $units := dict "M" 1 "Mi" 1.048576 "G" 1000 "Gi" 1073.741824 "T" 1000000 "Ti" 1099511.627776 -}}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]+$" .)) | int64 -}}
{{- end -}}

{{/* About how many megabytes of data a node holds with maxmemory auto. */}}
{{- define "chainring.dataMegabytes" -}}
{{- div (mul 3 (include "chainring.megabytes" .Values.nodes.memory)) 5 -}}
{{- end -}}

{{/* Refuses combinations of values that cannot work. values.schema.json checks each value by itself. */}}
{{- define "chainring.checkValues" -}}
{{- $name := include "chainring.name" . -}}
{{- $replicas := int .Values.nodes.replicas -}}
{{- $wanted := int (include "chainring.wantedNodes" .) -}}
{{- $timing := .Values.timing -}}

{{- if not .Values.auth.existingSecret -}}
  {{- fail (printf `auth.existingSecret is missing. Create a Secret, and give its name with --set auth.existingSecret=%s:
  kubectl create secret generic %s --namespace %s --from-literal=%s="$(openssl rand -hex 24)" --from-literal=%s="$(openssl rand -hex 24)"`
    $name $name .Release.Namespace .Values.auth.passwordKey .Values.auth.peerSecretKey) -}}
{{- end -}}
{{- if eq .Values.auth.passwordKey .Values.auth.peerSecretKey -}}
  {{- fail "auth.passwordKey and auth.peerSecretKey must differ, because the peer secret makes its holder an administrator." -}}
{{- end -}}

{{- /* A router's worker has the longest name: NAME-router-HASH-SUFFIX-NUMBER, within 64 characters. */ -}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,34}[a-z0-9])?$" $name) -}}
  {{- fail (printf "The name %s must begin with a letter, and have at most 36 letters, digits and hyphens. Set fullnameOverride." $name) -}}
{{- end -}}

{{- if gt $wanted $replicas -}}
  {{- fail (printf "nodes.wanted (%d) must not be more than nodes.replicas (%d)." $wanted $replicas) -}}
{{- end -}}
{{- if lt $wanted (int .Values.copies) -}}
  {{- fail (printf "%d %s cannot hold %d copies. Raise nodes.replicas or nodes.wanted, or lower copies." $wanted (ternary "node" "nodes" (eq $wanted 1)) (int .Values.copies)) -}}
{{- end -}}

{{- /*
All nodes fill up together, so volumes that are too small would fail for all copies at once. With appendonly null, the
volumes may be those of an existing cluster without a log, and cannot grow. NOTES.txt and the nodes warn instead.
*/ -}}
{{- $disk := mul (include "chainring.dataMegabytes" .) (ternary 4 1 (not (empty .Values.appendonly))) -}}
{{- if lt (int64 (include "chainring.megabytes" .Values.nodes.storage.size)) $disk -}}
  {{- fail (printf "nodes.storage.size must be at least %dM with this nodes.memory and appendonly, or full nodes cannot write their data to disk." $disk) -}}
{{- end -}}

{{- if lt (sub .Values.routers.terminationGracePeriodSeconds .Values.routers.preStopSeconds) 5 -}}
  {{- fail "routers.terminationGracePeriodSeconds must be at least 5 more than routers.preStopSeconds, so that a router can drain." -}}
{{- end -}}

{{- /* The program checks the same when it starts (base/settings/settings_rules.cc). */ -}}
{{- $election := add $timing.heartbeatMs (mul 2 $timing.electionMs) 20 -}}
{{- if le (int64 $timing.leaseMs) $election -}}
  {{- fail (printf "timing.leaseMs must be more than %d, or nodes lose their leases when the leader fails." $election) -}}
{{- end -}}
{{- $failover := add (mul 2 $timing.electionMs) $timing.leaseMs 20 -}}
{{- if le (int64 $timing.requestTimeoutMs) $failover -}}
  {{- fail (printf "timing.requestTimeoutMs must be more than %d, or requests time out during a failover." $failover) -}}
{{- end -}}

{{- if and (ne .Values.tls.authClients "no") (not .Values.tls.existingSecret) -}}
  {{- fail "tls.authClients needs tls.existingSecret." -}}
{{- end -}}

{{- with .Values.backup -}}
  {{- if and .enabled (not $.Values.routers.replicas) -}}
    {{- fail "backup.enabled needs a router, which makes the export. Raise routers.replicas." -}}
  {{- end -}}
  {{- if and .mountInRouters (not .enabled) -}}
    {{- fail "backup.mountInRouters needs backup.enabled." -}}
  {{- end -}}
  {{- if and .mountInRouters (ne .accessMode "ReadWriteMany") (eq $.Values.spread.machines "required") -}}
    {{- fail "backup.mountInRouters needs backup.accessMode=ReadWriteMany, because the routers run on several machines." -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/*
Refuses upgrades that would hang or lose data. `lookup` finds nothing under `helm template`, so these checks protect
only those who run `helm upgrade`.
*/}}
{{- define "chainring.checkUpgrade" -}}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-size" (include "chainring.name" .)) -}}
  {{- $installed := .metadata.annotations -}}
  {{- $replicas := int $.Values.nodes.replicas -}}
  {{- if lt $replicas (int .data.nodes) -}}
    {{- fail (printf "%s nodes hold data, so nodes.replicas cannot be %d yet. First upgrade with nodes.wanted=%d and nodes.replicas=%s, and run `chainring wait --nodes %d`."
      .data.nodes $replicas $replicas .data.nodes $replicas) -}}
  {{- end -}}
  {{- /* The chart cannot see whether an upgrade was finished. A program that does not fit exits, and stops the rollout. */ -}}
  {{- $firstRolling := 32 -}}
  {{- $from := int (get $installed "chainring/wire-version") -}}
  {{- $to := int (index $.Chart.Annotations "chainring/wire-version") -}}
  {{- if lt $from $firstRolling -}}
    {{- if ne $.Values.updateStrategy "OnDelete" -}}
      {{- fail (printf "The cluster has wire version %d, which is from before release 0.3.0, so a rolling update would hang. Follow docs/operations/kubernetes.md, which uses updateStrategy=OnDelete." $from) -}}
    {{- end -}}
  {{- else if and (gt $to (add1 $from)) (ne $.Values.updateStrategy "OnDelete") -}}
    {{- fail (printf "The installed chart has wire version %d, and this one has %d. Upgrade one release at a time, and run `chainring upgrade finish` after each. To skip releases with an outage, follow docs/operations/kubernetes.md, which uses updateStrategy=OnDelete. To undo a rollback, use `helm rollback`." $from $to) -}}
  {{- else if lt $to (sub $from 1) -}}
    {{- fail (printf "The installed chart has wire version %d, and this one has %d. A cluster can go back by only one wire version, and only before `chainring upgrade finish`." $from $to) -}}
  {{- end -}}
  {{- if ne (int (get $installed "chainring/coordinators")) (int $.Values.coordinators.replicas) -}}
    {{- fail (printf "coordinators.replicas cannot be changed after the installation. It is %s." (get $installed "chainring/coordinators")) -}}
  {{- end -}}
  {{- if ne (int (get $installed "chainring/copies")) (int $.Values.copies) -}}
    {{- fail (printf "copies cannot be changed after the installation. It is %s." (get $installed "chainring/copies")) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
