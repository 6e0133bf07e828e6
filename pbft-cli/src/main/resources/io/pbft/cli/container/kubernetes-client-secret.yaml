# Contains the private key of client 0.
apiVersion: v1
kind: Secret
metadata:
  name: pbft-client-0
  namespace: "@NAMESPACE@"
data:
  key.pem: @KEY@
  cluster.json: @CLUSTER@
