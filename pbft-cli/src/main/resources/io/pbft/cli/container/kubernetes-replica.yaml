# Replica @ID@ of a pbft cluster. See docs/how-to/containers.md.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pbft-@ID@
  namespace: "@NAMESPACE@"
spec:
  replicas: 1
  serviceName: pbft
  podManagementPolicy: Parallel
  # A rolling update would restart all replicas at the same time, because each has its own StatefulSet.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: pbft, app.kubernetes.io/instance: pbft-@ID@}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pbft
        app.kubernetes.io/component: replica
        app.kubernetes.io/instance: pbft-@ID@
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: pbft, app.kubernetes.io/component: replica}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # The default policy would make the key group-readable at each mount, and the replica would reject it.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: replica
          image: "@IMAGE@"
          # On an empty volume, the replica waits for "pbft provision".
          args: [replica, --supervised, --await-provisioning, --listen=0.0.0.0, "--admin=0.0.0.0:9700"]
          env:
            - {name: PBFT_PACK, value: /etc/pbft/pack}
          ports:
            - {name: pbft, containerPort: 7000}
            - {name: admin, containerPort: 9700}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          # Allows one day for provisioning and for verifying the stored state.
          startupProbe:
            httpGet: {path: /health/live, port: admin}
            periodSeconds: 2
            failureThreshold: 43200
          livenessProbe:
            httpGet: {path: /health/live, port: admin}
            timeoutSeconds: 5
            failureThreshold: 6
          # A new pod has a new address. The delay keeps upgrades and node drains from stopping the next replica while
          # peers and clients still dial the old address, which DNS and the JVM each cache for 30 seconds.
          readinessProbe:
            httpGet: {path: /health/ready, port: admin}
            initialDelaySeconds: 70
            periodSeconds: 2
            timeoutSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/pbft}
            - {name: pack, mountPath: /etc/pbft, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: pack
          secret: {secretName: pbft-@ID@, defaultMode: 288} # 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
