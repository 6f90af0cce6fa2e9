{{/* Refuses values that would install, but not do what they say. */}}
{{- define "quorate.checks" -}}
{{- $v := .Values -}}
{{- $_ := include "quorate.bytes" $v.storage.size -}}
{{- if and $v.auth.secret (not $v.tls.secret) -}}
{{- fail "auth.secret needs tls.secret: passwords would not be encrypted, and any pod could pose as a node" -}}
{{- end -}}
{{- if and $v.external.enabled (not $v.auth.secret) (not $v.external.allowUnauthenticated) -}}
{{- fail "any client outside could use the external listener: set auth.secret, or allow it with external.allowUnauthenticated" -}}
{{- end -}}
{{- if and $v.serviceMonitor.enabled $v.auth.secret (not $v.serviceMonitor.secret) -}}
{{- fail "Prometheus must log in: set serviceMonitor.secret" -}}
{{- end -}}
{{- if and (eq $v.backend "solo") (gt (int $v.replicas) 1) -}}
{{- fail "the backend solo supports only one node: switch to another backend first" -}}
{{- end -}}
{{- if gt (int $v.founders) (int $v.replicas) -}}
{{- fail "replicas is below the number of founders" -}}
{{- end -}}
{{- $backends := concat (list "etcd-raft" "hashicorp-raft" "solo") $v.plugins (dig "consensus" "backends" (dict) $v.config | keys) -}}
{{- if not (has $v.backend $backends) -}}
{{- fail (printf "the backend %s is not one of %s: add it to plugins if the image defines it" $v.backend (join ", " $backends)) -}}
{{- end -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" (include "quorate.name" .)) -}}
{{- fail (printf "%s cannot be the name of a service: set fullnameOverride to lower-case letters, digits and hyphens, beginning with a letter" (include "quorate.name" .)) -}}
{{- end -}}
{{- if and $v.external.sourceRanges (eq $v.external.type "NodePort") -}}
{{- fail "external.sourceRanges has no effect on a NodePort: use a LoadBalancer, or a firewall" -}}
{{- end -}}
{{- range $v.external.addresses -}}
{{- if regexMatch "^([^:]*|\\[.*\\]):[0-9]*$" . -}}
{{- fail (printf "external.addresses takes hosts, but %s has a port: set external.port or external.firstNodePort" .) -}}
{{- end -}}
{{- end -}}
{{- if and $v.external.enabled (eq $v.external.type "LoadBalancer") -}}
{{- $nodes := dict -}}
{{- range $index := until (int $v.replicas) -}}
{{- $host := include "quorate.externalHost" (list $ $index) | lower | trimSuffix "." -}}
{{- if hasKey $nodes $host -}}
{{- fail (printf "nodes %d and %d would both be at %s:%d, but clients must reach each node: give each its own host in external.addresses, or use NodePort" (get $nodes $host) (add1 $index) $host (int $v.external.port)) -}}
{{- end -}}
{{- $_ := set $nodes $host (add1 $index) -}}
{{- end -}}
{{- end -}}
{{- /* The hook repeats these two, because lookup finds nothing where the chart is only rendered. */ -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "quorate.name" .) -}}
{{- $running := int .spec.replicas -}}
{{- if lt (int $v.replicas) (min $running (max 3 (sub $running 1)) | int) -}}
{{- fail (printf "going from %d nodes to %d could lose the majority, or all replicas of a partition: remove one node at a time, and keep three" $running (int $v.replicas)) -}}
{{- end -}}
{{- $from := dig "metadata" "annotations" "quorate/security" "none" . -}}{{- $to := include "quorate.security" $ -}}
{{- if and (ne $from $to) (not (has "security" $v.skipChecks)) (not (and (eq $from "tls") (eq $to "tls,auth"))) -}}
{{- fail (printf "the running cluster's security is %s, and cannot become %s: keep tls.secret and auth.secret, for example with --reuse-values" $from $to) -}}
{{- end -}}
{{- end -}}
{{- if and $v.zones.racks (not $v.zones.enabled) -}}
{{- fail "zones.racks needs zones.enabled" -}}
{{- end -}}
{{- if and $v.zones.racks (lt (len $v.zones.racks) (int $v.replicas)) -}}
{{- fail "zones.racks needs a zone for each node" -}}
{{- end -}}
{{- range $key, $instead := dict "listeners" "tls, auth and external" "consensus/backend" "backend" "node/id" "replicas" "cluster/peers" "replicas" "cluster/join" "rejoin" "node/data_dir" "storage" "admin/bind" "its probes" "cluster/bind" "its services" -}}
{{- $path := splitList "/" $key -}}
{{- if hasKey (ternary $v.config (get $v.config (first $path) | default dict) (eq (len $path) 1)) (last $path) -}}
{{- fail (printf "config must not set %s, which the chart derives from %s" $key $instead) -}}
{{- end -}}
{{- end -}}
{{- end -}}
