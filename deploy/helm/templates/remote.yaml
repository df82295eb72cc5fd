{{- range list "connect" "connect-token" "connect-token-file" "connect-ca-file" }}
{{- if hasKey $.Values.config . }}
{{- fail (printf "config.%s: the chart sets this key: use remote.connect, remote.privateCA and the secret" .) }}
{{- end }}
{{- end }}
{{- with get .Values "remote" }}
{{- if .connect }}
{{- if not (hasPrefix "https://" .connect) }}
{{- fail "remote.connect: expected an HTTPS address, such as https://orrery.example.com" }}
{{- end }}
{{- range $key, $value := dict "agents" $.Values.agents "ingress.host" $.Values.ingress.host "serviceMonitor.enabled" $.Values.serviceMonitor.enabled }}
{{- if $value }}
{{- fail (printf "%s: with remote.connect, the release has only remote.workers, which open no port: remove it" $key) }}
{{- end }}
{{- end }}
{{- else if or .privateCA (get . "linkProxy") .proxy .noProxy (ne (int .workers) 1) }}
{{- fail "remote.connect: missing: set it to the cluster's HTTPS address, or remove the other values of remote" }}
{{- end }}
{{- if or .proxy (get . "linkProxy") }}
# A secret, because the address may have a password.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $.Release.Name }}-proxy
  labels: {app.kubernetes.io/name: {{ $.Release.Name }}}
data:
  {{- with get . "linkProxy" }}
  ORRERY_CONNECT_PROXY: {{ b64enc . | quote }}
  {{- end }}
  {{- if .proxy }}
  HTTPS_PROXY: {{ b64enc .proxy | quote }}
  NO_PROXY: {{ b64enc .noProxy | quote }}
  {{- end }}
{{- end }}
{{- end }}
