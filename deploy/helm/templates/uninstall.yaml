{{- /*
Deletes the pods of this release's jobs, whose finalizers nobody else would remove. It runs after the release is deleted,
when members that are still stopping have lost the right to create pods. So it needs a separate account.
*/}}
{{- with $namespace := include "orrery.podNamespace" . }}
{{- $name := print $.Release.Name "-uninstall" }}
{{- $hook := dict "helm.sh/hook" "post-delete" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $rule := dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "get" "list" "patch" "delete") }}
{{- include "orrery.account" (dict "root" $ "name" $name "rules" (list $rule) "annotations" $hook) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: {{ $name }}}
  annotations: {{ merge (dict "helm.sh/hook-weight" "1") $hook | toJson }}
spec:
  backoffLimit: 2
  activeDeadlineSeconds: 1200 # enough for three tries
  ttlSecondsAfterFinished: 86400 # Helm leaves a failed hook, so that you can read its log
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ $name }}}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- include "orrery.podSettings" $.Values | trim | nindent 6 }}
      containers:
        - name: orrery
          {{- include "orrery.containerSettings" $.Values | trim | nindent 10 }}
          args:
            - pod
            - delete
            - --namespace={{ $namespace }}
            {{- range empty (include "orrery.connect" $) | ternary (list "" "-agent") (list "-worker") }}
            - --statefulset={{ $.Release.Namespace }}/{{ $.Release.Name }}{{ . }}
            {{- end }}
            - --settle=15s
            - --yes
{{- end }}
