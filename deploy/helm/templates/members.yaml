{{- $release := .Release.Name }}
{{- $config := .Values.config }}
{{- $stopTimeout := get $config "stop-timeout" | default "110s" | toString }}
{{- $epoch := toDate "2006" "2000" }}
{{- $stopSeconds := sub (mustDateModify $stopTimeout $epoch | unixEpoch) (unixEpoch $epoch) }}
{{- $hosts := concat (list $release "*.svc.cluster.local" .Values.ingress.host) (get $config "http-hosts" | join "," | splitList ",") | compact }}
{{- $remote := not (empty (include "orrery.connect" .)) }}
{{- $replicas := dict "server" .Values.servers "agent" .Values.agents "worker" (and $remote .Values.remote.workers) }}
{{- $proxy := and $remote (print .Values.remote.proxy .Values.remote.noProxy (get .Values.remote "linkProxy")) | default "" }}
{{- $podNamespace := include "orrery.podNamespace" . }}
{{- range $kind := $remote | ternary (list "worker") (list "server" "agent") }}
{{- $server := eq $kind "server" }}
{{- $name := $server | ternary $release (print $release "-" $kind) }}
{{- with $.Values }}
{{- if or $server $remote .agents }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: {{ $name }}}
spec:
  serviceName: {{ $server | ternary (print $release "-members") $name }}
  replicas: {{ get $replicas $kind }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}}
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ $name }}}
      {{- if or $config $proxy }}
      annotations: {checksum/config: {{ print (toJson $config) $proxy | sha256sum | quote }}}
      {{- end }}
    spec:
      {{- if $podNamespace }}
      serviceAccountName: {{ $release }}
      serviceAccount: {{ $release }} # Kubernetes would fill in this old field, and restore the other from it later
      {{- end }}
      automountServiceAccountToken: {{ not (empty $podNamespace) }}
      enableServiceLinks: false
      shareProcessNamespace: true
      terminationGracePeriodSeconds: {{ add $stopSeconds 10 }}
      {{- include "orrery.podSettings" . | trim | nindent 6 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ $name }}}
      containers:
        - name: orrery
          {{- include "orrery.containerSettings" (merge (dict "isServer" $server) .) | trim | nindent 10 }}
          env:
            {{- with $podNamespace }}
            - {name: ORRERY_KUBERNETES_NAMESPACE, value: {{ quote . }}}
            {{- end }}
          {{- if $remote }}
            - {name: ORRERY_CONNECT, value: {{ quote .remote.connect }}}
            - {name: ORRERY_CONNECT_TOKEN_FILE, value: /etc/orrery/connect-token}
            {{- if .remote.privateCA }}
            - {name: ORRERY_CONNECT_CA_FILE, value: /etc/orrery/ca.crt}
            {{- end }}
            - {name: ORRERY_STOP_TIMEOUT, value: {{ quote $stopTimeout }}}
          {{- if or .remote.proxy (get .remote "linkProxy") }}
          envFrom: [{secretRef: {name: {{ $release }}-proxy}}]
          {{- end }}
          livenessProbe:
            exec: {command: [orrery, health, --live, --patience, 1s]}
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            exec: {command: [orrery, health, --patience, 1s]}
            timeoutSeconds: 3
          {{- else }}
            {{- if $server }}
            - {name: ORRERY_SERVER, value: "true"}
            - {name: ORRERY_BOOTSTRAP_EXPECT, value: {{ quote .servers }}}
            {{- end }}
            - {name: ORRERY_RETRY_JOIN, value: {{ $release }}-members}
            - {name: ORRERY_RETRY_INTERVAL, value: {{ get $config "retry-interval" | default "5s" | quote }}}
            - {name: ORRERY_ENCRYPT_FILE, value: /etc/orrery/encrypt}
            - {name: ORRERY_API_TOKEN_FILE, value: /etc/orrery/api-token}
            - {name: ORRERY_DISABLE_SHELL, value: {{ hasKey $config "disable-shell" | ternary (get $config "disable-shell") true | toString | quote }}}
            - {name: ORRERY_HTTP_ADDR, value: ":8080"}
            - {name: ORRERY_HTTP_HOSTS, value: {{ join "," $hosts | quote }}}
            - {name: ORRERY_STOP_TIMEOUT, value: {{ quote $stopTimeout }}}
            - name: ORRERY_BIND_ADDR
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          ports:
            - {name: http, containerPort: 8080}
            - {name: gossip, containerPort: 8946}
            - {name: gossip-udp, containerPort: 8946, protocol: UDP}
            - {name: rpc, containerPort: 6868}
          {{- $scheme := empty (get $config "tls-http-cert-file") | ternary "" ", scheme: HTTPS" }}
          livenessProbe:
            httpGet: {path: /health/live, port: http{{ $scheme }}}
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: http{{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 3
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: secret, mountPath: /etc/orrery, readOnly: true}
            {{- range .extraVolumes }}
            - {{ pick . "name" "mountPath" "subPath" "readOnly" | toJson }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: secret
          {{- if $remote }}
          projected:
            sources:
              - secret:
                  name: {{ quote .secret }}
                  items: # only these, even if it also has encrypt
                    - {key: connect-token, path: connect-token}
                    {{- if .remote.privateCA }}
                    - {key: ca.crt, path: ca.crt}
                    {{- end }}
              {{- if $config }}
              - secret: {name: {{ $release }}-config}
              {{- end }}
            defaultMode: 0440
          {{- else if $config }}
          projected:
            sources: [{secret: {name: {{ quote .secret }}}}, {secret: {name: {{ $release }}-config}}]
            defaultMode: 0440
          {{- else }}
          secret: {secretName: {{ quote .secret }}, defaultMode: 0440}
          {{- end }}
        {{- range .extraVolumes }}
        - {{ omit . "mountPath" "subPath" "readOnly" | toJson }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: {app.kubernetes.io/name: {{ $name }}}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .persistence.size }}}
{{- end }}
{{- end }}
{{- end }}
