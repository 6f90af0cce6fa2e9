{{/*
Brings the values into the one form that the other templates read. It changes .Values and prints nothing. Every file calls it
first, because Helm promises no order among them.
*/}}
{{- define "quorate.values" -}}
{{- include "quorate.fill" (list .Values (.Files.Get "defaults.yaml" | required "the chart lacks defaults.yaml" | fromYaml)) -}}
{{- $config := .Values.config -}}
{{- include "quorate.prune" $config -}}
{{- if hasKey $config "kafka" -}}
{{- $settings := dict -}}
{{- include "quorate.kafka" (list $settings $config.kafka) -}}
{{- $_ := set $config "kafka" $settings -}}
{{- end -}}
{{- $sections := list "node" "listeners" "cluster" "consensus" "admin" "tiering" "first_user" "mirror" "kafka" "log" -}}
{{- range $name, $section := $config -}}
{{- if not (has $name $sections) -}}
{{- fail (printf "config.%s is not one of the sections %s: Kafka's settings go under config.kafka" $name (join ", " $sections)) -}}
{{- else if and (ne $name "listeners") (not (kindIs "map" $section)) -}}
{{- fail (printf "config.%s must be a map of settings, as in quorate.yaml" $name) -}}
{{- end -}}
{{- end -}}
{{- if not (kindIs "map" (dig "consensus" "backends" (dict) $config)) -}}
{{- fail "config.consensus.backends must be a map from each backend's name to its settings" -}}
{{- end -}}
{{- $hosts := dig "admin" "allowed_hosts" (list) $config -}}
{{- if kindIs "string" $hosts -}}
{{- $_ := set $config.admin "allowed_hosts" (nospace $hosts | splitList "," | compact) -}}
{{- else if not (kindIs "slice" $hosts) -}}
{{- fail "config.admin.allowed_hosts must be a list of hosts" -}}
{{- end -}}
{{- end -}}

{{/*
Restores the defaults that Helm has dropped, as it does for a key with nothing but comments below it. For a few keys, that is
how one asks for none. Its argument is (list values defaults).
*/}}
{{- define "quorate.fill" -}}
{{- $values := first . -}}
{{- range $key, $default := omit (last .) "resources" "podSecurityContext" "updateStrategy" -}}
{{- $value := index $values $key -}}
{{- if and (kindIs "invalid" $value) (not (kindIs "invalid" $default)) (ne $key "adminFrom") -}}
{{- $_ := set $values $key $default -}}
{{- else if kindIs "map" $default -}}
{{- include "quorate.fill" (list $value $default) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Removes the keys without a value from a map, at every depth. They would erase the chart's own settings. */}}
{{- define "quorate.prune" -}}
{{- $map := . -}}
{{- range $key, $value := $map -}}
{{- if kindIs "invalid" $value -}}
{{- $_ := unset $map $key -}}
{{- else if kindIs "map" $value -}}
{{- include "quorate.prune" $value -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Collects Kafka's settings from a map, or from a block or list of name=value lines. Its argument is (list result config.kafka). */}}
{{- define "quorate.kafka" -}}
{{- $settings := first . -}}{{- $given := last . -}}
{{- if kindIs "map" $given -}}
{{- range $name, $value := $given }}{{ include "quorate.setting" (list $settings $name $value) }}{{ end -}}
{{- else -}}
{{- range $number, $line := join "\n" $given | splitList "\n" -}}
{{- $line = trim $line -}}
{{- if regexMatch `^[\w.-]+\s*=(.*[^\\])?$` $line -}}
{{- $parts := splitn "=" 2 $line -}}
{{- include "quorate.setting" (list $settings (trim $parts._0) (trim $parts._1)) -}}
{{- else if not (regexMatch "^([#!]|$)" $line) -}}
{{- /* The line may hold a secret, so it is not shown. */ -}}
{{- fail (printf "line %d of config.kafka is not a whole name=value: write one setting on each line, or use a map" (add1 $number)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Adds one of Kafka's settings. --set splits a name at its dots, so nested keys are joined again. Its argument is (list result name value). */}}
{{- define "quorate.setting" -}}
{{- $settings := first . -}}{{- $name := index . 1 -}}{{- $value := last . -}}
{{- if kindIs "map" $value -}}
{{- range $key, $inner := $value }}{{ include "quorate.setting" (list $settings (printf "%s.%s" $name $key) $inner) }}{{ end -}}
{{- else -}}
{{- if kindIs "slice" $value }}{{ $value = join (ternary ";" "," (eq $name "super.users")) $value }}{{ end -}}
{{- if and (hasKey $settings $name) (ne (toJson $value | trimAll `"`) (get $settings $name | toJson | trimAll `"`)) -}}
{{- fail (printf "config.kafka has two values for %s: remove one, or replace a map's entry with --set 'config.kafka.%s=VALUE'" $name (replace "." `\.` $name)) -}}
{{- end -}}
{{- $_ := set $settings $name $value -}}
{{- end -}}
{{- end -}}
