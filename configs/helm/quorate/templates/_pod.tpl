{{/* What the nodes' pods share with that of the hook, which must see what they will. */}}

{{/* OpenShift assigns each namespace its own ids, and refuses the chart's. */}}
{{- define "quorate.podSecurity" -}}
{{- $context := deepCopy (.Values.podSecurityContext | default dict) -}}
{{- if ternary .Values.openshift (.Capabilities.APIVersions.Has "security.openshift.io/v1") (kindIs "bool" .Values.openshift) -}}
{{- range list "runAsUser" "runAsGroup" "fsGroup" -}}
{{- if eq (get $context . | int) 1000 }}{{ $_ := unset $context . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toJson $context -}}
{{- end -}}

{{- define "quorate.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ include "quorate.podSecurity" . }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "quorate.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* The secrets by the names of their volumes, as JSON. Those that are not used are empty. */}}
{{- define "quorate.secrets" -}}
{{ dict "tls" .Values.tls.secret "user" .Values.auth.secret "external-tls" (ternary .Values.external.tlsSecret "" .Values.external.enabled) "store" ((.Values.tiering).secret | default "") "store-ca" ((.Values.tiering).caSecret | default "") | toJson }}
{{- end -}}

{{- define "quorate.mounts" -}}
- {name: data, mountPath: /var/lib/quorate}
- {name: nodes, mountPath: /etc/quorate/nodes, readOnly: true}
{{- range $volume, $secret := include "quorate.secrets" . | fromJson }}
{{- if $secret }}
- {name: {{ $volume }}, mountPath: /etc/quorate/{{ $volume }}, readOnly: true}
{{- end }}
{{- end }}
{{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end -}}

{{/* The volumes, except for data. Its argument is (list $ name-of-the-ConfigMap whether-secrets-are-optional). */}}
{{- define "quorate.volumes" -}}
{{- $ := first . -}}{{- $optional := last . -}}
- name: nodes
  configMap: {name: {{ index . 1 }}}
{{- range $volume, $secret := include "quorate.secrets" $ | fromJson }}
{{- if $secret }}
- name: {{ $volume }}
  secret: {secretName: {{ quote $secret }}{{ if $optional }}, optional: true{{ end }}}
{{- end }}
{{- end }}
{{- with $.Values.extraVolumes }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end -}}
