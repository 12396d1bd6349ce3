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
    - {name: s3, port: 9000, targetPort: s3}
    - {name: consul, port: 8500, targetPort: consul}
    - {name: etcd, port: 2379, targetPort: etcd}
---
# The reverse proxy. To publish it, set `type: LoadBalancer`.
apiVersion: v1
kind: Service
metadata:
  name: gossamer-proxy
  labels: {app.kubernetes.io/name: gossamer}
spec:
  selector: {app.kubernetes.io/name: gossamer}
  ports:
    - {name: http, port: 80, targetPort: proxy}
    - {name: https, port: 443, targetPort: proxy-tls}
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
  # Releases refuse each other, so a rolling update could wait for ever for its first pod to become ready. After a
  # change, delete the pods: all at once for a new release, and otherwise one at a time (docs/how-to/upgrade.md).
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: gossamer}
  template:
    metadata:
      labels: {app.kubernetes.io/name: gossamer}
      annotations: {kubectl.kubernetes.io/default-container: gossamer}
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
            - {name: GOSSAMER_HTTP__TLS__MANAGED, value: "true"}
            - {name: GOSSAMER_HTTP__TLS__CERT_FILE, value: /var/lib/gossamer/peer.pem}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # These names are also put into the peer's certificate.
            - name: GOSSAMER_HTTP__HOSTS
              value: gossamer,gossamer.$(NAMESPACE),gossamer.$(NAMESPACE).svc,gossamer.$(NAMESPACE).svc.cluster.local
            - {name: GOSSAMER_RESP__LISTEN, value: "0.0.0.0:7490"}
            - {name: GOSSAMER_RESP__NAMESPACE, value: redis}
            - {name: GOSSAMER_RESP__CONFLICT, value: strong}
            - {name: GOSSAMER_RESP__TLS, value: "true"}
            - {name: GOSSAMER_S3__LISTEN, value: "0.0.0.0:9000"}
            - {name: GOSSAMER_CONSUL__LISTEN, value: "0.0.0.0:8500"}
            - {name: GOSSAMER_ETCD__LISTEN, value: "0.0.0.0:2379"}
            - {name: GOSSAMER_PROXY__LISTEN, value: "0.0.0.0:8080"}
            - {name: GOSSAMER_PROXY__TLS_LISTEN, value: "0.0.0.0:8443"}
            - {name: GOSSAMER_PROXY__CERTIFICATES, value: /var/lib/gossamer/peer.pem}
          ports:
            - {name: mesh, containerPort: 7440, protocol: TCP}
            - {name: mesh-udp, containerPort: 7440, protocol: UDP}
            - {name: http, containerPort: 7480}
            - {name: redis, containerPort: 7490}
            - {name: s3, containerPort: 9000}
            - {name: consul, containerPort: 8500}
            - {name: etcd, containerPort: 2379}
            - {name: proxy, containerPort: 8080}
            - {name: proxy-tls, containerPort: 8443}
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: "/readyz?exclude=quorum", port: http, scheme: HTTPS}
            periodSeconds: 2
          lifecycle:
            preStop:
              # Moves traffic to the other peers before this one stops.
              exec: {command: [sh, -c, "gossamer drain --wait 30s; sleep 5"]}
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
        # Takes the backups that `gossamer backups set s3://...` plans.
        - name: backups
          image: gossamer
          imagePullPolicy: IfNotPresent
          # The shell exits at SIGTERM, which process 1 would otherwise ignore.
          command: [sh, -c, "trap 'exit 0' TERM; gossamer backups run & wait $!"]
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: run, mountPath: /run/gossamer}
      volumes:
        - {name: run, emptyDir: {medium: Memory}}
        - name: keys
          secret: {secretName: gossamer, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
