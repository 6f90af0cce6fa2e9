# Generated from values.yaml, which templates cannot read. Do not edit.
image:
  repository: quorate
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
replicas: 3
backend: etcd-raft
plugins: []
config: {}
storage:
  size: 20Gi
  class: ""
  limit: null
tiering:
  url: ""
  endpoint: ""
  region: ""
  virtualHosted: false
  secret: ""
  caSecret: ""
  instanceCredentials: false
resources:
  requests: {cpu: 500m, memory: 1Gi}
zones:
  enabled: false
  racks: []
tls:
  secret: ""
auth:
  secret: ""
  user: admin
external:
  enabled: false
  type: LoadBalancer
  addresses: []
  domain: ""
  port: 9094
  firstNodePort: 31092
  trafficPolicy: ""
  sourceRanges: []
  tlsSecret: ""
  allowUnauthenticated: false
  annotations: {}
waitForHealthSeconds: 120
updateStrategy: {type: RollingUpdate}
skipChecks: []
disruptionBudget:
  enabled: true
networkPolicy:
  enabled: true
  adminFrom:
    - namespaceSelector: {}
      podSelector:
        matchLabels: {app.kubernetes.io/name: prometheus}
serviceMonitor:
  enabled: false
  interval: 30s
  secret: ""
  labels: {}
alerts:
  enabled: false
  labels: {}
maintenance: false
maintenanceImage: ""
founded: null
rejoin: []
founders: null
fullnameOverride: ""
clusterDomain: cluster.local
openshift: null
podSecurityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, fsGroupChangePolicy: Always, seccompProfile: {type: RuntimeDefault}}
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
shareMachines: false
affinity: {}
priorityClassName: ""
serviceAccountName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
