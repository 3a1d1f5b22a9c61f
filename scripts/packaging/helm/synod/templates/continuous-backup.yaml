{{- $backup := .Values.continuousBackup | default dict }}
{{- if $backup.store }}
{{- $secret := required "set continuousBackup.existingSecret to the Secret that holds store.properties" $backup.existingSecret }}
{{- $values := merge (dict "secrets" (list $secret)) .Values.jobs }}
{{- $common := list $backup.store "--follow" "--store-config" (printf "/run/synod-secrets/%s/store.properties" $secret) "--keep" ($backup.keep | default "14d") }}
{{- if $backup.encrypted }}
{{- $common = concat $common (list "--key-file" (printf "/run/synod-secrets/%s/backup.key" $secret)) }}
{{- end }}
{{- $commands := dict "topics" (concat (list "synod" "topic" "backup") $common ($backup.topicOptions | default list)) "ensemble" (concat (list "synod" "backup") $common) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "synod.name" . }}-continuous-backup
  labels: {{- include "synod.labels" (list . "continuous-backup") | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "synod.selector" (list . "continuous-backup") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "synod.selector" (list . "continuous-backup") | nindent 8 }}
    spec:
      {{- include "synod.pod" (list . $values) | nindent 6 }}
      {{- with $backup.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      containers:
        {{- range $name, $command := $commands }}
        {{- if or (eq $name "ensemble") (gt (int $.Values.broker.replicas) 0) }}
        - name: {{ $name }}
          command: {{ toJson $command }}
          {{- include "synod.container" (list $ $values) | nindent 10 }}
          resources: {{- toYaml $values.resources | nindent 12 }}
        {{- end }}
        {{- end }}
      volumes:
        {{- include "synod.volumes" (list . $values false) | nindent 8 }}
        - name: data
          emptyDir: {}
{{- end }}
