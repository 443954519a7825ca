# Three voters on three nodes: see docs/guide/containers.md. Set the image below, and then run:
#
#   folkmoot secret new secret
#   kubectl create secret generic oncall --from-file secret
#   kubectl apply --validate=strict --filename oncall.yaml

apiVersion: v1
kind: Service
metadata: { name: oncall }
spec:
  clusterIP: None
  # Members must find each other before they can become ready.
  publishNotReadyAddresses: true
  selector: { app: oncall }
  ports: [{ name: peers, port: 8000 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: oncall }
spec:
  serviceName: oncall
  replicas: 3
  # By default, the second pod would wait for the first, which cannot become ready alone.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: oncall } }
  template:
    metadata: { labels: { app: oncall } }
    spec:
      # A Service named folkmoot would add FOLKMOOT_* variables, which a member takes for options.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # A node with two members would take the quorum with it. Remove this to try a single node.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: oncall } }
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: member
          image: REGISTRY/folkmoot:VERSION
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
          env:
            - { name: FOLKMOOT_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            # A pod keeps its name when it moves, but not its address.
            - { name: FOLKMOOT_ADVERTISE, value: "$(FOLKMOOT_NAME).oncall" }
            - { name: FOLKMOOT_LEADER, value: "oncall-0.oncall,oncall-1.oncall,oncall-2.oncall" }
            - { name: FOLKMOOT_VOTERS, value: "3" }
            - { name: FOLKMOOT_SECRET_FILE, value: /etc/folkmoot/secret }
            - { name: FOLKMOOT_WEB, value: "8080" }
          # A member may take ten minutes to open its history before it counts as hung.
          startupProbe:
            exec: { command: [wget, -qO-, "http://127.0.0.1:8080/health"] }
            timeoutSeconds: 5
            periodSeconds: 5
            failureThreshold: 120
          # This passes without a quorum, which a restart would not bring back.
          livenessProbe:
            exec: { command: [wget, -qO-, "http://127.0.0.1:8080/health"] }
            timeoutSeconds: 5
          readinessProbe:
            exec: { command: [wget, -qO-, "http://127.0.0.1:8080/ready"] }
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /var/lib/folkmoot }
            - { name: secret, mountPath: /etc/folkmoot, readOnly: true }
      volumes:
        - { name: secret, secret: { secretName: oncall, defaultMode: 0440 } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 5Gi } } }
---
# Draining nodes takes away one member at a time, so the other two keep the quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: oncall }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: oncall } }
