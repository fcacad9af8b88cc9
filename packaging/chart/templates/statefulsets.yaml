{{- range $role := list "coordinator" "node" }}
{{- $it := dict "top" $ "role" $role }}
{{- $own := get $.Values (printf "%ss" $role) }}
{{- $name := printf "%s-%s" (include "chainring.name" $) $role }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "chainring.labels" $it | nindent 4 }}
spec:
  replicas: {{ int $own.replicas }}
  serviceName: {{ $name }}
  # No pod becomes ready alone, so all must start together. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ $.Values.updateStrategy }}
    {{- if eq $.Values.updateStrategy "RollingUpdate" }}
    # Without this, a pod that is deleted during a stuck rollout returns with the old template.
    rollingUpdate:
      partition: 0
    {{- end }}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      {{- include "chainring.selector" $it | nindent 6 }}
  template:
    {{- include "chainring.pod" $it | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $own.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote $own.storage.size }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "chainring.labels" $it | nindent 4 }}
spec:
  clusterIP: None
  # Coordinators must find each other before they can be ready, and a node serves while it is still copying.
  publishNotReadyAddresses: true
  selector:
    {{- include "chainring.selector" $it | nindent 4 }}
  ports:
    - { name: redis, port: {{ include "chainring.port" $role }}, targetPort: redis }
{{- end }}
