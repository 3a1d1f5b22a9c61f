{{- $name := include "synod.name" . }}
{{- $cluster := printf "%s/%s" .Release.Namespace .Release.Name }}
{{- $labels := mergeOverwrite (include "synod.labels" (list . "monitoring") | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: synod
      app.kubernetes.io/instance: {{ quote .Release.Name }}
  endpoints:
    # Only the headless Services have this port, and they also list the pods that are not ready.
    - port: admin
      interval: 15s
      {{- if eq (include "synod.tls.mode" .) "require" }}
      scheme: https
      tlsConfig:
        ca: {secret: {name: {{ quote .Values.tls.existingSecret }}, key: ca.crt}}
        # Prometheus connects to the pods' addresses. All pods have the same certificate.
        serverName: {{ $name }}-coordinator.{{ include "synod.domain" . }}
      {{- end }}
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], targetLabel: job, replacement: synod-$1}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {action: replace, targetLabel: synod_cluster, replacement: {{ quote $cluster }}}
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  {{- $rules := .Files.Get "files/alerts.yml" | replace "{job=" (printf "{synod_cluster=%q, job=" $cluster) }}
  {{- $rules | replace "file:///usr/share/doc/synod" (trimSuffix "/" .Values.monitoring.docsUrl) | nindent 2 }}
{{- end }}
