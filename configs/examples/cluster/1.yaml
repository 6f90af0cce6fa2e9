# Node 1 of three on one machine: quorate serve --config configs/examples/cluster/1.yaml
node:
  id: 1
  rack: zone-a
  data_dir: data-cluster/1
listeners:
  - name: clients
    bind: 127.0.0.1:9092
cluster:
  id: example
  bind: 127.0.0.1:7001
  peers:
    1: 127.0.0.1:7001
    2: 127.0.0.1:7002
    3: 127.0.0.1:7003
consensus:
  backend: etcd-raft # to switch to hashicorp-raft, change this in every file and send SIGHUP
  peer:
    listen: 127.0.0.1:7101
admin:
  bind: 127.0.0.1:9644
