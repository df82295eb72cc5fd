apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: orrery
spec:
  serviceName: orrery-members
  replicas: 3
  podManagementPolicy: Parallel # no pod is ready until there is a quorum
  template:
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false          # the agent would read ORRERY_PORT=tcp://… as configuration
      shareProcessNamespace: true        # reaps processes that jobs leave behind
      terminationGracePeriodSeconds: 120 # longer than ORRERY_STOP_TIMEOUT
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: orrery}
      containers:
        - name: orrery
          image: orrery
          imagePullPolicy: IfNotPresent # Always would ignore an image that was loaded onto the node
          env:
            - {name: ORRERY_SERVER, value: "true"}
            - {name: ORRERY_BOOTSTRAP_EXPECT, value: "3"}
            - {name: ORRERY_RETRY_JOIN, value: orrery-members}
            - {name: ORRERY_RETRY_INTERVAL, value: 5s}
            - {name: ORRERY_ENCRYPT_FILE, value: /etc/orrery/encrypt}
            - {name: ORRERY_API_TOKEN_FILE, value: /etc/orrery/api-token}
            - {name: ORRERY_DISABLE_SHELL, value: "true"} # a shell job could read the cluster's secret
            - {name: ORRERY_HTTP_ADDR, value: ":8080"}
            - {name: ORRERY_HTTP_HOSTS, value: "orrery,*.svc.cluster.local"}
            - {name: ORRERY_STOP_TIMEOUT, value: 110s} # lets jobs finish, since they die with the container
            - name: ORRERY_BIND_ADDR
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          ports:
            - {name: http, containerPort: 8080}
            - {name: gossip, containerPort: 8946}
            - {name: gossip-udp, containerPort: 8946, protocol: UDP}
            - {name: rpc, containerPort: 6868}
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests: {cpu: 250m, memory: 1Gi} # enough for a full history; add what your jobs need
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: secret, mountPath: /etc/orrery, readOnly: true}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: secret
          secret: {secretName: orrery, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 5Gi}
