{{/* The template of a pod with the backups' volume. Takes a dict with `top` and `role`, which is backup or backup-job. */}}
{{- define "chainring.backupPod" -}}
{{- $own := .top.Values.backup -}}
{{- $isJob := eq .role "backup-job" -}}
{{- $it := dict "top" .top "role" .role "own" $own -}}
{{ include "chainring.podMetadata" $it }}
spec:
  {{- include "chainring.podFields" $it | nindent 2 }}
  # As the first process of a container, neither command reacts to SIGTERM.
  terminationGracePeriodSeconds: 1
  {{- if $isJob }}
  restartPolicy: Never
  # Most volumes can be mounted on only one machine at a time.
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "chainring.selector" (dict "top" .top "role" "backup") | nindent 14 }}
  {{- end }}
  containers:
    - name: chainring
      {{- include "chainring.containerFields" .top | nindent 6 }}
      {{- if $isJob }}
      command: [bash, /etc/chainring-backup/backup.sh]
      args: [{{ int $own.keep | quote }}{{ if $own.still }}, --still{{ end }}]
      {{- else }}
      command: [sleep]
      args: [infinity]
      {{- end }}
      env:
        - { name: CHAINRING_COORDINATORS, value: {{ include "chainring.coordinators" .top | quote }} }
        - { name: CHAINRING_PEER_SECRET_FILE, value: /etc/chainring-auth/peer-secret }
        - { name: CHAINRING_REQUIREPASS_FILE, value: /etc/chainring-auth/password }
        - { name: TMPDIR, value: /backups }
      resources:
        requests:
          cpu: {{ quote $own.cpu }}
          memory: 64Mi
        limits:
          {{- with $own.cpuLimit }}
          cpu: {{ quote . }}
          {{- end }}
          memory: {{ quote $own.memory }}
      volumeMounts:
        - { name: backups, mountPath: /backups }
        - { name: script, mountPath: /etc/chainring-backup, readOnly: true }
        {{- include "chainring.commonMounts" $it | nindent 8 }}
    {{- /* A job would never finish beside a container that keeps running. */}}
    {{- if and $own.extraContainers (not $isJob) }}
    {{- toYaml $own.extraContainers | nindent 4 }}
    {{- end }}
  volumes:
    {{- include "chainring.commonVolumes" $it | nindent 4 }}
    {{- include "chainring.backupVolume" .top | nindent 4 }}
    - name: script
      configMap:
        name: {{ include "chainring.name" .top }}-backup
{{- end -}}

{{- define "chainring.backupVolume" -}}
- name: backups
  persistentVolumeClaim:
    claimName: {{ .Values.backup.existingClaim | default (printf "%s-backup" (include "chainring.name" .)) | quote }}
{{- end -}}
