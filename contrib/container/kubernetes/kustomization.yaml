# A cluster of three nodes in three zones, and two gateways. It needs the secrets
# "skaidb" and "skaidb-tls"; see doc/manual/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - skaidb.yaml
images:
  - name: skaidb
    newName: skaidb # where you have pushed the image
    newTag: latest
patches:
  # The number of nodes. Do not set the StatefulSet's "replicas".
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: skaidb-node
        annotations: {skaidb/replicas: "3"}
