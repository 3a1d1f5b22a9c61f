{{- $before := dict "name" "shrink" "events" "pre-upgrade,pre-rollback" "script" "before-upgrade.sh" }}
{{- $after := dict "name" "retire" "events" "post-upgrade,post-rollback" "script" "after-upgrade.sh" }}
{{- range $job := list $before $after }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "synod.name" $ }}-{{ $job.name }}
  labels: {{- include "synod.labels" (list $ $job.name) | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $job.events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "synod.selector" (list $ $job.name) | nindent 8 }}
    spec:
      {{- include "synod.pod" (list $ $.Values.jobs) | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: {{ $job.name }}
          command:
            - bash
            - -c
            - {{ $.Files.Get (print "files/" $job.script) | toJson }}
            - {{ $job.script }}
            - "{{ int $.Values.coordinator.replicas }}"
            - "{{ int $.Values.broker.replicas }}"
          {{- include "synod.container" (list $ $.Values.jobs) | nindent 10 }}
          resources: {{- toYaml $.Values.jobs.resources | nindent 12 }}
      volumes:
        {{- include "synod.volumes" (list $ $.Values.jobs true) | nindent 8 }}
        - name: data
          emptyDir: {}
{{- end }}
{{- if .Values.backup.enabled }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "synod.name" . }}-backup
  labels: {{- include "synod.labels" (list . "backup") | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels: {{- include "synod.selector" (list . "backup") | nindent 12 }}
        spec:
          {{- include "synod.pod" (list . .Values.jobs) | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              command: [bash, /run/synod-chart/backup.sh, "{{ int .Values.backup.keep }}"]
              {{- include "synod.container" (list . .Values.jobs) | nindent 14 }}
              resources: {{- toYaml .Values.jobs.resources | nindent 16 }}
          volumes:
            {{- include "synod.volumes" (list . .Values.jobs false) | nindent 12 }}
            - name: data
              persistentVolumeClaim:
                claimName: {{ required "set backup.existingClaim to the claim that receives the backups" .Values.backup.existingClaim | quote }}
{{- end }}
