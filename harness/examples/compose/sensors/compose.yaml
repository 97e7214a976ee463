# Three ZooKeeper servers, plus Redis. harness/docs/how-to/elsewhere.md explains this example.
#
#     ordalia run compose.yaml                                        # registers in ZooKeeper
#     ordalia run sensor-barrier --ensemble compose.yaml --sink redis # the sensor barrier on both

x-zookeeper: &zookeeper
  image: localhost/ordalia-sensors
  build: .
  command:
    - sh
    - -ec
    - |
      mkdir -p /data
      echo "$$ID" > /data/myid
      printf '%s\n' dataDir=/data clientPort=2181 tickTime=100 initLimit=100 syncLimit=30 minSessionTimeout=200 \
        maxSessionTimeout=600000 maxClientCnxns=0 quorumListenOnAllIPs=true admin.enableServer=false 4lw.commands.whitelist=srvr \
        server.1=zoo1:2888:3888 server.2=zoo2:2888:3888 server.3=zoo3:2888:3888 > /data/zoo.cfg
      # A stopped container's name does not resolve, and Java would cache that failure for ten seconds.
      echo networkaddress.cache.negative.ttl=0 > /data/java.security
      exec java -Xmx256m -Djava.security.properties=/data/java.security \
        -cp /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar org.apache.zookeeper.server.quorum.QuorumPeerMain /data/zoo.cfg

services:
  zoo1: { <<: *zookeeper, environment: { ID: "1" } }
  zoo2: { <<: *zookeeper, environment: { ID: "2" } }
  zoo3: { <<: *zookeeper, environment: { ID: "3" } }
  redis:
    image: localhost/ordalia-sensors
    build: .
    command: redis-server --protected-mode no --appendonly yes

x-ordalia:
  name: zookeeper-in-containers
  nodes: [zoo1, zoo2, zoo3]
  port: 2181
  start_timeout: 60s
  defaults: { rate: 200, fault-interval: 4s }
  node:
    healthy: { send: srvr, contains: "Mode:" }
  leader: { send: srvr, contains: "Mode: leader" }
  client: { protocol: zookeeper, followers_refuse: false }
