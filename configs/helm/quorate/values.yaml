# docs/operations/kubernetes.md explains how to install, secure, grow and shrink a cluster.
# A key without a value has its default. Only resources, podSecurityContext and networkPolicy.adminFrom are then empty.

image:
  repository: quorate # where you have pushed the image
  tag: "" # empty: the chart's appVersion. It may end with a digest, as in v1.2.3@sha256:…
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of secrets

# Number of nodes. Pod 0 is node 1. Before you lower it, remove the last nodes from the cluster.
replicas: 3

# The consensus backend: etcd-raft, hashicorp-raft, or a name in plugins or config.consensus.backends.
# Changing it switches the running cluster. No pod restarts.
backend: etcd-raft
plugins: [] # the backends that the image defines in its environment

# Further settings, as in quorate.yaml. They override those of the chart. A change restarts the pods one by one.
# Put numbers of more than 15 digits in quotes, because Helm rounds them.
config: {}
#  kafka: # a map, or a block of name=value lines
#    num.partitions: 6

storage:
  size: 20Gi # of new volumes; Kubernetes does not let this value change
  class: "" # empty: the default class
  # true: disk.max.bytes keeps each node within size, even if the volume does not enforce it. null: true for a cluster that
  # helm install begins, and false for older ones and where the chart is only rendered, as by Argo CD.
  limit: null

# The object store for topics with remote.storage.enable=true; see docs/operations/tiered-storage.md.
tiering:
  url: "" # s3://BUCKET/PREFIX
  endpoint: "" # such as https://s3.example.com; empty: Amazon S3
  region: ""
  virtualHosted: false # puts the bucket into the host name
  # A secret with the key credentials, in the format of ~/.aws/credentials. A change needs no restart.
  # Without it, use a web identity through serviceAccountName, or AWS_ variables in extraEnv.
  secret: ""
  caSecret: "" # a secret with ca.crt, if a private authority signs the service's certificate
  instanceCredentials: false # allows asking the metadata service, as EKS Pod Identity requires

resources:
  requests: {cpu: 500m, memory: 1Gi}

zones:
  # Spreads the pods evenly over zones, and the replicas of each partition too.
  enabled: false
  # Before Kubernetes 1.35: the zone in which each pod has come to run, in their order. It does not place them.
  racks: []

tls:
  # A secret with ca.crt, tls.crt and tls.key. It turns on TLS for clients, for the console and between nodes.
  # Every certificate that the authority signs counts as a node, so it must sign no others.
  secret: ""

auth:
  # A secret with the key password. It turns on SCRAM and ACLs, and needs tls.secret.
  secret: ""
  user: admin # the first user, who may do everything

# A second listener, with a service for each node, for clients outside Kubernetes.
external:
  enabled: false
  type: LoadBalancer # or NodePort
  # The host at which clients reach each node, in the order of the pods. With NodePort, one host can stand for all.
  addresses: []
  domain: "" # instead of addresses: node 1 is at POD-0.DOMAIN, and so on
  port: 9094 # of the load balancers
  firstNodePort: 31092 # of node 1, with NodePort; the others follow
  # Local keeps clients' addresses, which ACLs for hosts need; with NodePort, each node's host must then be its pod's machine.
  # Cluster replaces them with a machine's. Empty: Local for LoadBalancer, and Cluster for NodePort.
  trafficPolicy: ""
  sourceRanges: [] # the subnets that the load balancers admit; empty: all
  tlsSecret: "" # a certificate for these hosts; empty: that of tls.secret
  allowUnauthenticated: false # allows this listener without auth.secret
  annotations: {} # of the services; {host} stands for the node's host

# Before a pod stops, it waits this long for the cluster to be healthy. 0: it does not wait.
waitForHealthSeconds: 120
updateStrategy: {type: RollingUpdate} # OnDelete: you delete each pod yourself

# Checks to leave out. hook: the job that checks each upgrade. security: the refusals to change tls and auth.
skipChecks: []

disruptionBudget:
  enabled: true

# Only the Kafka listeners are open to everyone. The other ports give control over a node.
networkPolicy:
  enabled: true
  adminFrom: # who may reach the console and the metrics, besides the nodes and kubectl port-forward
    - namespaceSelector: {}
      podSelector:
        matchLabels: {app.kubernetes.io/name: prometheus}

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 30s
  secret: "" # with auth.secret: a secret with the username and password of a user with Describe on the cluster, all topics and all groups
  labels: {}
alerts:
  enabled: false
  labels: {}

# A pod that starts while this is true stays idle with its volume, for commands that need a stopped node.
maintenance: false
maintenanceImage: "" # such as busybox: idle pods also run it as the container tools, to move or unpack files

# A new cluster does not start with any of the next three.
# true: pods with empty volumes never begin a new cluster. null: true from a day after helm install, or from an
# upgrade that finds a ready pod. false: each upgrade that finds none allows another day, so clear it afterwards.
founded: null
# Ids of founding nodes that have lost their volumes. Clear it once they are back. A node that has its data refuses it.
rejoin: []
# The number of nodes that the cluster began with, if that was one or two and the chart is only rendered, as by Argo CD.
founders: null

fullnameOverride: ""
clusterDomain: cluster.local
openshift: null # true leaves out the ids of 1000 below, so that OpenShift assigns its own; null: detect it
# OnRootMismatch would not open the files to a new runAsUser, unless fsGroup changed too.
podSecurityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, fsGroupChangePolicy: Always, seccompProfile: {type: RuntimeDefault}}
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# true lets several pods run on one machine, as a test cluster may need. They then fail together, with all their replicas.
shareMachines: false
affinity: {} # applies in addition
priorityClassName: ""
serviceAccountName: "" # of an existing account
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
