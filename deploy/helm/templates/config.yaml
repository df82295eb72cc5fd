{{- range list "server" "bootstrap-expect" "node-name" "data-dir" "bind-addr" "http-addr" "rpc-port" "retry-join" "encrypt" "encrypt-file" "api-token-file" "stop" }}
{{- if hasKey $.Values.config . }}
{{- fail (printf "config.%s: the chart sets this key: remove it" .) }}
{{- end }}
{{- end }}
{{- with .Values.config }}
# A secret, because keys such as mail-password and notify hold credentials.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $.Release.Name }}-config
  labels: {app.kubernetes.io/name: {{ $.Release.Name }}}
data:
  orrery.yml: {{ toYaml . | b64enc }}
{{- end }}
