# Nodes of Campanile, each on a machine and a volume of its own: docs/operate/install-kubernetes.md.
# Kubernetes 1.27 or newer. The Helm chart beside it, node/deploy/helm, is the same with settings.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: campanile
  labels: { app.kubernetes.io/name: campanile }
spec:
  # Everybody may reach the port for clients. Only nodes reach each other's other ports.
  podSelector:
    matchLabels: { app.kubernetes.io/name: campanile }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7411 }]
    - ports: [{ port: 7412 }, { port: 7413 }]
      from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: campanile }
    # Operators: jobs such as the backup, and monitoring.
    - ports: [{ port: 7413 }]
      from:
        - podSelector:
            matchLabels: { app.kubernetes.io/part-of: campanile }
        - podSelector:
            matchLabels: { app.kubernetes.io/name: prometheus }
          namespaceSelector: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: campanile
  labels: { app.kubernetes.io/name: campanile }
spec:
  # Two of three have to live.
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: campanile }
---
apiVersion: v1
kind: Service
metadata:
  name: campanile
  labels: { app.kubernetes.io/name: campanile }
spec:
  # Clients: wss and the chat page. The nodes end TLS themselves.
  type: LoadBalancer
  # Nodes see whose address it is: rates and blocks go by that.
  externalTrafficPolicy: Local
  selector: { app.kubernetes.io/name: campanile }
  ports:
    - { name: clients, port: 443, targetPort: clients }
---
apiVersion: v1
kind: Service
metadata:
  name: campanile-nodes
  labels: { app.kubernetes.io/name: campanile }
