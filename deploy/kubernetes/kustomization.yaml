# Three servers, which also run the jobs that need no shell. The pods need an image and a secret before they can start.
#
# 1. Build the image with `make image`, or with a Dockerfile FROM it that adds the programs your jobs call.
# 2. Load it onto the nodes (kind load docker-image orrery:1.4.0), or push it and set its name and tag under
#    images below.
# 3. In the root of the checkout, create the cluster secret and your API token, then deploy:
#
#     (umask 077; orrery keygen >encrypt)
#     (umask 077; orrery token create ops --role admin --file api-token >token)
#     kubectl create secret generic orrery --from-file=encrypt --from-file=api-token
#     kubectl apply -k deploy/kubernetes
#     kubectl rollout status statefulset/orrery
#     kubectl exec orrery-0 -- orrery raft list-peers --token "$(cat token)"
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [services.yaml, servers.yaml, disruption.yaml]
labels:
  - pairs: {app.kubernetes.io/name: orrery}
    includeSelectors: true
images:
  - {name: orrery, newName: orrery, newTag: 1.4.0}
