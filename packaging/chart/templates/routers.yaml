{{- $it := dict "top" . "role" "router" -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "chainring.name" . }}-router
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "chainring.labels" $it | nindent 4 }}
spec:
  replicas: {{ int .Values.routers.replicas }}
  # An old router stays until a new one is ready. In an upgrade from 0.2.0, new routers become ready only when the other
  # pods have been replaced, and are then all needed at once.
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: {{ ternary "100%" "25%" (eq .Values.updateStrategy "OnDelete") }}
  selector:
    matchLabels:
      {{- include "chainring.selector" $it | nindent 6 }}
  template:
    {{- include "chainring.pod" $it | nindent 4 }}
---
# The dashboard has no login, so this Service, which may be a load balancer, does not include it.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "chainring.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "chainring.labels" $it | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "chainring.selector" $it | nindent 4 }}
  ports:
    - { name: redis, port: {{ int .Values.service.port }}, targetPort: redis }
