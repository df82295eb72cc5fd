{{- if hasKey .Values.config "kubernetes-namespace" }}
{{- fail "config.kubernetes-namespace: the chart sets this key: use kubernetes.namespace" }}
{{- end }}
{{- with include "orrery.podNamespace" . }}
{{- if eq . $.Release.Namespace }}
{{- fail (printf "kubernetes.namespace: %s is the release's own namespace, where any job could mount Orrery's secrets: choose another" .) }}
{{- end }}
{{- if hasKey $.Values.config "kubeconfig" }}
{{- fail "config.kubeconfig: with kubernetes.namespace, members use the chart's service account: remove it" }}
{{- end }}
{{- $rules := $.Files.Get "files/pod-rules.yaml" | fromYamlArray }}
{{- include "orrery.account" (dict "root" $ "name" $.Release.Name "rules" $rules "annotations" dict) }}
{{- end }}
