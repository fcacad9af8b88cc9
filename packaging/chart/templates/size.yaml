{{- include "chainring.checkValues" . -}}
{{- include "chainring.checkUpgrade" . -}}
# The coordinators read the key `nodes` again when it changes. The annotations are for the checks of the next upgrade.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "chainring.name" . }}-size
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "chainring.labels" (dict "top" .) | nindent 4 }}
  annotations:
    chainring/wire-version: {{ index .Chart.Annotations "chainring/wire-version" | quote }}
    chainring/coordinators: {{ int .Values.coordinators.replicas | quote }}
    chainring/copies: {{ int .Values.copies | quote }}
data:
  nodes: {{ include "chainring.wantedNodes" . | quote }}
