# A single node that clients on this machine can reach. Set node/id and cluster before the
# first start: the data directory is tied to them from then on.
# /usr/share/doc/quorate/quorate.yaml lists every key with its default.
node:
  id: 1
  data_dir: /var/lib/quorate

listeners:
  - name: clients
    bind: 127.0.0.1:9092

admin:
  bind: 127.0.0.1:9644
