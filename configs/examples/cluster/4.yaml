# A fourth node, which joins the running cluster: quorate serve --config configs/examples/cluster/4.yaml
node:
  id: 4
  rack: zone-d
  data_dir: data-cluster/4
listeners:
  - name: clients
    bind: 127.0.0.1:9392
cluster:
  id: example
  join: true
  bind: 127.0.0.1:7004
  peers: # one or more running nodes; the rest are discovered through them
    1: 127.0.0.1:7001
    2: 127.0.0.1:7002
consensus:
  backend: etcd-raft # a switch waits until every member's file names the same backend
  peer:
    listen: 127.0.0.1:7104
admin:
  bind: 127.0.0.1:9647
