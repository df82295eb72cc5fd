# Members discover each other through this service, even before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: orrery-members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - {name: gossip, port: 8946}
    - {name: gossip-udp, port: 8946, protocol: UDP}
    - {name: rpc, port: 6868}
---
# Clients reach any ready member through this service.
apiVersion: v1
kind: Service
metadata:
  name: orrery
spec:
  ports:
    - {name: http, port: 8080, targetPort: http}
