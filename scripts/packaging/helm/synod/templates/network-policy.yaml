{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- $namespace := list (dict "podSelector" dict) }}
{{- range $role, $ports := include "synod.ports" . | fromYaml }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "synod.name" $ }}-{{ $role }}
  labels: {{- include "synod.labels" (list $ $role) | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "synod.selector" (list $ $role) | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{ omit (include "synod.selector" (list $ $role) | fromYaml) "app.kubernetes.io/component" | toJson }}
    {{- /* A rule with an empty `from` would admit everyone, so an empty list gets no rule. */}}
    {{- with dig (print $role "Clients") $namespace $policy }}
    - from: {{ toJson . }}
      ports:
        {{- range omit $ports "peer" "admin" }}
        - port: {{ . }}
        {{- end }}
    {{- end }}
    {{- with $policy.monitoring }}
    - from: {{ toJson . }}
      ports: [{port: {{ $ports.admin }}}]
    {{- end }}
    {{- if eq $role "broker" }}
    {{- range include "synod.externalListeners" $ | fromYaml }}
    - ports: [{port: {{ int .port }}}]
      {{- with .allowFrom }}
      from: {{ toJson . }}
      {{- end }}
    {{- end }}
    {{- end }}
{{- end }}
{{- if and .Values.monitoring.serviceMonitor (not $policy.monitoring) }}
{{- fail "the NetworkPolicy would block the scrapes of monitoring.serviceMonitor; name Prometheus in networkPolicy.monitoring" }}
{{- end }}
{{- end }}
