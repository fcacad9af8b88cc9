{{/* The pod template of a role. Takes a dict with `top` and `role`. */}}
{{- define "chainring.pod" -}}
{{- $values := .top.Values -}}
{{- $own := get $values (printf "%ss" .role) -}}
{{- $port := include "chainring.port" .role -}}
{{- $grace := int (ternary $values.routers $values.nodes (eq .role "router")).terminationGracePeriodSeconds -}}
{{- $scheme := ternary "HTTP" "HTTPS" (empty (include "chainring.onlyTls" .top)) -}}
{{- $saves := and (eq .role "router") ($values.backup).mountInRouters -}}
{{- $it := dict "top" .top "role" .role "own" $own -}}
{{ include "chainring.podMetadata" $it }}
spec:
  {{- include "chainring.podFields" $it | nindent 2 }}
  terminationGracePeriodSeconds: {{ $grace }}
  {{- include "chainring.placement" . | nindent 2 }}
  containers:
    - name: chainring
      {{- include "chainring.containerFields" .top | nindent 6 }}
      args: [{{ .role }}, --port, {{ quote $port }}]
      env:
        {{- include "chainring.environment" (dict "top" .top "role" .role "grace" $grace) | trim | nindent 8 }}
      ports:
        - name: redis
          containerPort: {{ $port }}
        {{- range until (int ($own.workers | default 1)) }}
        - name: {{ include "chainring.httpPortName" . }}
          containerPort: {{ add $port 1000 . }}
        {{- end }}
      startupProbe:
        httpGet: { path: /livez, port: http, scheme: {{ $scheme }} }
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: {{ div (add1 $values.probes.startupSeconds) 2 }}
      livenessProbe:
        httpGet: { path: /livez, port: http, scheme: {{ $scheme }} }
        periodSeconds: 10
        timeoutSeconds: 10
        failureThreshold: {{ div (add $values.probes.livenessSeconds 9) 10 }}
      readinessProbe:
        httpGet: { path: /readyz, port: http, scheme: {{ $scheme }} }
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 3
      {{- with $own.preStopSeconds }}
      lifecycle:
        preStop:
          sleep:
            seconds: {{ int . }}
      {{- end }}
      resources:
        requests:
          cpu: {{ quote $own.cpu }}
          memory: {{ quote $own.memory }}
        limits:
          {{- with $own.cpuLimit }}
          cpu: {{ quote . }}
          {{- end }}
          memory: {{ quote $own.memory }}
      # Whole directories are mounted, because Kubernetes does not update a file that is mounted by subPath.
      volumeMounts:
        - { name: data, mountPath: /data }
        {{- include "chainring.commonMounts" $it | nindent 8 }}
        {{- if $saves }}
        - { name: backups, mountPath: /backups }
        {{- end }}
        {{- if $values.tls.existingSecret }}
        - { name: tls, mountPath: /etc/chainring-tls, readOnly: true }
        {{- end }}
        {{- if eq .role "coordinator" }}
        - { name: size, mountPath: /etc/chainring-size, readOnly: true }
        {{- end }}
    {{- with $own.extraContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  volumes:
    {{- include "chainring.commonVolumes" $it | nindent 4 }}
    {{- if $saves }}
    {{- include "chainring.backupVolume" .top | nindent 4 }}
    {{- end }}
    {{- with $values.tls.existingSecret }}
    - name: tls
      secret:
        secretName: {{ quote . }}
        defaultMode: 288  # 0440
    {{- end }}
    {{- if eq .role "coordinator" }}
    - name: size
      configMap:
        name: {{ include "chainring.name" .top }}-size
    {{- else if eq .role "router" }}
    - name: data
      emptyDir: {}
    {{- end }}
{{- end -}}

{{/* The fields of a pod that spread a role over machines and zones. Takes the same dict. */}}
{{- define "chainring.placement" -}}
{{- $spread := .top.Values.spread -}}
affinity:
  podAntiAffinity:
    {{- if and (eq $spread.machines "required") (ne .role "router") }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels:
            {{- include "chainring.selector" . | nindent 12 }}
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "chainring.selector" . | nindent 14 }}
    {{- end }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (eq $spread.zones "required") }}
    labelSelector:
      matchLabels:
        {{- include "chainring.selector" . | nindent 8 }}
{{- end -}}
