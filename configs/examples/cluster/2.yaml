# Node 2 of three on one machine: quorate serve --config configs/examples/cluster/2.yaml
node:
  id: 2
  rack: zone-b
  data_dir: data-cluster/2
listeners:
  - name: clients
    bind: 127.0.0.1:9192
cluster:
  id: example
  bind: 127.0.0.1:7002
  peers:
    1: 127.0.0.1:7001
    2: 127.0.0.1:7002
    3: 127.0.0.1:7003
consensus:
  backend: etcd-raft # to switch to hashicorp-raft, change this in every file and send SIGHUP
  peer:
    listen: 127.0.0.1:7102
admin:
  bind: 127.0.0.1:9645
