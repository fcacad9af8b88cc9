{{/*
The environment of a role's container, which holds all its settings. Takes a dict with `top`, `role` and `grace`.
Nothing here may depend on the number of nodes or routers, or scaling would restart the pods.
*/}}
{{- define "chainring.environment" -}}
{{- $values := .top.Values -}}
{{- $own := get $values (printf "%ss" .role) -}}
{{- $port := include "chainring.port" .role -}}

{{- /* A name would still lead to the previous pod for as long as name servers cache it, so pods announce addresses. */ -}}
{{- $fields := dict "CHAINRING_NAME" "metadata.name" "CHAINRING_ANNOUNCE_HOST" "status.podIP" -}}

{{- /* CHAINRING_PORT is for the commands that an operator runs in the pod. */ -}}
{{- $fixed := dict
  "CHAINRING_PORT" $port
  "CHAINRING_HTTP_PORT" (add $port 1000)
  "CHAINRING_DIR" "/data"
  "CHAINRING_COORDINATORS" (include "chainring.coordinators" .top)
  "CHAINRING_REQUIREPASS_FILE" "/etc/chainring-auth/password"
  "CHAINRING_PEER_SECRET_FILE" "/etc/chainring-auth/peer-secret"
  "CHAINRING_MAXMEMORY_POLICY" $values.maxmemoryPolicy
  "CHAINRING_HEARTBEAT_MS" $values.timing.heartbeatMs
  "CHAINRING_ELECTION_MS" $values.timing.electionMs
  "CHAINRING_LEASE_MS" $values.timing.leaseMs
  "CHAINRING_REQUEST_TIMEOUT_MS" $values.timing.requestTimeoutMs
  "CHAINRING_STOP_WITHIN" (sub .grace ($own.preStopSeconds | default 0))
  "CHAINRING_TLS_CLUSTER" (or $values.tls.cluster (not (empty $values.tls.existingSecret)))
-}}
{{- if kindIs "bool" $values.appendonly -}}
  {{- $_ := set $fixed "CHAINRING_APPENDONLY" $values.appendonly -}}
{{- else if eq .role "coordinator" -}}
  {{- /* Only the cluster knows whether it is new. Under `helm template`, every upgrade looks like an installation. */ -}}
  {{- $_ := set $fixed "CHAINRING_INITIAL_APPENDONLY" (include "chainring.newClusterLogs" .top) -}}
{{- end -}}
{{- if eq .role "coordinator" -}}
  {{- /* Every cluster has at least `copies` nodes. Further ones join by themselves. */ -}}
  {{- $_ := set $fixed "CHAINRING_INITIAL_NODES" $values.copies -}}
  {{- $_ = set $fixed "CHAINRING_COPIES" $values.copies -}}
  {{- $_ = set $fixed "CHAINRING_NODE_COUNT_FILE" "/etc/chainring-size/nodes" -}}
  {{- $_ = set $fixed "CHAINRING_READMIT_COORDINATOR" $own.readmit -}}
{{- else -}}
  {{- $_ := set $fixed "CHAINRING_WORKERS" $own.workers -}}
{{- end -}}
{{- if eq .role "node" -}}
  {{- $_ := set $fixed "CHAINRING_JOIN" true -}}
{{- end -}}
{{- if and (eq .role "router") ($values.backup).mountInRouters -}}
  {{- $_ := set $fixed "CHAINRING_DIR" "/backups" -}}
{{- end -}}
{{- if ne .role "coordinator" -}}
  {{- $_ := set $fields "CHAINRING_FAILURE_HOST" "spec.nodeName" -}}
  {{- if $values.nodes.zoneFromPodLabel -}}
    {{- $_ = set $fields "CHAINRING_FAILURE_ZONE" "metadata.labels['topology.kubernetes.io/zone']" -}}
  {{- end -}}
{{- end -}}
{{- if $values.tls.existingSecret -}}
  {{- $_ := set $fixed "CHAINRING_TLS_CERT_FILE" "/etc/chainring-tls/tls.crt" -}}
  {{- $_ = set $fixed "CHAINRING_TLS_KEY_FILE" "/etc/chainring-tls/tls.key" -}}
  {{- $_ = set $fixed "CHAINRING_TLS_AUTH_CLIENTS" $values.tls.authClients -}}
  {{- if ne $values.tls.authClients "no" -}}
    {{- $_ = set $fixed "CHAINRING_TLS_CA_CERT_FILE" "/etc/chainring-tls/ca.crt" -}}
  {{- end -}}
  {{- if include "chainring.onlyTls" .top -}}
    {{- $_ = set $fixed "CHAINRING_TLS_PORT" $port -}}
  {{- end -}}
{{- end -}}

{{- $free := dict "CHAINRING_BIND" "0.0.0.0" "CHAINRING_MAXMEMORY" "auto" -}}
{{- range $settings := list $values.settings $own.settings -}}
  {{- range $name, $value := $settings -}}
    {{- $variable := printf "CHAINRING_%s" ($name | upper | replace "-" "_") -}}
    {{- if regexMatch "^(requirepass|masterauth|peer-secret|tls-key-file-pass)" $name -}}
      {{- fail (printf "The setting %s is a secret, and must not be a value. Use auth.existingSecret." $name) -}}
    {{- end -}}
    {{- if or (hasKey $fixed $variable) (hasKey $fields $variable) (hasSuffix "appendonly" $name) -}}
      {{- fail (printf "The chart sets %s itself. Take it out of `settings`, and see values.yaml." $name) -}}
    {{- end -}}
    {{- $_ := set $free $variable $value -}}
  {{- end -}}
{{- end -}}

{{- if and (eq .role "router") (not ($values.backup).mountInRouters) -}}
  {{- /* The router spools backups in /data. SAVE fails, instead of writing a file that vanishes with the pod. */ -}}
  {{- $_ := set $free "CHAINRING_DBFILENAME" "none" -}}
{{- end -}}

{{- range $variable, $path := $fields }}
- name: {{ $variable }}
  valueFrom:
    fieldRef:
      fieldPath: {{ $path }}
{{- end }}
{{- range $variable, $value := merge $fixed $free }}
- name: {{ $variable }}
  value: {{ include "chainring.settingText" $value | quote }}
{{- end }}
{{- end -}}

{{/*
Whether a new cluster keeps a log if appendonly is null: yes or no. It is the rule of `initial-appendonly auto`, which
the coordinators cannot apply themselves, because they do not get nodes.settings.
*/}}
{{- define "chainring.newClusterLogs" -}}
{{- $settings := mergeOverwrite (deepCopy .Values.settings) (deepCopy .Values.nodes.settings) -}}
{{- $isCache := and (hasPrefix "allkeys-" .Values.maxmemoryPolicy) (empty (get $settings "evict-only")) -}}
{{- $savesNothing := has (get $settings "save-on-stop" | toString | lower) (list "no" "false") -}}
{{- ternary "no" "yes" (or $isCache $savesNothing) -}}
{{- end -}}

{{/* Helm reads numbers as floats, and would write a million as 1e+06. Kubernetes would expand $(NAME) in a text. */}}
{{- define "chainring.settingText" -}}
{{- if kindIs "bool" . }}{{ ternary "yes" "no" . }}
{{- else if kindIs "string" . }}{{ replace "$" "$$" . }}
{{- else if kindIs "slice" . }}{{ join "," . | replace "$" "$$" }}
{{- else }}{{ int64 . }}
{{- end -}}
{{- end -}}
