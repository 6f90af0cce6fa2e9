{{- include "quorate.values" . -}}
{{- include "quorate.checks" . -}}
{{- $name := include "quorate.name" . -}}
{{- $founders := include "quorate.founders" . -}}
{{- $scheme := ternary "HTTPS" "HTTP" (ne .Values.tls.secret "") -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
  annotations:
    quorate/security: {{ include "quorate.security" . | quote }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel # one node alone never becomes ready
  {{- if .Values.maintenance }}
  updateStrategy: {type: OnDelete} # the operator chooses which nodes stop
  {{- else }}
  updateStrategy: {{ toJson .Values.updateStrategy }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "quorate.selector" . | nindent 6 }}
      quorate/founders: {{ $founders | quote }}
  template:
    metadata:
      labels:
        {{- include "quorate.selector" . | nindent 8 }}
        quorate/founders: {{ $founders | quote }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        quorate/settings: {{ include "quorate.checksum" . | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "quorate.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ add .Values.waitForHealthSeconds 60 }}
      affinity: {{ include "quorate.affinity" . }}
      {{- if .Values.zones.enabled }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule # a volume keeps its pod in the first zone that it gets
          labelSelector:
            matchLabels:
              {{- include "quorate.selector" . | nindent 14 }}
      {{- end }}
      containers:
        - name: quorate
          {{- include "quorate.container" . | nindent 10 }}
          {{- if .Values.maintenance }}
          command: [sleep, infinity]
          {{- else }}
          args: [serve, --config, "/etc/quorate/nodes/$(POD_NAME).yaml", --watch{{ if has "security" .Values.skipChecks }}, --lower-security{{ end }}]
          {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- if and .Values.zones.enabled (not .Values.zones.racks) }}
            - name: QUORATE_NODE__RACK
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            {{- end }}
            - {name: QUORATE_FOUNDED_FILE, value: /etc/quorate/nodes/founded}
            # For quorate's commands in this container.
            - {name: QUORATE_BOOTSTRAP, value: "$(POD_NAME).{{ include "quorate.domain" . }}:9092"}
            - {name: QUORATE_ADMIN, value: "$(POD_NAME).{{ include "quorate.domain" . }}:9644"}
            {{- if .Values.tls.secret }}
            - {name: QUORATE_TLS_CA, value: /etc/quorate/tls/ca.crt}
            {{- end }}
            {{- if .Values.auth.secret }}
            - {name: QUORATE_USER, value: {{ quote .Values.auth.user }}}
            - {name: QUORATE_PASSWORD_FILE, value: /etc/quorate/user/password}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: kafka, containerPort: 9092}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: 9094}
            {{- end }}
            - {name: admin, containerPort: 9644}
            - {name: cluster, containerPort: 7001}
          {{- if not .Values.maintenance }}
          # A node is alive from the first second, even while it waits for others or reads its logs.
          livenessProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
          # Rollouts and the disruption budget go by this, so it waits until the node has caught up.
          readinessProbe:
            httpGet: {path: "/readyz?caught-up", port: admin, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- with and (not .Values.maintenance) .Values.waitForHealthSeconds }}
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/quorate, cluster, health, --wait, --timeout, {{ int . }}s]
          {{- end }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            {{- include "quorate.mounts" . | nindent 12 }}
        {{- with and .Values.maintenance .Values.maintenanceImage }}
        - name: tools
          {{- set (include "quorate.container" $ | fromYaml) "image" . | toYaml | nindent 10 }}
          command: [sh, -c, "trap exit TERM; sleep infinity & wait"]
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {cpu: "1", memory: 512Mi}
          volumeMounts:
            {{- include "quorate.mounts" $ | nindent 12 }}
        {{- end }}
      volumes:
        {{- include "quorate.volumes" (list . $name false) | nindent 8 }}
  volumeClaimTemplates:
    - apiVersion: v1 # the API server adds these two, so without them Argo CD sees a difference
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
