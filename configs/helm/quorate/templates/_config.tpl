{{/*
The number of nodes that began the cluster. Later nodes must join it: as founders, enough of them would be a majority
and begin a second one. The number is in the StatefulSet's selector, so Kubernetes refuses to change it,
and labels the claims with it. Those outlast an uninstall.
*/}}
{{- define "quorate.founders" -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "quorate.name" .) -}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" (include "quorate.name" .)) -}}
{{- coalesce .Values.founders (dig "spec" "selector" "matchLabels" "quorate/founders" "" $running) (dig "metadata" "labels" "quorate/founders" "" $claim) (min 3 .Values.replicas) | int -}}
{{- end -}}

{{/*
"true" if the cluster exists, or else the time until which it may be founded. An upgrade alone proves nothing, because it
may be correcting an installation that never ran. A chart that is only rendered gets no time, which would differ at each sync.

Nothing here can note the founding itself. A post-install hook that waits for it would fail a slow first start, and kubectl
would apply its marker at once. A pod would need the right to write to the API.
*/}}
{{- define "quorate.founded" -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "quorate.name" .) -}}
{{- $before := lookup "v1" "ConfigMap" .Release.Namespace (include "quorate.name" .) | dig "data" "founded" "" -}}
{{- $unset := not (kindIs "bool" .Values.founded) -}}
{{- if or .Values.founded .Values.maintenance (dig "status" "readyReplicas" 0 $running) -}}
true
{{- else if and $unset .Release.IsUpgrade -}}
{{- $before | default "true" -}}
{{- else if or (lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt") (lookup "v1" "ConfigMap" .Release.Namespace "") -}}
{{- /* Either shows that there is an API server. Every namespace has the first, so only a new one needs the right to list. */ -}}
{{- dateInZone "2006-01-02T15:04:05Z" (now | dateModify "24h") "UTC" -}}
{{- end -}}
{{- end -}}

{{/* The settings that all nodes share, except for the backend. */}}
{{- define "quorate.shared" -}}
{{- $domain := include "quorate.domain" . -}}
node:
  data_dir: /var/lib/quorate
cluster:
  id: {{ printf "%s-%s" .Release.Namespace (include "quorate.name" .) | quote }}
  bind: 0.0.0.0:7001
  peers:
    {{- range $index := until (min 3 .Values.replicas | int) }}
    "{{ add1 $index }}": {{ include "quorate.name" $ }}-{{ $index }}.{{ $domain }}:7001
    {{- end }}
  {{- if .Values.tls.secret }}
  tls:
    ca: /etc/quorate/tls/ca.crt
    cert: /etc/quorate/tls/tls.crt
    key: /etc/quorate/tls/tls.key
  {{- else }}
  insecure_peers: true
  {{- end }}
admin:
  bind: 0.0.0.0:9644
  allow_plaintext: {{ not .Values.auth.secret }}
  {{- if .Values.tls.secret }}
  tls: {cert: /etc/quorate/tls/tls.crt, key: /etc/quorate/tls/tls.key}
  {{- end }}
{{- if (.Values.tiering).url }}
{{- with .Values.tiering }}
tiering:
  url: {{ quote .url }}
  endpoint: {{ .endpoint | default "" | quote }}
  region: {{ .region | default "" | quote }}
  {{- if .virtualHosted }}
  virtual_hosted: true
  {{- end }}
  instance_credentials: {{ .instanceCredentials | default false }}
  {{- if .secret }}
  credentials_file: /etc/quorate/store/credentials
  {{- end }}
  {{- if .caSecret }}
  ca: /etc/quorate/store-ca/ca.crt
  {{- end }}
{{- end }}
{{- end }}
{{- $limit := include "quorate.diskLimit" . }}
{{- if .Values.auth.secret }}
first_user:
  name: {{ .Values.auth.user | quote }}
  password_file: /etc/quorate/user/password
kafka:
  authorizer.enable: true
{{- else if $limit }}
kafka:
{{- end }}
{{- with $limit }}
  disk.max.bytes: {{ quote . }}
{{- end }}
{{- end -}}

{{/* A listener's security. Its argument is (list $ directory-of-the-certificate). */}}
{{- define "quorate.listenerSecurity" -}}
{{- $ := first . -}}
allow_plaintext: {{ not $.Values.auth.secret }}
{{- with last . }}
tls: {cert: {{ . }}/tls.crt, key: {{ . }}/tls.key}
{{- end }}
{{- if $.Values.auth.secret }}
sasl: [SCRAM-SHA-512, SCRAM-SHA-256, PLAIN]
{{- end }}
{{- end -}}

{{/* The settings of one node, and those that add to config. Its argument is (list $ index founders). */}}
{{- define "quorate.own" -}}
{{- $ := first . -}}{{- $index := index . 1 -}}{{- $id := add1 $index -}}
{{- $name := include "quorate.name" $ -}}
{{- $host := printf "%s-%d.%s" $name $index (include "quorate.domain" $) -}}
{{- $certificate := ternary "/etc/quorate/tls" "" (ne $.Values.tls.secret "") -}}
{{- $join := gt $id (last . | int) -}}
{{- range $.Values.rejoin }}{{ $join = or $join (eq (int .) (int $id)) }}{{ end -}}
node:
  id: {{ $id }}
  {{- if and $.Values.zones.enabled $.Values.zones.racks }}
  rack: {{ index $.Values.zones.racks $index | quote }}
  {{- end }}
cluster:
  join: {{ $join }}
  advertise: {{ $host }}:7001
listeners:
  - name: clients
    bind: 0.0.0.0:9092
    advertise: {{ $host }}:9092
    {{- include "quorate.listenerSecurity" (list $ $certificate) | nindent 4 }}
  {{- with $.Values.external }}
  {{- if .enabled }}
  {{- $outside := include "quorate.externalHost" (list $ $index) }}
  - name: external
    bind: 0.0.0.0:9094
    advertise: {{ printf (ternary "[%s]:%d" "%s:%d" (contains ":" $outside)) $outside (ternary (add .firstNodePort $index) (int64 .port) (eq .type "NodePort")) | quote }}
    {{- include "quorate.listenerSecurity" (list $ (ternary "/etc/quorate/external-tls" $certificate (ne .tlsSecret ""))) | nindent 4 }}
  {{- end }}
  {{- end }}
admin:
  allowed_hosts:
    {{- $service := list $name (printf "%s.%s" $name $.Release.Namespace) (printf "%s.%s.svc" $name $.Release.Namespace) (include "quorate.host" $) }}
    {{- concat (list $host) $service (dig "admin" "allowed_hosts" (list) $.Values.config) | toYaml | nindent 4 }}
{{- if $.Values.auth.secret }}
kafka:
  super.users: {{ list (printf "User:%s" $.Values.auth.user) (dig "kafka" "super.users" "" $.Values.config) | compact | join ";" | quote }}
{{- end }}
{{- end -}}

{{/* A node's config file. Its argument is (list $ index founders). */}}
{{- define "quorate.file" -}}
{{- $ := first . -}}
{{- $backend := dict "consensus" (dict "backend" $.Values.backend) -}}
{{- $shared := include "quorate.shared" $ | fromYaml -}}
{{- $own := include "quorate.own" . | fromYaml -}}
{{- $config := deepCopy $.Values.config -}}
{{- /* Helm reads numbers as floats, which rounds Kafka's usual "no limit" up to a number that is too large. */ -}}
{{- range $key, $value := $config.kafka -}}
{{- if eq (toString $value) "9.223372036854776e+18" }}{{ $_ := set $config.kafka $key "9223372036854775807" }}{{ end -}}
{{- end -}}
{{- mustMergeOverwrite $shared $config $backend $own | toYaml -}}
{{- end -}}

{{/* The config file of each pod, by its name. */}}
{{- define "quorate.files" -}}
{{- $founders := include "quorate.founders" . -}}
{{- range $index := until (int .Values.replicas) }}
{{ include "quorate.name" $ }}-{{ $index }}.yaml: |
  {{- include "quorate.file" (list $ $index $founders) | nindent 2 }}
{{- end }}
{{- end -}}

{{/*
Changes whenever the pods must restart. Nodes reload the choice of backend by themselves. Only the racks and addresses
of the first three nodes count, so that a further node restarts no other.
*/}}
{{- define "quorate.checksum" -}}
{{- $nodes := list -}}
{{- range $index := until (min 3 .Values.replicas | int) -}}
{{- $nodes = append $nodes (pick (include "quorate.own" (list $ $index 3) | fromYaml) "node" "listeners") -}}
{{- end -}}
{{- list (include "quorate.shared" .) .Values.config $nodes | toJson | sha256sum -}}
{{- end -}}
