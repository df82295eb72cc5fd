{{- $name := .Release.Name }}
{{- with .Values.serviceMonitor }}
{{- if .enabled }}
{{- if not (or .tokenSecret (get $.Values.config "metrics-anonymous")) }}
{{- fail "serviceMonitor: /metrics needs a token: set serviceMonitor.tokenSecret, or config.metrics-anonymous" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ merge (dict "app.kubernetes.io/name" $name) .labels | toJson }}
spec:
  selector:
    matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [{{ $name }}, {{ $name }}-agent]}]
  endpoints:
    - port: http
      relabelings: [{targetLabel: job, replacement: {{ $name }}}] # the cluster's name in the alerts and the dashboard
      {{- if get $.Values.config "tls-http-cert-file" }}
      scheme: https
      tlsConfig: {{ toJson .tlsConfig }}
      {{- end }}
      {{- with .tokenSecret }}
      authorization: {credentials: {name: {{ quote . }}, key: token}}
      {{- end }}
{{- end }}
{{- end }}
