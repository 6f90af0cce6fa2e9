{{/*
The pods' affinity: that of the values, and a term that keeps the pods on separate machines. Replicas on one machine would
share its disks and its power.
*/}}
{{- define "quorate.affinity" -}}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- $apart := $affinity.podAntiAffinity | default dict }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "quorate.selector" . | fromYaml)) }}
{{- $kind := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- if .Values.shareMachines }}
{{- $kind = "preferredDuringSchedulingIgnoredDuringExecution" }}
{{- $term = dict "weight" 100 "podAffinityTerm" $term }}
{{- end }}
{{- $_ := set $apart $kind (append (get $apart $kind | default list) $term) }}
{{- set $affinity "podAntiAffinity" $apart | toJson }}
{{- end }}