spec:
  # A name for each node, campanile-1.campanile-nodes, that leads to wherever it runs now.
  clusterIP: None
  # They are ready only once they have found each other.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: campanile }
  ports:
    - { name: peers, port: 7412 }
    - { name: admin, port: 7413 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: campanile
  labels: { app.kubernetes.io/name: campanile }
spec:
  # Change it here, never by `kubectl scale`: the next upgrade would set it back, and end the nodes above it.
  replicas: 3
  # campanile-1 is node 1.
  ordinals: { start: 1 }
  serviceName: campanile-nodes
  # All begin together: one alone is never ready. Updates go one by one, and only while all others are there: Kubernetes 1.35 counts them,
  # and before that `preStop` does.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 1 }
  minReadySeconds: 10
  selector:
    matchLabels: { app.kubernetes.io/name: campanile }
  template:
    metadata:
      labels: { app.kubernetes.io/name: campanile }
    spec:
      # A node first waits for those that are missing (preStop), then hands over what it leads and sends its clients elsewhere.
      terminationGracePeriodSeconds: 600
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: campanile }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: campanile }
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # "Always" lets the group read every key at each start, and the node refuses them.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        # The image has no shell: the next container borrows this one's.
        - name: shell
          image: busybox:1.37-musl@sha256:5cec3fc171c87218698e85a52af7087de727372aae264a787b8112901a5b0092
          command: [sh, -c, cp /bin/busybox /tools && /tools/busybox --install -s /tools]
          resources: &little
            requests: { cpu: 10m, memory: 32Mi }
            limits: { memory: 256Mi }
          securityContext: &locked
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: tools, mountPath: /tools }
        # Fills a new volume, and makes a certificate for the address that the pod has now.
        - name: prepare
          image: &image registry.example.org/campanile:0.10.0
          command:
            - /tools/sh
            - -euc
            - |
              PATH=/tools:/usr/bin
              cd /var/lib/campanile
              if [ -e data/removed ]; then
                # The volume of a node that left the cluster, after a pod came back.
                if [ ! -e /join/token ]; then
                  echo "$POD_NAME has the volume of a removed node: docs/operate/install-kubernetes.md, 'Add nodes'"
                  exit 1
                fi
                find . -mindepth 1 -maxdepth 1 ! -name lost+found -exec rm -rf {} +
              fi
              if [ -e campanile.toml ]; then
                true
              elif [ -e "/first/$POD_NAME.tar" ]; then
                rm -rf .first node.pem node.key ca.pem keys data
                mkdir -m 700 .first
                tar -xf "/first/$POD_NAME.tar" -C .first
                sed -i -E 's/id = ([0-9]), peer = .* }/id = \1, peer = "campanile-\1.campanile-nodes:7412" }/' .first/campanile.toml
                (cd .first && mv node.pem node.key ca.pem keys data ..)
                sync
                # What says that all is there comes last.
                mv .first/campanile.toml .
                rm -r .first
              elif [ -e /join/token ]; then
                campanile node join --dir "$PWD" --host "$POD_IP" --name "$POD_NAME.campanile-nodes" --token-file /join/token
                # Clients are told CAMPANILE_CLIENT__URL, and no addresses of pods.
                sed -i -E 's/, client = "[^"]*"//' campanile.toml
              else
                echo "$POD_NAME has an empty volume: docs/operate/install-kubernetes.md, 'Replace a lost volume'"
                exit 1
              fi
              campanile node renew || echo "it goes on with the certificate that it has"
          env: &env
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            # In brackets where pods have IPv6 addresses: "[$(POD_IP)]:7411".
            - { name: CAMPANILE_CLIENT__LISTEN, value: "$(POD_IP):7411" }
            - { name: CAMPANILE_PEER__LISTEN, value: "$(POD_IP):7412" }
            - { name: CAMPANILE_ADMIN__LISTEN, value: "$(POD_IP):7413" }
            # Where clients reach all nodes, with a certificate that they trust.
            - { name: CAMPANILE_CLIENT__URL, value: "wss://chat.example.org" }
            - { name: CAMPANILE_CLIENT__CERTIFICATE, value: /etc/campanile/tls/tls.crt }
            - { name: CAMPANILE_CLIENT__PRIVATE_KEY, value: /etc/campanile/tls/tls.key }
            # People's keys do not open without it: a stolen volume does not have it.
            - { name: CAMPANILE_KEYS__UNLOCK, value: /etc/campanile/unlock/unlock }
            # For a service on the Internet, per second. Raise the first if many of your users share one address.
            - { name: CAMPANILE_RATES__LOGINS_PER_IP, value: "20" }
            - { name: CAMPANILE_RATES__REQUESTS_PER_USER, value: "50" }
          resources: *little
          securityContext: *locked
          volumeMounts:
            - { name: data, mountPath: /var/lib/campanile }
            - { name: tools, mountPath: /tools, readOnly: true }
            - { name: first, mountPath: /first, readOnly: true }
            - { name: join, mountPath: /join, readOnly: true }
      containers:
        - name: campanile
          image: *image
          env: *env
          ports:
            - { name: clients, containerPort: 7411 }
            - { name: peers, containerPort: 7412 }
            - { name: admin, containerPort: 7413 }
          # Opening a large database takes minutes.
          startupProbe:
            httpGet: { path: /healthz, port: admin, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 1800
          # A node that compacts its database is silent for 10 seconds a GiB.
          livenessProbe:
            httpGet: { path: /healthz, port: admin, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 60
          # Whether clients should come here. The admin port's /readyz is stricter: it says what is wrong with the whole cluster, too, and
          # the service would lose all of its nodes at once.
          readinessProbe:
            httpGet: { path: /readyz, port: clients, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 5
          lifecycle:
            # No node stops while another one is missing or copies its data. After five minutes without progress, it does.
            preStop:
              exec: { command: [/usr/bin/campanile, cluster, status, --wait] }
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 2Gi }
          securityContext: *locked
          volumeMounts:
            - { name: data, mountPath: /var/lib/campanile }
            - { name: tls, mountPath: /etc/campanile/tls, readOnly: true }
            - { name: unlock, mountPath: /etc/campanile/unlock, readOnly: true }
      volumes:
        - name: tools
          emptyDir: { sizeLimit: 16Mi }
        # Root owns the files and the group reads them. A node refuses what others can read.
        - name: first
          secret: { secretName: campanile-first-files, optional: true, defaultMode: 0440 }
        - name: join
          secret: { secretName: campanile-join, optional: true, defaultMode: 0440 }
        - name: tls
          secret: { secretName: campanile-tls, defaultMode: 0440 }
        - name: unlock
          secret: { secretName: campanile-unlock, defaultMode: 0440 }
  # The volumes stay when the StatefulSet goes.
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 20Gi } }
