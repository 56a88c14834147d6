# SPDX-License-Identifier: Apache-2.0
# aurora.yaml - three Aurora nodes in Kubernetes; see docs/operate/kubernetes.md
#
# The pods need the Secret `aurora-key`, and do not start without it. The script `apply` next to
# this file creates the Secret and applies these manifests.
---
# The seed. It lists pods that are not ready yet, because a pod becomes ready only after joining.
apiVersion: v1
kind: Service
metadata:
  name: aurora-nodes
  labels: {app.kubernetes.io/name: aurora}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: aurora}
  ports:
    - {name: gossip-udp, port: 4747, protocol: UDP}
    - {name: gossip-tcp, port: 4747, protocol: TCP}
---
# The address for clients, which lists only ready pods.
apiVersion: v1
kind: Service
metadata:
  name: aurora
  labels: {app.kubernetes.io/name: aurora}
spec:
  selector: {app.kubernetes.io/name: aurora}
  ports:
    - {name: http, port: 4780, targetPort: http}
    - {name: dns-udp, port: 53, targetPort: dns-udp, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: aurora
  labels: {app.kubernetes.io/name: aurora}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: aurora}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: aurora
  labels: {app.kubernetes.io/name: aurora}
spec:
  replicas: 3
  serviceName: aurora-nodes
  podManagementPolicy: Parallel # there is no first node; updates still go one pod at a time
  selector:
    matchLabels: {app.kubernetes.io/name: aurora}
  template:
    metadata:
      labels: {app.kubernetes.io/name: aurora}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60 # enough for a drain with running jobs
      securityContext:
        runAsNonRoot: true
        runAsUser: 997
        runAsGroup: 997
        fsGroup: 997
        # By default, every mount would make the node's private files readable for the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          # Otherwise, a tainted host would count as empty, and block pods in a small cluster.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app.kubernetes.io/name: aurora}
      # Prefers different zones, if hosts have zone labels.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: aurora}
      containers:
        - name: aurora
          image: localhost/aurora
          imagePullPolicy: IfNotPresent
          env:
            - {name: AURORA_SEED, value: aurora-nodes}
            - {name: AURORA_KEY_FILE, value: /var/lib/aurora-keys/cluster.key}
            # Changes need a token. `all` protects reading too, but excludes DNS.
            - {name: AURORA_ACCESS, value: write}
            - {name: AURORA_DNS, value: 0.0.0.0}
            # Allows health checks of other pods. Behind an ingress, name its network instead.
            - {name: AURORA_TRUST_PROXY, value: none}
            # The first lookup of the seed fails, and the cluster's DNS may cache that for 30 s.
            - {name: AURORA_JOIN_WAIT, value: 45s}
            # On SIGTERM, keep serving until the pod has left the Service on every host.
            - {name: AURORA_STOP_NOTICE, value: 5s}
          ports:
            - {name: http, containerPort: 4780}
            - {name: gossip-udp, containerPort: 4747, protocol: UDP}
            - {name: gossip-tcp, containerPort: 4747, protocol: TCP}
            - {name: dns-udp, containerPort: 4753, protocol: UDP}
            - {name: dns-tcp, containerPort: 4753, protocol: TCP}
          # With plain /ready, the last pod would leave the Service when the other two crash.
          readinessProbe:
            httpGet: {path: "/ready?allow_isolated=true", port: http}
            periodSeconds: 2
          # Not /ready: a restart does not help a node that is cut off or still joining.
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/aurora}
            - {name: key, mountPath: /var/lib/aurora-keys, readOnly: true}
      volumes:
        - name: key
          secret:
            secretName: aurora-key
            defaultMode: 288 # 0440; YAML parsers disagree about octal numbers
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
