# Three peers as a StatefulSet. Outside the namespace "default", change the addresses.
# First create the signing key:
#   raftctl keygen | kubectl create secret generic raft --from-file=cluster.key=/dev/stdin
apiVersion: v1
kind: ConfigMap
metadata: { name: raft }
data:
  # Keep the full names: a pod has its own in /etc/hosts, so its probes work without DNS.
  # With this timing, the service survives a stall of 2 s, such as that of a throttled pod.
  cluster.json: |
    {
      "cluster": "scheduler",
      "electionTimeoutMilliseconds": [3000, 4500],
      "keyFile": "/etc/raft/cluster.key",
      "peers": [
        { "id": 1, "address": "raft-0.raft.default.svc.cluster.local:7001" },
        { "id": 2, "address": "raft-1.raft.default.svc.cluster.local:7001" },
        { "id": 3, "address": "raft-2.raft.default.svc.cluster.local:7001" }
      ]
    }
---
apiVersion: v1
kind: Service
metadata: { name: raft }
spec:
  clusterIP: None
  # The peers have to find each other before any of them is ready. So keep this, and "Parallel" below.
  publishNotReadyAddresses: true
  selector: { app: raft }
  ports: [{ name: raft, port: 7001, protocol: UDP }]
---
# Lets `kubectl drain` evict a pod only while all others are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: raft }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: raft } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: raft }
spec:
  serviceName: raft
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: raft } }
  template:
    metadata: { labels: { app: raft } }
    spec:
      terminationGracePeriodSeconds: 60
      containers:
        - name: raftd
          image: registry.example.com/scheduler-with-raftd
          # Add no liveness probe. It would read a ConfigMap that raftd has refused, and kill all pods for a typo.
          command: ["raftd", "--watch-config", "--data-dir", "/var/lib/raft", "--", "scheduler"]
          volumeMounts:
            - { name: data, mountPath: /var/lib/raft }
            - { name: configuration, mountPath: /etc/raft }
        - name: serve
          image: registry.example.com/scheduler-with-raftd
          command: ["raftctl", "serve", "--listen", "0.0.0.0:7080"]
          # A rollout stops the next pod only when this one votes, has the log and is warm. With /leader, followers
          # are never ready and a rollout stalls: use the update strategy OnDelete then, and delete one pod at a time.
          readinessProbe:
            httpGet: { path: /ready, port: 7080 }
            timeoutSeconds: 2
            periodSeconds: 2
          volumeMounts:
            - { name: configuration, mountPath: /etc/raft }
      volumes:
        - name: configuration
          projected:
            # raftd refuses a key that every user can read. If your image does not run as root, give the pod an fsGroup.
            defaultMode: 0440
            sources: [{ configMap: { name: raft } }, { secret: { name: raft } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
