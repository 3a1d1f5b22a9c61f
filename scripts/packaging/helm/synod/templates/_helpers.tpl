{{/* Short enough for the suffixes of Services, and for the hashes that Kubernetes appends to StatefulSets and CronJobs. */}}
{{- define "synod.name" -}}
{{- $name := ternary .Release.Name (printf "%s-synod" .Release.Name) (contains "synod" .Release.Name) -}}
{{- if gt (len $name) 40 }}{{ fail (printf "the name %s is longer than 40 characters; choose a shorter release name" $name) }}{{ end -}}
{{- $name -}}
{{- end }}

{{- define "synod.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* off, accept, prefer or require. `helm upgrade --reuse-values` of an older release has none of the defaults under `tls`. */}}
{{- define "synod.tls.mode" -}}
{{- $tls := .Values.tls | default dict -}}
{{- if $tls.existingSecret -}}
{{ $tls.mode | default "require" }}
{{- else if and $tls.mode (ne $tls.mode "off") -}}
{{ fail (printf "tls.mode is %s; set tls.existingSecret to the Secret with the certificate" $tls.mode) }}
{{- else -}}
off
{{- end -}}
{{- end }}

{{/* The ports of each role, by name. */}}
{{- define "synod.ports" -}}
{{- $mode := include "synod.tls.mode" . -}}
coordinator: {client: 2181, grpc: 2281, peer: 2888, admin: 8080}
broker:
  admin: 8090
  {{- if ne $mode "require" }}
  client: 9092
  {{- end }}
  {{- if ne $mode "off" }}
  tls: 9093
  {{- end }}
  {{- if .Values.broker.saslListener }}
  {{- if eq $mode "off" }}{{ fail "broker.saslListener needs TLS; set tls.existingSecret" }}{{ end }}
  sasl: 9094
  {{- end }}
{{- end }}

{{/* Takes (list $ COMPONENT). Pods carry only these labels, so a new chart version alone restarts nothing. */}}
{{- define "synod.selector" -}}
app.kubernetes.io/name: synod
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "synod.labels" -}}
{{- $root := first . -}}
{{ include "synod.selector" . }}
app.kubernetes.io/managed-by: {{ $root.Release.Service }}
helm.sh/chart: {{ $root.Chart.Name }}-{{ $root.Chart.Version }}
{{- end }}

{{/* A map as a properties file. Helm reads numbers as floats, which would print as 1e+06. */}}
{{- define "synod.properties" -}}
{{- range $key, $value := . }}
{{- if not (kindIs "invalid" $value) }}
{{ $key }}={{ kindIs "string" $value | ternary $value (toJson $value) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "synod.coordinator.config" -}}
reconfigEnabled=true
standaloneEnabled=false
admin.serverPort=8080
{{- include "synod.properties" .Values.coordinator.config }}
{{- end }}

{{- define "synod.broker.config" -}}
synod.admin.port=8090
{{- include "synod.properties" (mergeOverwrite (dict "zookeeper.connection.timeout.ms" 600000) .Values.broker.config) }}
{{- end }}

{{/* The fields that all pods share. Takes (list $ VALUES), where VALUES has nodeSelector and tolerations. */}}
{{- define "synod.pod" -}}
{{- $root := first . -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml $root.Values.podSecurityContext | nindent 2 }}
imagePullSecrets: {{ toJson $root.Values.image.pullSecrets }}
nodeSelector: {{ toJson (last .).nodeSelector }}
tolerations: {{ toJson (last .).tolerations }}
{{- end }}

