{{/* kubernetes.namespace, or nothing. An upgrade with --reuse-values may have no value kubernetes at all. */}}
{{- define "orrery.podNamespace" }}{{ with get .Values "kubernetes" }}{{ get . "namespace" }}{{ end }}{{ end }}

{{/* An account with rights in kubernetes.namespace. It takes a dict of root, name, rules and annotations. */}}
{{- define "orrery.account" }}
{{- $release := .root.Release }}
{{- $shared := dict "labels" (dict "app.kubernetes.io/name" $release.Name) }}
{{- with .annotations }}{{ $_ := set $shared "annotations" . }}{{ end }}
{{- /* Releases of the same name in two namespaces may share the namespace of their pods. */}}
{{- $role := dict "name" (print .name "." $release.Namespace) "namespace" (include "orrery.podNamespace" .root) }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{ merge (dict "name" .name) $shared | toJson }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ merge $role $shared | toJson }}
rules: {{ toJson .rules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ merge $role $shared | toJson }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote $role.name }}}
subjects: [{kind: ServiceAccount, name: {{ quote .name }}, namespace: {{ quote $release.Namespace }}}]
{{- end }}
