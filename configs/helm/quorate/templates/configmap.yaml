{{- include "quorate.values" . -}}
# A config file for each pod, by its name.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quorate.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
data:
  {{- include "quorate.files" . | trim | nindent 2 }}
  {{- with include "quorate.founded" . }}
  # Nodes with empty volumes do not begin a new cluster, unless this is a time that has yet to come.
  founded: {{ quote . }}
  {{- end }}
  {{- with include "quorate.diskLimit" . }}
  # Upgrades keep disk.max.bytes while this is here.
  disk-limit: {{ quote . }}
  {{- end }}
