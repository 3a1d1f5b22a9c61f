{{- /* For each external listener: a Service to bootstrap from (id 0), and one for each broker. */}}
{{- $name := printf "%s-broker" (include "synod.name" .) }}
{{- range $listenerName, $listener := include "synod.externalListeners" . | fromYaml }}
{{- range $id := until (int (add1 $.Values.broker.replicas)) }}
{{- $pod := printf "%s-%d" $name (sub $id 1) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ eq $id 0 | ternary $name $pod }}-{{ $listenerName }}
  labels: {{- include "synod.labels" (list $ "broker") | nindent 4 }}
  {{- if eq $id 0 }}
  annotations: {{ toJson $listener.bootstrapAnnotations }}
  {{- else }}
  {{- $host := $listener.host }}
  {{- with $listener.hosts }}{{ $host = index . (sub $id 1) }}{{ end }}
  annotations: {{ toJson $listener.annotations | replace "{host}" $host | replace "{id}" (toString $id) }}
  {{- end }}
spec:
  type: {{ $listener.type }}
  externalTrafficPolicy: {{ $listener.externalTrafficPolicy }}
  {{- with $listener.loadBalancerClass }}
  loadBalancerClass: {{ quote . }}
  {{- end }}
  {{- with $listener.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  # A broker that is catching up is not ready, but it may lead other partitions.
  publishNotReadyAddresses: true
  selector:
    {{- include "synod.selector" (list $ "broker") | nindent 4 }}
    {{- if ne $id 0 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
    {{- end }}
  ports:
    - name: ext-{{ $listenerName }}
      port: {{ int $listener.port }}
      targetPort: ext-{{ $listenerName }}
      {{- with $listener.nodePort }}
      nodePort: {{ add . $id }}
      {{- end }}
{{- end }}
{{- end }}
