# Runs examples/service on Kubernetes: three voters with volumes, and any number of workers without.
# No cluster has run this manifest. docs/guides/rust/service.md has the steps.

# The seed. Its name resolves to all pods, also to those that are not ready, as a pod needs its peers to become ready.
apiVersion: v1
kind: Service
metadata:
  name: gossip
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: service }
  ports: [{ name: gossip, port: 7946 }]
---
apiVersion: v1
kind: Service
metadata:
  name: service
spec:
  selector: { app: service }
  ports: [{ name: http, port: 80, targetPort: 8080 }]
---
# The links have no TLS, so only the pods themselves may reach that port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: gossip
spec:
  podSelector: { matchLabels: { app: service } }
  ingress:
    - ports: [{ port: 8080 }]
    - ports: [{ port: 7946 }]
      from: [{ podSelector: { matchLabels: { app: service } } }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: voter
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: service, role: voter } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: voter
spec:
  serviceName: gossip
  replicas: 3
  # One voter alone is never ready, so they have to start together.
  podManagementPolicy: Parallel
  # Time for a restarted voter to get its vote back.
  minReadySeconds: 10
  selector: { matchLabels: { app: service, role: voter } }
  template:
    metadata:
      labels: { app: service, role: voter }
    spec:
      securityContext: { fsGroup: 1000 }
      terminationGracePeriodSeconds: 45
      initContainers:
        - name: id
          image: crdt-service:latest
          imagePullPolicy: IfNotPresent
          command: [sh, -ec, '[ -s /data/id ] || /usr/local/bin/service id > /data/id; cat /data/id']
          env: [{ name: STORE, value: /data/store.redb }]
          volumeMounts: [{ name: data, mountPath: /data }]
      containers:
        - name: service
          image: crdt-service:latest
          imagePullPolicy: IfNotPresent
          env:
            - { name: STORE, value: /data/store.redb }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            # The service takes the port from behind the last colon, so an IPv6 address needs no brackets.
            - { name: GOSSIP, value: "$(POD_IP):7946" }
            # Where pods have only IPv6 addresses, write "[::]:8080", here and below.
            - { name: HTTP, value: "0.0.0.0:8080" }
            - { name: SEEDS, value: "gossip:7946" }
            # The container does not start until this exists.
            - { name: VOTERS, valueFrom: { configMapKeyRef: { name: voters, key: ids } } }
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, periodSeconds: 2 }
          # Time for the load balancer to stop sending requests.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
spec:
  replicas: 2
  selector: { matchLabels: { app: service, role: worker } }
  template:
    metadata:
      labels: { app: service, role: worker }
    spec:
      terminationGracePeriodSeconds: 45
      containers:
        - name: service
          image: crdt-service:latest
          imagePullPolicy: IfNotPresent
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: GOSSIP, value: "$(POD_IP):7946" }
            - { name: HTTP, value: "0.0.0.0:8080" }
            - { name: SEEDS, value: "gossip:7946" }
            - { name: VOTERS, valueFrom: { configMapKeyRef: { name: voters, key: ids } } }
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, periodSeconds: 2 }
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
