{{- include "quorate.values" . -}}
{{- $name := include "quorate.name" . -}}
# Clients bootstrap from this service.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
spec:
  # While the metadata log has no leader, no pod is ready, but all still serve their partitions.
  publishNotReadyAddresses: true
  selector:
    {{- include "quorate.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: admin, port: 9644, targetPort: admin}
---
# This one gives each pod its name.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true # the nodes find each other before they are ready
  selector:
    {{- include "quorate.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: admin, port: 9644, targetPort: admin}
    - {name: cluster, port: 7001, targetPort: cluster}
{{- with .Values.external }}
{{- range $index := until (ternary (int $.Values.replicas) 0 .enabled) }}
{{- $external := $.Values.external }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $index }}-external
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "quorate.labels" $ | nindent 4 }}
  {{- with $external.annotations }}
  annotations: {{ toJson . | replace "{host}" (include "quorate.externalHost" (list $ $index)) }}
  {{- end }}
spec:
  type: {{ $external.type }}
  externalTrafficPolicy: {{ include "quorate.trafficPolicy" $ }}
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  publishNotReadyAddresses: true # a node that is not ready tells clients where to go
  selector:
    {{- include "quorate.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $index }}
  ports:
    - name: kafka
      port: {{ $external.port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort $index }}
      {{- end }}
{{- end }}
{{- end }}
