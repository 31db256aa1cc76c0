# Standalone pods (GDD_MODE=mono). `doudou push` changes the image and nothing else.
apiVersion: apps/v1
kind: Deployment
metadata: { name: stock }
spec:
  replicas: 2
  selector: { matchLabels: { app: stock } }
  template:
    metadata: { labels: { app: stock } }
    spec:
      terminationGracePeriodSeconds: 25 # GDD_SHUTDOWN_DELAY + GDD_GRACE_TIMEOUT + 5 s
      automountServiceAccountToken: false
      enableServiceLinks: false # otherwise a Service named `db` sets DB_PORT to a URL
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: stock
          image: IMAGE
          ports:
            - { name: http, containerPort: 6060 }
          # DATABASE_URL, GDD_MANAGE_PASS, GDD_MEM_SECRET_KEY and other secrets:
          #   kubectl create secret generic stock --from-env-file .env.prod.local
          envFrom: [{ secretRef: { name: stock } }]
          env:
            - { name: GDD_PORT, value: "6060" }
            - { name: GDD_LOG_FORMAT, value: "json" }
            - { name: GDD_SHUTDOWN_DELAY, value: "5s" }
            - { name: GDD_GRACE_TIMEOUT, value: "15s" }
            - { name: DB_SYNC, value: "apply" }
            - { name: DB_TIMEOUT_MS, value: "30000" }
            - { name: GDD_MANAGE_ENABLE, value: "on" } # serves the metrics
          startupProbe: # allows five minutes, for changes of tables
            httpGet: { path: "/go-doudou/health/live", port: http }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: "/go-doudou/health/live", port: http }
          readinessProbe:
            httpGet: { path: "/go-doudou/health/ready", port: http }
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
metadata: { name: stock } # for callers inside the Kubernetes cluster: lists ready pods
spec:
  selector: { app: stock }
  ports: [{ name: http, port: 6060, targetPort: http }]
