{{/* The name of the objects. It leaves room for the suffixes of pods and services. */}}
{{- define "quorate.name" -}}
{{- $name := .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name)) -}}
{{- $name | replace "." "-" | trunc 48 | trimSuffix "-" -}}
{{- end -}}

{{/* The host of the service that clients bootstrap from. */}}
{{- define "quorate.host" -}}
{{ include "quorate.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The domain in which each pod has its name. */}}
{{- define "quorate.domain" -}}
{{ include "quorate.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "quorate.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "quorate.labels" -}}
{{ include "quorate.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | trunc 63 | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* The kinds of security that are on. */}}
{{- define "quorate.security" -}}
{{ list (ternary "tls" "" (ne .Values.tls.secret "")) (ternary "auth" "" (ne .Values.auth.secret "")) | compact | join "," | default "none" }}
{{- end -}}

{{/* The host at which clients outside reach a node. Its argument is (list $ index). */}}
{{- define "quorate.externalHost" -}}
{{- $ := first . -}}{{- $index := last . -}}
{{- with $.Values.external -}}
{{- if lt $index (len .addresses) -}}
{{ index .addresses $index }}
{{- else if .domain -}}
{{ include "quorate.name" $ }}-{{ $index }}.{{ .domain }}
{{- else if and (eq .type "NodePort") (eq (len .addresses) 1) -}}
{{ first .addresses }}
{{- else -}}
{{ fail (printf "external.addresses has no host for node %d: list one for each node, or set external.domain" (add1 $index)) }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Local keeps clients' addresses. A node port then answers only on its pod's machine, so there it has to be asked for. */}}
{{- define "quorate.trafficPolicy" -}}
{{ .Values.external.trafficPolicy | default (ternary "Cluster" "Local" (eq .Values.external.type "NodePort")) }}
{{- end -}}
