# Nodes of a cluster (GDD_MODE=micro). `doudou push` changes the image and nothing else.
# To form one cluster with other services, add their headless services to GDD_MEM_SEED.
apiVersion: v1
kind: Service
metadata: { name: @nodes@ } # for gossip: lists all pods, also before they are ready
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: @name@ }
  ports:
    - { name: gossip-udp, port: @gossip@, protocol: UDP }
    - { name: gossip-tcp, port: @gossip@, protocol: TCP }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: @name@ }
spec:
  serviceName: @nodes@
  podManagementPolicy: Parallel # nodes may start in any order
