{{- if .Values.disruptionBudgets }}
{{- range $role := list "coordinator" "node" "router" }}
{{- $it := dict "top" $ "role" $role }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "chainring.name" $ }}-{{ $role }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "chainring.labels" $it | nindent 4 }}
spec:
  maxUnavailable: 1
  # A node that is not ready may still have the only copy of a slot, and such a coordinator may still vote.
  unhealthyPodEvictionPolicy: {{ ternary "AlwaysAllow" "IfHealthyBudget" (eq $role "router") }}
  selector:
    matchLabels:
      {{- include "chainring.selector" $it | nindent 6 }}
{{- end }}
{{- end }}
