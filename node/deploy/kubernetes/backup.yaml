# A backup every night and a test of the newest one every week: docs/operate/backup.md, "On Kubernetes". First make the key:
#
#   campanile backup key new backup.key
#   kubectl create secret generic campanile-backup-key --from-file=backup.key
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: campanile-backups
  labels: { app.kubernetes.io/name: campanile-backup, app.kubernetes.io/part-of: campanile }
  # Helm would otherwise delete the backups with the release, or when `backup.enabled` is turned off.
  annotations: { helm.sh/resource-policy: keep }
spec:
  # Choose a storage class that does not lose its volumes together with those of the nodes.
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 50Gi } }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: campanile-backup
  labels: { app.kubernetes.io/name: campanile-backup, app.kubernetes.io/part-of: campanile }
spec:
  schedule: "0 2 * * *"
  # Only one at a time.
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      # A node that is being updated answers a little later.
      backoffLimit: 4
      template:
        metadata:
          # The network policy lets pods with `part-of` ask the nodes.
          labels: { app.kubernetes.io/name: campanile-backup, app.kubernetes.io/part-of: campanile }
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          # A node gives its data to a holder of the cluster's keys. They are on the volume of campanile-1, and only its machine has that.
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: { statefulset.kubernetes.io/pod-name: campanile-1 }
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: backup
              image: registry.example.org/campanile:0.10.0
              args:
                - backup
                - run
                - --admin=https://campanile-1.campanile-nodes:7413
                - --key=/etc/campanile/backup/backup.key
                - --to=/backups
                - --keep=7
              env:
                - { name: CAMPANILE_KEYS__UNLOCK, value: /etc/campanile/unlock/unlock }
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 1Gi }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: node, mountPath: /var/lib/campanile, readOnly: true }
                - { name: backups, mountPath: /backups }
                - { name: key, mountPath: /etc/campanile/backup, readOnly: true }
                - { name: unlock, mountPath: /etc/campanile/unlock, readOnly: true }
          volumes:
            - name: node
              persistentVolumeClaim: { claimName: data-campanile-1 }
            - name: backups
              persistentVolumeClaim: { claimName: campanile-backups }
            - name: key
              secret: { secretName: campanile-backup-key, defaultMode: 0440 }
            - name: unlock
              secret: { secretName: campanile-unlock, defaultMode: 0440 }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: campanile-backup-drill
  labels: { app.kubernetes.io/name: campanile-backup, app.kubernetes.io/part-of: campanile }
spec:
  schedule: "0 5 * * 0"
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      backoffLimit: 1
      template:
        metadata:
          labels: { app.kubernetes.io/name: campanile-backup-drill }
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: drill
              image: registry.example.org/campanile:0.10.0
              args: [backup, drill, /backups, --key=/etc/campanile/backup/backup.key, --scratch=/scratch]
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 1Gi }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: backups, mountPath: /backups, readOnly: true }
                - { name: scratch, mountPath: /scratch }
                - { name: key, mountPath: /etc/campanile/backup, readOnly: true }
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: campanile-backups }
            # The restored node needs as much room as the data of one node.
            - name: scratch
              emptyDir: {}
            - name: key
              secret: { secretName: campanile-backup-key, defaultMode: 0440 }
