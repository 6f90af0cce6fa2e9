# Hourly backups on Kubernetes. The jobs need three secrets: backup-login has a profile and the files that it names,
# backup-keys has the AWS_ variables for create, and prune-keys has those for prune.
# If a run takes longer than activeDeadlineSeconds, the next one continues it.
apiVersion: batch/v1
kind: CronJob
metadata: {name: quorate-backup}
spec:
  schedule: "0 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 21600
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
          volumes: [{name: login, secret: {secretName: backup-login}}]
          containers:
            - name: create
              image: registry.example.com/quorate:v1.2.3
              command: [quorate, backup, create, "s3://safe/prod", --profile, /login/profile.yaml]
              envFrom: [{secretRef: {name: backup-keys}}]
              volumeMounts: [{name: login, mountPath: /login}]
              securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: quorate-prune}
spec:
  schedule: "45 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 21600
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: prune
              image: registry.example.com/quorate:v1.2.3
              command: [quorate, backup, prune, "s3://safe/prod", --keep, 30d]
              envFrom: [{secretRef: {name: prune-keys}}]
              securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
