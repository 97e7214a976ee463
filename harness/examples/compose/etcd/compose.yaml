# A three-node etcd cluster. harness/docs/how-to/elsewhere.md explains this example.
#
#     ordalia run compose.yaml
#     ordalia run compose.yaml --reads serializable --faults partition:leader --fault-interval 4s

x-etcd: &etcd
  image: localhost/ordalia-etcd
  build: .
  environment:
    ETCD_DATA_DIR: /data
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380

services:
  etcd1:
    <<: *etcd
    command: etcd --name etcd1 --advertise-client-urls http://etcd1:2379 --initial-advertise-peer-urls http://etcd1:2380
    ports: ["2379:2379"]
  etcd2:
    <<: *etcd
    command: etcd --name etcd2 --advertise-client-urls http://etcd2:2379 --initial-advertise-peer-urls http://etcd2:2380
  etcd3:
    <<: *etcd
    command: etcd --name etcd3 --advertise-client-urls http://etcd3:2379 --initial-advertise-peer-urls http://etcd3:2380

x-ordalia:
  name: etcd-in-containers
  nodes: [etcd1, etcd2, etcd3]
  port: 2379
  defaults: { rate: 200, fault-interval: 3s }
  client: { protocol: etcd }
  options:
    reads: { values: [linearizable, serializable], about: the kind of reads; serializable reads may be stale }
  when:
    reads:
      serializable: { client: { local_reads: true } }
