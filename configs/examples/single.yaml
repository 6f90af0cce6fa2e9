# A single node, for trying things out. Settings not listed here keep their defaults; see
# configs/quorate.yaml.
node:
  id: 1
  data_dir: data
listeners:
  - name: clients
    bind: 127.0.0.1:9092
consensus:
  backend: etcd-raft
admin:
  bind: 127.0.0.1:9644
