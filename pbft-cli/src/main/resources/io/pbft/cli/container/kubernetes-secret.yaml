# Contains the private key of replica @ID@.
apiVersion: v1
kind: Secret
metadata:
  name: pbft-@ID@
  namespace: "@NAMESPACE@"
immutable: true
data:
  pack: @PACK@
