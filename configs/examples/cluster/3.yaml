# Node 3 of three on one machine: quorate serve --config configs/examples/cluster/3.yaml
node:
  id: 3
  rack: zone-c
  data_dir: data-cluster/3
listeners:
  - name: clients
    bind: 127.0.0.1:9292
cluster:
  id: example
  bind: 127.0.0.1:7003
  peers:
    1: 127.0.0.1:7001
    2: 127.0.0.1:7002
    3: 127.0.0.1:7003
consensus:
  backend: etcd-raft # to switch to hashicorp-raft, change this in every file and send SIGHUP
  peer:
    listen: 127.0.0.1:7103
admin:
  bind: 127.0.0.1:9646
