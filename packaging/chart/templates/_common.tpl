{{/*
The parts that all pods have. The templates take a dict with `top`, `role` and `own`, which has the role's values.
`helm upgrade --reuse-values` does not see the defaults of a newer chart, so values that were added later may be absent.
*/}}

{{- define "chainring.podMetadata" -}}
metadata:
  labels:
    {{- merge (include "chainring.selector" . | fromYaml) .own.podLabels | toYaml | nindent 4 }}
  {{- with .own.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{- define "chainring.podFields" -}}
{{- $values := .top.Values -}}
automountServiceAccountToken: {{ ($values.serviceAccount).automountToken | default false }}
{{- with include "chainring.serviceAccount" .top }}
serviceAccountName: {{ quote . }}
{{- end }}
# The variables of a Service whose name begins with chainring would look like settings.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- with $values.userId }}
  runAsUser: {{ int64 . }}
  runAsGroup: {{ int64 . }}
  fsGroup: {{ int64 . }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    {{- $values.seccompProfile | default (dict "type" "RuntimeDefault") | toYaml | nindent 4 }}
{{- with $values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field := list "nodeSelector" "tolerations" "priorityClassName" "initContainers" }}
{{- with get $.own $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Takes the root context. */}}
{{- define "chainring.containerFields" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
terminationMessagePolicy: FallbackToLogsOnError
{{- end -}}

{{- define "chainring.commonMounts" -}}
- { name: auth, mountPath: /etc/chainring-auth, readOnly: true }
{{- with .own.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "chainring.commonVolumes" -}}
- name: auth
  secret:
    secretName: {{ quote .top.Values.auth.existingSecret }}
    defaultMode: 288  # 0440
    items:
      - { key: {{ quote .top.Values.auth.passwordKey }}, path: password }
      - { key: {{ quote .top.Values.auth.peerSecretKey }}, path: peer-secret }
{{- with .own.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}
