{{- include "quorate.values" . -}}
{{- define "quorate.scrape" -}}
port: admin
interval: {{ .Values.serviceMonitor.interval | quote }}
{{- with .Values.tls.secret }}
scheme: https
tlsConfig:
  serverName: {{ include "quorate.host" $ }}
  ca:
    secret: {name: {{ quote . }}, key: ca.crt}
{{- end }}
{{- with .Values.serviceMonitor.secret }}
basicAuth:
  username: {name: {{ quote . }}, key: username}
  password: {name: {{ quote . }}, key: password}
{{- end }}
{{- end -}}

{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "quorate.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "quorate.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  # The alerts and the dashboard expect these job names.
  endpoints:
    - path: /metrics
      {{- include "quorate.scrape" . | nindent 6 }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: quorate}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]} # its address changes
    # Every node serves the same figures here. All pods become one target, the service, or sums would be multiplied.
    - path: /metrics/cluster
      {{- include "quorate.scrape" . | nindent 6 }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: quorate-cluster}
        - {action: replace, targetLabel: __address__, replacement: "{{ include "quorate.host" . }}:9644"}
        - {action: labeldrop, regex: pod|node|container|__tmp_hash}
{{- end }}
{{- if .Values.alerts.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "quorate.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
    {{- with .Values.alerts.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- .Files.Get "alerts.yaml" | required "the chart lacks alerts.yaml" | trim | nindent 2 }}
    # A pod that cannot be scheduled has no address, and so is not a target that could be down.
    - name: quorate-kubernetes
      rules:
        - alert: QuorateNodesMissing
          expr: (count(up{job="quorate", namespace="{{ .Release.Namespace }}", service="{{ include "quorate.name" . }}-nodes"}) or vector(0)) < {{ .Values.replicas }}
          for: 5m
          labels: {severity: warn, namespace: {{ quote .Release.Namespace }}, service: {{ include "quorate.name" . }}-nodes}
          annotations:
            summary: {{ printf "Fewer than %d pods of %s in %s have an address" (int .Values.replicas) (include "quorate.name" .) .Release.Namespace | quote }}
            action: See `kubectl describe pod`. Losing a second node may stop the cluster.
{{- end }}
