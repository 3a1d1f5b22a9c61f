{{- $name := include "synod.name" . }}
{{- $factor := get .Values.broker.config "default.replication.factor" | default 1 | int }}
{{- $brokers := int .Values.broker.replicas }}
{{- if and (gt $brokers 0) (gt $factor $brokers) }}
{{- fail (printf "broker.replicas is %d, but default.replication.factor in broker.config is %d; lower it too" $brokers $factor) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" (list . "config") | nindent 4 }}
data:
  coordinator-replicas: {{ int .Values.coordinator.replicas | quote }}
  broker-replicas: {{ quote $brokers }}
  zoo.cfg: | {{- include "synod.coordinator.config" . | nindent 4 }}
  server.properties: | {{- include "synod.broker.config" . | nindent 4 }}
  tls-mode: {{ include "synod.tls.mode" . | quote }}
  kafka-client.properties: |
    security.protocol=SSL
    {{- /* From the registrations, `synod` would choose an external SSL listener before the inter-broker one. */}}
    {{- if include "synod.externalListeners" . }}
    bootstrap.servers={{ $name }}-broker.{{ include "synod.domain" . }}:9093
    {{- end }}
    ssl.ca.location=/run/synod-tls/ca.crt
    ssl.certificate.location=/run/synod-tls/tls.crt
    ssl.key.location=/run/synod-tls/tls.key
  {{- (.Files.Glob "files/{backup,broker,common,coordinator,shrink}.sh").AsConfig | nindent 2 }}
{{- if not .Values.admin.existingSecret }}
{{- $secret := printf "%s-admin" $name }}
{{- $new := printf "synod-admin:%s" (randAlphaNum 32) | b64enc }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels: {{- include "synod.labels" (list . "config") | nindent 4 }}
data:
  token: {{ lookup "v1" "Secret" .Release.Namespace $secret | dig "data" "token" $new | quote }}
{{- end }}
