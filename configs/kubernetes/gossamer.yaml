# Lets peers find each other, even before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: gossamer-mesh
  labels: {app.kubernetes.io/name: gossamer}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: gossamer}
  ports:
    - {name: mesh, port: 7440, protocol: TCP}
    - {name: mesh-udp, port: 7440, protocol: UDP}
---
# The Service for applications. They send the token as Authorization: Bearer.
apiVersion: v1
kind: Service
metadata:
  name: gossamer
  labels: {app.kubernetes.io/name: gossamer}
spec:
  selector: {app.kubernetes.io/name: gossamer}
  ports:
    - {name: http, port: 7480, targetPort: http}
    - {name: redis, port: 7490, targetPort: redis}
---
# Every key has three replicas, and two of them must be available.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gossamer
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: gossamer}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gossamer
  labels: {app.kubernetes.io/name: gossamer}
spec:
  serviceName: gossamer-mesh
  replicas: 3
  # The cluster forms only when the first three pods are all running, so start them together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: gossamer}
  template:
    metadata:
      labels: {app.kubernetes.io/name: gossamer}
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: gossamer}
      containers:
        - name: gossamer
          image: gossamer
          imagePullPolicy: IfNotPresent
          env:
            # Places the replicas of a key on different nodes.
            - name: GOSSAMER_NODE__HOST
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - name: GOSSAMER_MESH__SEEDS
              value: gossamer-0.gossamer-mesh,gossamer-1.gossamer-mesh,gossamer-2.gossamer-mesh
            - {name: GOSSAMER_MESH__SECRET_FILE, value: /etc/gossamer/cluster.key}
            - {name: GOSSAMER_HTTP__LISTEN, value: "0.0.0.0:7480,unix:/run/gossamer/api.sock"}
            - {name: GOSSAMER_HTTP__ADMIN_TOKEN_FILE, value: /etc/gossamer/token}
            # For TLS, set GOSSAMER_HTTP__TLS__CERT_FILE and KEY_FILE instead, and GOSSAMER_RESP__TLS.
            - {name: GOSSAMER_HTTP__ALLOW_PLAINTEXT, value: "true"}
            - {name: GOSSAMER_HTTP__HOSTS, value: gossamer}
            - {name: GOSSAMER_RESP__LISTEN, value: "0.0.0.0:7490"}
            - {name: GOSSAMER_RESP__NAMESPACE, value: redis}
            - {name: GOSSAMER_RESP__CONFLICT, value: strong}
          ports:
            - {name: mesh, containerPort: 7440, protocol: TCP}
            - {name: mesh-udp, containerPort: 7440, protocol: UDP}
            - {name: http, containerPort: 7480}
            - {name: redis, containerPort: 7490}
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: "/readyz?exclude=quorum", port: http}
            periodSeconds: 2
          lifecycle:
            preStop:
              # Moves traffic to the other peers before this one stops.
              exec: {command: [sh, -c, gossamer drain && sleep 5]}
          resources:
            requests: {cpu: 250m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/gossamer}
            - {name: run, mountPath: /run/gossamer}
            - {name: keys, mountPath: /etc/gossamer, readOnly: true}
      volumes:
        - {name: run, emptyDir: {medium: Memory}}
        - name: keys
          secret: {secretName: gossamer, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
