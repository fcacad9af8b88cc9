{{- if (.Values.backup).enabled }}
{{- $own := .Values.backup }}
{{- $name := printf "%s-backup" (include "chainring.name" .) }}
{{- $it := dict "top" . "role" "backup" }}
{{- if not $own.existingClaim }}
---
# The claim lacks the labels of the release, so that a deletion of the data's claims by their labels spares it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [{{ $own.accessMode }}]
  {{- with $own.storage.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ quote $own.storage.size }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "chainring.labels" $it | nindent 4 }}
data:
  {{- (.Files.Glob "backup.sh").AsConfig | nindent 2 }}
---
# Operators list, copy and restore the backups in this idle pod. Without it, most storage classes would not bind the
# claim before the first backup, and `helm install --wait` would wait for that.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "chainring.labels" $it | nindent 4 }}
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      {{- include "chainring.selector" $it | nindent 6 }}
  template:
    {{- include "chainring.backupPod" $it | nindent 4 }}
---
{{- $job := dict "top" . "role" "backup-job" }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "chainring.labels" $job | nindent 4 }}
spec:
  schedule: {{ quote $own.schedule }}
  timeZone: {{ quote $own.timeZone }}
  suspend: {{ $own.suspend }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: {{ int $own.timeoutSeconds }}
      # An export fails when a rollout stops its router.
      backoffLimit: 4
      template:
        {{- include "chainring.backupPod" $job | nindent 8 }}
{{- end }}
