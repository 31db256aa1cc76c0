# Standalone pods (GDD_MODE=mono). `doudou push` changes the image and the generated
# settings. Edit the rest as you like.
@settings@---
apiVersion: apps/v1
kind: Deployment
metadata: { name: @name@ }
spec:
