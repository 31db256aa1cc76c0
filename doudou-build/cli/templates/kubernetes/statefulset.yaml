# Nodes of a cluster (GDD_MODE=micro). `doudou push` changes the image and the generated
# settings. Edit the rest as you like.
@settings@---
apiVersion: v1
kind: Service
metadata:
  name: @nodes@ # for gossip: lists all pods, also before they are ready
  labels: { doudou/service: @name@ }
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
  # Kubernetes 1.35 without its patch of April 2026 doesn't replace a crashing pod with the next
  # release. Delete such a pod if a rollout waits for it.
  podManagementPolicy: Parallel # nodes may start in any order
