{{- if not (include "orrery.connect" .) }}
{{- $name := .Release.Name }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  labels: {app.kubernetes.io/name: {{ $name }}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: {{ $name }}}
  ports:
    - {name: gossip, port: 8946}
    - {name: gossip-udp, port: 8946, protocol: UDP}
    - {name: rpc, port: 6868}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: {{ $name }}}
spec:
  selector: {app.kubernetes.io/name: {{ $name }}}
  ports:
    - {name: http, port: 8080, targetPort: http}
{{- if .Values.agents }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-agent
  labels: {app.kubernetes.io/name: {{ $name }}-agent}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: {{ $name }}-agent}
  ports:
    - {name: http, port: 8080, targetPort: http}
{{- end }}
{{- end }}
