{{/* What the members and the uninstall hook have in common. Both templates take the values, and the second one
also isServer. */}}
{{- define "orrery.podSettings" }}
{{- range $field, $value := pick . "imagePullSecrets" "nodeSelector" "tolerations" "affinity" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "orrery.containerSettings" }}
image: {{ print .image.repository ":" .image.tag | quote }}
imagePullPolicy: {{ .image.pullPolicy }}
{{- $resources := deepCopy (.resources | default dict) }}
{{- if get $resources "requests" }}
{{- $isLarge := and (get . "isServer") (not (get (get $resources "limits" | default dict) "memory")) }}
{{- $_ := merge $resources.requests (dict "memory" (empty $isLarge | ternary "256Mi" "1Gi")) }}
{{- end }}
resources: {{ toJson $resources }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
