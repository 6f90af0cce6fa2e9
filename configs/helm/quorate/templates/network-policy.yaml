{{- include "quorate.values" . -}}
{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "quorate.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "quorate.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: 9092
        {{- if .Values.external.enabled }}
        - port: 9094
        {{- end }}
    - from: # every port, because each backend has its own
        - podSelector:
            matchLabels:
              {{- include "quorate.selector" . | nindent 14 }}
    {{- with .Values.networkPolicy.adminFrom }}
    - from: {{ toJson . }}
      ports: [{port: 9644}]
    {{- end }}
{{- end }}
