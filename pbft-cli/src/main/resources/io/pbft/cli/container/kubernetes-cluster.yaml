apiVersion: v1
kind: Service
metadata:
  name: pbft
  namespace: "@NAMESPACE@"
spec:
  clusterIP: None
  # A replica becomes ready only after it has connected to its peers, so their names must resolve before that.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: pbft, app.kubernetes.io/component: replica}
  ports:
    - {name: pbft, port: 7000}
    - {name: admin, port: 9700}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pbft
  namespace: "@NAMESPACE@"
spec:
  # All but f replicas.
  minAvailable: @MIN_AVAILABLE@
  selector:
    matchLabels: {app.kubernetes.io/name: pbft, app.kubernetes.io/component: replica}
