# An optional pod for commands as client 0, for example: kubectl exec pbft-client -- pbft put greeting hello
apiVersion: v1
kind: Pod
metadata:
  name: pbft-client
  namespace: "@NAMESPACE@"
  labels: {app.kubernetes.io/name: pbft, app.kubernetes.io/component: client}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: client
      image: "@IMAGE@"
      # pbft rejects a key file that other users can read, so the key is copied first.
      command:
        - sh
        - -ec
        - |
          umask 077
          mkdir -p "$PBFT_DIR/client-0"
          cat /etc/pbft/key.pem >"$PBFT_DIR/client-0/key.pem"
          cat /etc/pbft/cluster.json >"$PBFT_DIR/cluster.json"
          exec sleep infinity
      env:
        - {name: PBFT_DIR, value: /tmp/cluster}
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {memory: 512Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: key, mountPath: /etc/pbft, readOnly: true}
        - {name: tmp, mountPath: /tmp}
  volumes:
    - name: key
      secret: {secretName: pbft-client-0, defaultMode: 288} # 0440
    - name: tmp
      emptyDir: {}
