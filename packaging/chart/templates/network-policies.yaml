{{- if (.Values.networkPolicy).enabled }}
{{- $policy := .Values.networkPolicy }}
{{- range $role := list "coordinator" "node" "router" }}
{{- $it := dict "top" $ "role" $role }}
{{- $own := get $.Values (printf "%ss" $role) }}
{{- $port := include "chainring.port" $role }}
{{- $workers := until (int ($own.workers | default 1)) }}
{{- $settings := mergeOverwrite (deepCopy $.Values.settings) $own.settings }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "chainring.name" $ }}-{{ $role }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "chainring.labels" $it | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "chainring.selector" $it | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "chainring.selector" (dict "top" $) | nindent 14 }}
    {{- /* A rule with an empty `from` would admit everybody. */}}
    {{- if and $policy.clients (ne $role "coordinator") }}
    - from:
        {{- toYaml $policy.clients | nindent 8 }}
      ports:
        {{- if eq $role "router" }}
        - port: {{ $port }}
        {{- with int (get $settings "sentinel-port") }}
        - port: {{ . }}
        {{- end }}
        {{- else }}
        # While the number of workers changes, the former workers serve on further ports.
        - { port: {{ $port }}, endPort: {{ add $port 256 }} }
        {{- with $offset := int (get $settings "replica-port-offset") }}
        {{- range $workers }}
        - port: {{ add $port $offset . }}
        {{- end }}
        {{- end }}
        {{- end }}
    {{- end }}
    {{- with $policy.monitoring }}
    - from:
        {{- toYaml . | nindent 8 }}
      ports:
        {{- range $workers }}
        - port: {{ add $port 1000 . }}
        {{- end }}
    {{- end }}
    {{- with $policy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
{{- end }}
