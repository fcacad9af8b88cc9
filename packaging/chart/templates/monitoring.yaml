{{- $name := include "chainring.name" . }}
{{- $labels := merge (include "chainring.labels" (dict "top" .) | fromYaml) .Values.monitoring.labels | toYaml }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "chainring.selector" (dict "top" .) | nindent 6 }}
  # Each worker has an HTTP port of its own. A pod without a port of that name is no target of the endpoint.
  podMetricsEndpoints:
    {{- range until (int (max .Values.nodes.workers .Values.routers.workers)) }}
    - port: {{ include "chainring.httpPortName" . }}
      path: /metrics
      interval: {{ $.Values.monitoring.interval }}
      {{- if include "chainring.onlyTls" $ }}
      scheme: https
      tlsConfig:
        serverName: {{ $.Values.tls.serverName | default (printf "%s.%s.svc" $name $.Release.Namespace) | quote }}
        ca:
          secret: { name: {{ quote $.Values.tls.existingSecret }}, key: ca.crt }
      {{- end }}
      # The alerts and the dashboard expect these labels. Unlike an address, this `instance` outlasts a restart.
      relabelings:
        - action: replace
          targetLabel: job
          sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          replacement: chainring-$1
        - action: replace
          targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name, __meta_kubernetes_pod_container_port_number]
          separator: ":"
        - action: replace
          targetLabel: cluster
          replacement: {{ include "chainring.clusterLabel" $ | quote }}
    {{- end }}
---
# The cluster cannot tell a missing router from one that was scaled away, so the alerts need this number.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}-size
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  groups:
    - name: chainring-size
      rules:
        - record: cluster:routers_wanted
          expr: vector({{ mul .Values.routers.replicas .Values.routers.workers }})
          labels:
            cluster: {{ include "chainring.clusterLabel" . | quote }}
    {{- if (.Values.backup).enabled }}
    {{- $cronJob := printf `{namespace=%q, cronjob="%s-backup"}` .Release.Namespace $name }}
    # These metrics come from kube-state-metrics. Until the first backup, the age counts from the installation.
    - name: chainring-backup
      rules:
        - record: cluster:backup_age_seconds
          expr: >-
            time() - (max(kube_cronjob_status_last_successful_time{{ $cronJob }})
            or max(kube_cronjob_created{{ $cronJob }}))
          labels:
            cluster: {{ include "chainring.clusterLabel" . | quote }}
        - record: cluster:backup_age_max_seconds
          expr: vector({{ mul .Values.backup.alertAfterHours 3600 }})
          labels:
            cluster: {{ include "chainring.clusterLabel" . | quote }}
    {{- end }}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}-alerts
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  {{- .Files.Get "alarms.yml" | required "The chart lacks alarms.yml, its link to packaging/alarms.yml." | nindent 2 }}
{{- end }}