{{/* The fields that all containers share; `env` is last, so that a caller can add to it. Takes (list $ VALUES). */}}
{{- define "synod.container" -}}
{{- $secrets := (last .).secrets -}}
{{- $volumes := (last .).extraVolumes -}}
{{- with first . -}}
{{- $mode := include "synod.tls.mode" . -}}
{{- $repository := required "set image.repository to an image built from scripts/packaging/Containerfile" .Values.image.repository -}}
image: {{ printf "%s:%s" $repository (default .Chart.AppVersion .Values.image.tag) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: data, mountPath: /var/lib/synod}
  {{- range $volumes }}
  - {name: data-{{ .name }}, mountPath: /var/lib/synod-{{ .name }}}
  {{- end }}
  - {name: scratch, mountPath: /run/synod}
  - {name: chart, mountPath: /run/synod-chart, readOnly: true}
  - {name: admin, mountPath: /run/synod-admin, readOnly: true}
  {{- if ne $mode "off" }}
  - {name: tls, mountPath: /run/synod-tls, readOnly: true}
  {{- end }}
  {{- range $index, $secret := $secrets }}
  - {name: secret-{{ $index }}, mountPath: /run/synod-secrets/{{ $secret }}, readOnly: true}
  {{- end }}
env:
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
  - {name: LISTEN_ADDRESS, value: {{ quote .Values.listenAddress }}}
  - {name: CLUSTER_NAME, value: {{ include "synod.name" . | quote }}}
  - {name: SERVICE_DOMAIN, value: {{ include "synod.domain" . | quote }}}
  - {name: SYNOD_SERVERS, value: "{{ include "synod.name" . }}-coordinator.{{ include "synod.domain" . }}:2181"}
  - {name: SYNOD_AUTH_FILE, value: /run/synod-admin/token}
  - {name: TMPDIR, value: /run/synod}
  {{- if ne $mode "off" }}
  - {name: TLS_MODE, value: {{ $mode }}}
  {{- end }}
  {{- if has $mode (list "prefer" "require") }}
  - {name: SYNOD_CACERT, value: /run/synod-tls/ca.crt}
  - {name: SYNOD_CERT, value: /run/synod-tls/tls.crt}
  - {name: SYNOD_KEY, value: /run/synod-tls/tls.key}
  - {name: SYNOD_COMMAND_CONFIG, value: /run/synod-chart/kafka-client.properties}
  {{- end }}
{{- end }}
{{- end }}

{{/* The volumeClaimTemplates of a StatefulSet. Takes (list $ NAME VALUES). */}}
{{- define "synod.claims" -}}
{{- $storage := (last .).storage -}}
{{- $claims := list (merge (dict "name" "data") $storage) -}}
{{- range (last .).extraVolumes }}{{ $claims = append $claims (merge (dict "name" (print "data-" .name)) . $storage) }}{{ end -}}
{{- $wanted := list -}}
{{- range $claims }}
{{- $wanted = append $wanted .name }}
- metadata: {name: {{ .name }}}
  spec:
    accessModes: [ReadWriteOnce]
    {{- with .className }}
    storageClassName: {{ quote . }}
    {{- end }}
    resources:
      requests: {storage: {{ quote .size }}}
{{- end }}
{{- /* Kubernetes would refuse the change too, but only after the hook has run and other objects have changed. */}}
{{- $present := list }}
{{- range lookup "apps/v1" "StatefulSet" (first .).Release.Namespace (index . 1) | dig "spec" "volumeClaimTemplates" list }}
{{- $present = append $present .metadata.name }}
{{- end }}
{{- if and $present (not (deepEqual $present $wanted)) }}
{{- fail (printf "Kubernetes cannot change the volumes of the StatefulSet %s from %v to %v; follow \"Several volumes\" in kubernetes.md" (index . 1) $present $wanted) }}
{{- end }}
{{- end }}

{{/* All volumes except the claims. Takes (list $ VALUES OPTIONAL); a hook runs before the release's objects are created. */}}
{{- define "synod.volumes" -}}
{{- $root := first . -}}
- name: scratch
  emptyDir: {}
- name: chart
  configMap: {name: {{ include "synod.name" $root }}, optional: {{ last . }}}
- name: admin
  secret:
    secretName: {{ $root.Values.admin.existingSecret | default (printf "%s-admin" (include "synod.name" $root)) | quote }}
    optional: {{ last . }}
    defaultMode: 288  # 0440
{{- if ne (include "synod.tls.mode" $root) "off" }}
- name: tls
  secret: {secretName: {{ quote $root.Values.tls.existingSecret }}, optional: {{ last . }}, defaultMode: 288}
{{- end }}
{{- range $index, $secret := (index . 1).secrets }}
- name: secret-{{ $index }}
  secret: {secretName: {{ quote $secret }}, defaultMode: 288}
{{- end }}
{{- end }}
