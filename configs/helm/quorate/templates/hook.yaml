{{- include "quorate.values" . -}}
{{- define "quorate.hook" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "quorate.labels" . | nindent 2 }}
annotations:
  helm.sh/hook: pre-upgrade,pre-rollback
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end -}}

{{- if not (has "hook" .Values.skipChecks) }}
{{- $name := include "quorate.name" . }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-check
  {{- include "quorate.hook" . | nindent 2 }}
    helm.sh/hook-weight: "-1"
data:
  {{- include "quorate.files" . | trim | nindent 2 }}
---
# Before anything changes, the new image validates the new config files, and compares them with those of the running
# pods. It mounts their ConfigMap, so it needs no permissions, and also works while the cluster is down.
apiVersion: batch/v1
kind: Job
metadata:
  # A job cannot be changed, which matters to tools that apply hooks like other objects.
  name: {{ $name }}-check-{{ list .Values .Chart | toJson | sha256sum | trunc 8 }}
  {{- include "quorate.hook" . | nindent 2 }}
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      # The nodes' services and disruption budget must not select this pod, and a sidecar would keep it running.
      labels: {{ merge (dict "app.kubernetes.io/name" "quorate-check" "app.kubernetes.io/instance" .Release.Name "sidecar.istio.io/inject" "false") (.Values.podLabels | default dict) | toJson }}
      annotations: {linkerd.io/inject: disabled}
    spec:
      {{- include "quorate.pod" . | nindent 6 }}
      restartPolicy: Never
      {{- with (.Values.affinity).nodeAffinity }}
      affinity: {nodeAffinity: {{ toJson . }}}
      {{- end }}
      containers:
        - name: check
          {{- include "quorate.container" . | nindent 10 }}
          args: [config, validate, /etc/quorate/nodes/{{ $name }}-0.yaml]
          env:
            - {name: POD_NAME, value: {{ $name }}-0}
            - {name: QUORATE_RUNNING_CONFIGS, value: /etc/quorate/running}
            - {name: QUORATE_KEEP_SECURITY, value: {{ not (has "security" .Values.skipChecks) | quote }}}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {cpu: 500m, memory: 512Mi}
          volumeMounts:
            - {name: running, mountPath: /etc/quorate/running, readOnly: true}
            {{- include "quorate.mounts" . | nindent 12 }}
      volumes:
        - {name: data, emptyDir: {}}
        - name: running
          configMap: {name: {{ $name }}, optional: true}
        {{- include "quorate.volumes" (list . (printf "%s-check" $name) true) | nindent 8 }}
{{- end }}
