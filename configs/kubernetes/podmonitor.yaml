# Has the Prometheus Operator scrape the peers. /metrics needs a token, which the annotation
# prometheus.io/scrape cannot send. When the cluster is running:
#
#   kubectl create secret generic gossamer-metrics \
#     --from-literal=token="$(kubectl exec gossamer-0 -- gossamer token add prometheus metrics)" \
#     --from-literal=ca.crt="$(kubectl exec gossamer-0 -- cat /var/lib/gossamer/ca.crt)"
#   kubectl apply -f configs/kubernetes/podmonitor.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: gossamer
  labels: {app.kubernetes.io/name: gossamer}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {app.kubernetes.io/name: gossamer}
  podMetricsEndpoints:
    - port: http
      scheme: https
      tlsConfig:
        serverName: gossamer
        ca: {secret: {name: gossamer-metrics, key: ca.crt}}
      authorization:
        credentials: {name: gossamer-metrics, key: token}
