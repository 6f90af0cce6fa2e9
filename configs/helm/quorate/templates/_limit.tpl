{{/*
The value of disk.max.bytes, or nothing. An installation that began without it may have grown its claims beyond storage.size,
so only a new one gets it by itself, and keeps it. A chart that is only rendered cannot tell, because lookup finds nothing.
*/}}
{{- define "quorate.diskLimit" -}}
{{- $limit := .Values.storage.limit -}}
{{- if not (kindIs "bool" $limit) -}}
{{- $name := include "quorate.name" . -}}
{{- if .Release.IsInstall -}}
{{- $asked := or (lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt") (lookup "v1" "ConfigMap" .Release.Namespace "") -}}
{{- $limit = and $asked (not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name))) -}}
{{- else -}}
{{- $limit = lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" "disk-limit" "" -}}
{{- end -}}
{{- end -}}
{{- if $limit }}{{ include "quorate.bytes" .Values.storage.size }}{{ end -}}
{{- end -}}

{{/* A quantity of Kubernetes, such as 20Gi or 1.5T, in bytes. */}}
{{- define "quorate.bytes" -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 "Ei" 1152921504606846976 -}}
{{- $number := regexFind `^\+?[0-9.]+([eE]\+?[0-9]+)?` . -}}
{{- $unit := trimPrefix $number . -}}
{{- if not (and $number (hasKey $units $unit)) }}{{ fail (printf "storage.size, %s, is not a size such as 20Gi" .) }}{{ end -}}
{{- mulf (float64 $number) (get $units $unit) | int64 -}}
{{- end -}}
