{{/* Names and labels. A template that takes a dict gets the root context as `top`, and the role as `role`. */}}

{{- define "chainring.name" -}}
{{- $usual := ternary .Release.Name (printf "%s-chainring" .Release.Name) (contains "chainring" .Release.Name) -}}
{{- .Values.fullnameOverride | default $usual -}}
{{- end -}}

{{- define "chainring.selector" -}}
app.kubernetes.io/name: chainring
app.kubernetes.io/instance: {{ .top.Release.Name | quote }}
{{- with .role }}
app.kubernetes.io/component: {{ . }}
{{- end }}
{{- end -}}

{{/* Pods get only the selector, so that a new version of the chart alone does not restart them. */}}
{{- define "chainring.labels" -}}
{{ include "chainring.selector" . }}
app.kubernetes.io/version: {{ .top.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .top.Release.Service }}
{{- end -}}

{{/* The port of a role for clients and peers. Its HTTP port is 1000 higher. */}}
{{- define "chainring.port" -}}
{{- get (dict "coordinator" 7301 "node" 7401 "router" 7379) . -}}
{{- end -}}

{{/* The name of the HTTP port of the worker with this index, counted from 0. */}}
{{- define "chainring.httpPortName" -}}
{{- if eq (int .) 0 }}http{{ else }}http-{{ add1 . }}{{ end -}}
{{- end -}}

{{/* The setting `coordinators`. */}}
{{- define "chainring.coordinators" -}}
{{- $set := printf "%s-coordinator" (include "chainring.name" .) -}}
{{- $domain := printf "%s.%s.svc.%s" $set .Release.Namespace .Values.clusterDomain -}}
{{- $all := list -}}
{{- range until (int .Values.coordinators.replicas) -}}
{{- $all = append $all (printf "%s-%d=%s-%d.%s:%s" $set . $set . $domain (include "chainring.port" "coordinator")) -}}
{{- end -}}
{{- join "," $all -}}
{{- end -}}

{{- define "chainring.wantedNodes" -}}
{{- .Values.nodes.wanted | default .Values.nodes.replicas | int -}}
{{- end -}}

{{/* Not empty if the processes refuse plain connections, also for HTTP. */}}
{{- define "chainring.onlyTls" -}}
{{- if and .Values.tls.existingSecret (not .Values.tls.allowPlain) }}yes{{ end -}}
{{- end -}}

{{- define "chainring.clusterLabel" -}}
{{- .Values.monitoring.cluster | default (printf "%s/%s" .Release.Namespace (include "chainring.name" .)) -}}
{{- end -}}

{{/* Empty for the default account of the namespace. */}}
{{- define "chainring.serviceAccount" -}}
{{- with .Values.serviceAccount -}}
{{- if .name }}{{ .name }}{{ else if .create }}{{ include "chainring.name" $ }}{{ end -}}
{{- end -}}
{{- end -}}
