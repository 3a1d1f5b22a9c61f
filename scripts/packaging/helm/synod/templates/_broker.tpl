{{/* broker.externalListeners, checked and with their defaults. */}}
{{- define "synod.externalListeners" -}}
{{- $brokers := int .Values.broker.replicas -}}
{{- $mode := include "synod.tls.mode" . -}}
{{- $taken := dict -}}
{{- range list 8090 9092 9093 9094 }}{{ $_ := set $taken (printf "port %d" .) "the chart" }}{{ end -}}
{{- range $name, $given := .Values.broker.externalListeners }}
{{- if and $given (gt $brokers 0) }}
{{- $key := print "broker.externalListeners." $name }}
{{- $defaults := dict "port" 9095 "protocol" "SSL" "host" "" "externalTrafficPolicy" "Cluster" "annotations" dict "bootstrapAnnotations" dict }}
{{- with mergeOverwrite $defaults $given }}
  {{- if and (hasSuffix "SSL" .protocol) (eq $mode "off") }}
    {{- fail (printf "%s.protocol is %s; set tls.existingSecret, or choose another protocol" $key .protocol) }}
  {{- else if and (hasSuffix "PLAINTEXT" .protocol) (eq $mode "require") }}
    {{- fail (printf "%s.protocol is %s, but tls.mode is require; choose SSL or SASL_SSL" $key .protocol) }}
  {{- else if and .host .hosts }}
    {{- fail (printf "%s has both host and hosts; remove one" $key) }}
  {{- else if and .hosts (lt (len .hosts) $brokers) }}
    {{- fail (printf "%s.hosts has %d entries, but broker.replicas is %d; list one for each broker" $key (len .hosts) $brokers) }}
  {{- else if and .allowFrom (not ($.Values.networkPolicy | default dict).enabled) }}
    {{- fail (printf "%s.allowFrom has no effect without a NetworkPolicy; set networkPolicy.enabled" $key) }}
  {{- end }}
  {{- $needed := list (printf "port %d" (int .port)) }}
  {{- if eq .type "NodePort" }}
    {{- $first := required (printf "%s is a NodePort; set its nodePort to the first of %d free ports" $key (add1 $brokers)) .nodePort }}
    {{- range until (int (add1 $brokers)) }}{{ $needed = append $needed (printf "node port %d" (add $first .)) }}{{ end }}
    {{- if or .loadBalancerClass .loadBalancerSourceRanges }}
      {{- fail (printf "%s is a NodePort; remove its loadBalancerClass and loadBalancerSourceRanges" $key) }}
    {{- end }}
  {{- else if .nodePort }}
    {{- fail (printf "%s is a LoadBalancer; remove its nodePort" $key) }}
  {{- else if not (or .hosts (contains "{id}" .host)) }}
    {{- fail (printf "%s needs an address for each broker; set its host to a name with {id}, or list its hosts" $key) }}
  {{- end }}
  {{- range $needed }}
    {{- if hasKey $taken . }}{{ fail (printf "%s needs %s, which %s uses; choose another" $key . (get $taken .)) }}{{ end }}
    {{- $_ := set $taken . $key }}
  {{- end }}
{{ quote $name }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* For broker.sh. They are not in the ConfigMap, because a container that restarts during an upgrade has the volumes and ports of its pod. */}}
{{- define "synod.broker.env" -}}
{{- $volumes := list }}
{{- range .Values.broker.extraVolumes }}{{ $volumes = append $volumes .name }}{{ end }}
{{- if ne (len $volumes) (len (uniq $volumes)) }}
{{- fail (printf "broker.extraVolumes has the names %s; give each volume its own" (join ", " $volumes)) }}
{{- end }}
{{- with $volumes }}
- {name: EXTRA_VOLUMES, value: {{ join " " . | quote }}}
{{- end }}
{{- with include "synod.externalListeners" . | fromYaml }}
- {name: NODE_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
- name: EXTERNAL_LISTENERS
  value: |
    {{- range $name, $_ := . }}
    {{ $name }} {{ .protocol }} {{ int .port }} {{ int .nodePort }} {{ join " " .hosts | default .host | default "$(NODE_IP)" }}
    {{- end }}
{{- end }}
{{- end }}
