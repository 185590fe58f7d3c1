# A three-member cluster with TLS. See docs/containers.md to create its Secret and start it.
# Clients connect to https://kvorum:2379, or to https://kvorum.default.svc:2379 from other
# namespaces.
apiVersion: v1
kind: Service
metadata:
  name: kvorum
  labels: {app.kubernetes.io/name: kvorum}
spec:
  # A headless Service, because members must resolve each other in DNS before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: kvorum}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
    - {name: metrics, port: 2381}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kvorum
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: kvorum}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvorum
  labels: {app.kubernetes.io/name: kvorum}
spec:
  serviceName: kvorum
  # Changing this number does not add or remove a member. For a cluster that scales, see docs/helm.md.
  replicas: 3
  # A new cluster needs a quorum before its first member is ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: kvorum}
  template:
    metadata:
      labels: {app.kubernetes.io/name: kvorum}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 90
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
            matchLabels: {app.kubernetes.io/name: kvorum}
      containers:
        - name: kvorum
          image: kvorum
          imagePullPolicy: IfNotPresent
          command:
            - etcd
            - --name=$(POD)
            - --data-dir=/var/lib/etcd/data
            - --listen-client-urls=https://0.0.0.0:2379
            - --advertise-client-urls=https://$(POD).kvorum.$(NAMESPACE).svc:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            # The --initial-* flags are used only at bootstrap.
            - --initial-advertise-peer-urls=https://$(POD).kvorum.$(NAMESPACE).svc:2380
            - --initial-cluster=kvorum-0=https://kvorum-0.kvorum.$(NAMESPACE).svc:2380,kvorum-1=https://kvorum-1.kvorum.$(NAMESPACE).svc:2380,kvorum-2=https://kvorum-2.kvorum.$(NAMESPACE).svc:2380
            - --initial-cluster-token=kvorum.$(NAMESPACE)
            - --cert-file=/certs/server.pem
            - --key-file=/certs/server-key.pem
            - --trusted-ca-file=/certs/ca.pem
            - --peer-cert-file=/certs/peer.pem
            - --peer-key-file=/certs/peer-key.pem
            - --peer-trusted-ca-file=/certs/peer-ca.pem
            - --auto-compaction-retention=8h
          # Changes to this ConfigMap apply when a pod next starts. Unlike changes to this
          # manifest, they do not trigger a rolling restart.
          envFrom:
            - configMapRef: {name: kvorum, optional: true}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # These variables configure etcdctl inside the pod.
            - {name: ETCDCTL_ENDPOINTS, value: "https://localhost:2379"}
            - {name: ETCDCTL_CACERT, value: /certs/ca.pem}
            - {name: ETCDCTL_CERT, value: /certs/server.pem}
            - {name: ETCDCTL_KEY, value: /certs/server-key.pem}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            # One hour, because the first start after a restore converts the whole database.
            failureThreshold: 360
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            failureThreshold: 8
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
          resources:
            requests: {cpu: 200m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
            - {name: certs, mountPath: /certs, readOnly: true}
      volumes:
        - name: certs
          projected:
            defaultMode: 0440
            # A Secret from kvorum 0.5.0 or earlier has one CA for both ports. If the Secret has
            # peer-ca.pem, the second source overrides the first.
            sources:
              - secret: {name: kvorum-certs, items: [{key: ca.pem, path: peer-ca.pem}]}
              - secret: {name: kvorum-certs}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
