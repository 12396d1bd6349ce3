# Three peers in the current namespace. In a checkout, run:
#
#   gossamerd keygen configs/kubernetes/cluster.key
#   (umask 077; set -C; openssl rand -hex 24 >configs/kubernetes/token)
#   kubectl apply -k configs/kubernetes
#   kubectl exec gossamer-0 -- gossamer status
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [gossamer.yaml]
secretGenerator:
  - name: gossamer
    files: [cluster.key, token]
generatorOptions: {disableNameSuffixHash: true}
