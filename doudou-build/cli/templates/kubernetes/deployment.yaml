# Standalone pods (GDD_MODE=mono). `doudou push` changes the image and nothing else.
apiVersion: apps/v1
kind: Deployment
metadata: { name: @name@ }
spec:
