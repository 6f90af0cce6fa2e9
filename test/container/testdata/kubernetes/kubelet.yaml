kind: KubeletConfiguration
apiVersion: kubelet.config.k8s.io/v1beta1
containerRuntimeEndpoint: unix://$SOCKET
volumePluginDir: $STATE/volume-plugins
clusterDNS: [$GATEWAY]
clusterDomain: cluster.local
resolvConf: ""
syncFrequency: 3s # how soon a pod sees a changed ConfigMap or secret

# Only the test's network can reach the kubelet.
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}

# It must neither change the real machine, nor judge that machine's memory and disk.
protectKernelDefaults: true
makeIPTablesUtilChains: false
oomScoreAdj: 0
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
localStorageCapacityIsolation: false
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: 0%}
