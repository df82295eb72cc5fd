# Keeps a quorum: at least two of the three servers stay up.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: orrery
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: orrery}
