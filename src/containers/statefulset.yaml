# Three nodes on Kubernetes. Create the Secret "paxos" first: see src/docs/guides/containers.md.
apiVersion: v1
kind: Service
metadata:
  name: paxos
spec:
  clusterIP: None
  # The nodes must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: paxos }
  ports:
    - { name: paxos-udp, port: 1234, protocol: UDP }
    - { name: paxos-tcp, port: 1234, protocol: TCP }
    - { name: metrics, port: 9090 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paxos
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: paxos }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: paxos
spec:
  serviceName: paxos
  # PAXOS_NODES must list the same pods.
  replicas: 3
  # A lone pod has no quorum, so OrderedReady would never start the second. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: paxos }
  template:
    metadata:
      labels: { app.kubernetes.io/name: paxos }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: paxos }
      containers:
        - name: paxos
          image: paxos:local
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: PAXOS_NODE_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: PAXOS_NODES
              value: >-
                paxos-0=paxos-0.paxos.$(NAMESPACE).svc:1234,
                paxos-1=paxos-1.paxos.$(NAMESPACE).svc:1234,
                paxos-2=paxos-2.paxos.$(NAMESPACE).svc:1234
            - { name: PAXOS_CLUSTER, value: paxos }
            - { name: PAXOS_SECRET_FILE, value: /etc/paxos/paxos.secret }
            # The pod's own name may not exist yet, or may still have the address of its predecessor.
            # So listen on every IPv4 and IPv6 address.
            - { name: PAXOS_LISTEN, value: "::" }
            - { name: PAXOS_METRICS, value: "[::]:9090" }
            # On loopback, for kubectl port-forward.
            - { name: PAXOS_HTTP, value: "8080" }
            - { name: PAXOS_HTTP_TOKEN_FILE, value: /etc/paxos/http.token }
            - { name: PAXOS_QUIET, value: "true" }
          ports:
            - { name: paxos-udp, containerPort: 1234, protocol: UDP }
            - { name: paxos-tcp, containerPort: 1234, protocol: TCP }
            - { name: metrics, containerPort: 9090 }
          # A node opens its ports after it has loaded its store. This allows an hour for that.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          # Passes without a quorum, which a restart would not bring back.
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 12
          # Passes once the node votes, so an update waits for that before it stops the next one.
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            # DNS may serve the pod's old address for 30 seconds. If an update went on sooner, the new pods could not
            # find each other. Some versions of Kubernetes ignore minReadySeconds under the Parallel policy.
            initialDelaySeconds: 40
            periodSeconds: 3
            timeoutSeconds: 3
          # The memory and the volume suffice for a quota of 256 MB.
          resources:
            requests: { cpu: 250m, memory: 1200Mi }
            limits: { memory: 2Gi }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: state, mountPath: /var/lib/paxos }
            - { name: secret, mountPath: /etc/paxos, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: secret
          secret: { secretName: paxos, defaultMode: 0400 }
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 4Gi }
