  replicas: 2 # `doudou deploy` keeps another scale until this number changes
  selector: { matchLabels: { app: @name@ } }
  template:
    metadata: { labels: { app: @name@ } }
    spec:
      terminationGracePeriodSeconds: @termination@ # GDD_SHUTDOWN_DELAY + GDD_GRACE_TIMEOUT + 5 s
      automountServiceAccountToken: false
      enableServiceLinks: false # otherwise a Service named `db` sets DB_PORT to a URL
      topologySpreadConstraints: # prefers different nodes
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: @name@ } }
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: @name@
          image: @image@
          ports:@ports@
          # A later source wins. `doudou deploy` creates the secrets, the last from .env.prod.local.
          envFrom:@sources@
          # The ports and the probes depend on these values, so they win over all sources.
          env:@environment@
          startupProbe: # allows five minutes, for changes of tables
            httpGet: { path: "@root@/go-doudou/health/live", port: @probe_port@ }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: "@root@/go-doudou/health/live", port: @probe_port@ }
          readinessProbe:
            httpGet: { path: "@root@/go-doudou/health/ready", port: @probe_port@ }
            periodSeconds: 5
          terminationMessagePolicy: FallbackToLogsOnError # `doudou deploy` shows the message
          resources: { requests: { cpu: 100m, memory: 64Mi }, limits: { memory: 256Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: [{ name: tmp, mountPath: /tmp }] # for large uploads
      volumes: [{ name: tmp, emptyDir: {} }]
---
apiVersion: v1
kind: Service
metadata: { name: @name@ } # for callers inside the Kubernetes cluster: lists ready pods
spec:
  selector: { app: @name@ }
  ports: [{ name: http, port: @port@, targetPort: http }@grpc@]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: @name@ }
spec:
  maxUnavailable: 1 # when nodes are drained
  unhealthyPodEvictionPolicy: AlwaysAllow # a crashing pod doesn't block a drain
  selector: { matchLabels: { app: @name@ } }
