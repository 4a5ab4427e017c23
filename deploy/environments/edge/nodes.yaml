apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sandstore
spec:
  template:
    spec:
      # There is one box, and nobody has to label it.
      affinity: null
      containers:
        - name: sandstore
          # A box that restarts without its uplink still has the image, which is named by its digest.
          imagePullPolicy: IfNotPresent
