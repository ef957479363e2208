# A cluster of three nodes in three zones, and two gateways. It needs the secret
# "skaidb"; see doc/manual/containers.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - nodes.yaml
  - gateways.yaml
images:
  - name: skaidb
    newName: skaidb # where you have pushed the image
    newTag: latest
configMapGenerator:
  # The nodes that create the cluster, and through which all others find it.
  - name: skaidb
    literals:
      - nodes=skaidb-node-0.skaidb-node:7433,skaidb-node-1.skaidb-node:7433,skaidb-node-2.skaidb-node:7433
