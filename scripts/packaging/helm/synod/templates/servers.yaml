{{- $ports := include "synod.ports" . | fromYaml }}
{{- $probe := eq (include "synod.tls.mode" .) "require" | ternary "port: admin, scheme: HTTPS" "port: admin" }}
{{- range $role := list "coordinator" "broker" }}
{{- $values := get $.Values $role }}
{{- if gt (int $values.replicas) 0 }}
{{- $name := printf "%s-%s" (include "synod.name" $) $role }}
{{- $selector := include "synod.selector" (list $ $role) }}
{{- $labels := include "synod.labels" (list $ $role) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-headless
  labels: {{- $labels | nindent 4 }}
spec:
  clusterIP: None
  # Servers become ready only after they have found each other by these names.
  publishNotReadyAddresses: true
  selector: {{- $selector | nindent 4 }}
  ports:
    {{- range $port, $number := get $ports $role }}
    - {name: {{ $port }}, port: {{ $number }}, targetPort: {{ $port }}}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  {{- if eq $role "broker" }}
  # A broker serves before it counts as ready, and while the ensemble is down.
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{- $selector | nindent 4 }}
  ports:
    {{- range $port, $number := pick (get $ports $role) "client" "grpc" "tls" "sasl" }}
    - {name: {{ $port }}, port: {{ $number }}, targetPort: {{ $port }}}
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $selector | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  serviceName: {{ $name }}-headless
  replicas: {{ int $values.replicas }}
  # Readiness needs a quorum, so a pod cannot wait for the one before it.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
      annotations:
        {{- $scripts := print ($.Files.Get "files/common.sh") ($.Files.Get (printf "files/%s.sh" $role)) }}
        checksum/config: {{ print $scripts (include (printf "synod.%s.config" $role) $) | sha256sum | quote }}
        {{- with $values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "synod.pod" (list $ $values) | nindent 6 }}
      priorityClassName: {{ quote $values.priorityClassName }}
      affinity:
        podAntiAffinity:
          {{- $term := dict "topologyKey" $values.topologyKey "labelSelector" (dict "matchLabels" (fromYaml $selector)) }}
          {{- if eq $values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $term }}}]
          {{- end }}
      containers:
        - name: {{ $role }}
          command: [bash, /run/synod-chart/{{ $role }}.sh]
          {{- include "synod.container" (list $ $values) | nindent 10 }}
            {{- with $values.ensembleId }}
            - {name: ENSEMBLE_ID, value: {{ quote . }}}
            {{- end }}
            {{- if $values.saslListener }}
            - {name: SASL_LISTENER, value: "true"}
            {{- end }}
            {{- if eq $role "broker" }}{{ include "synod.broker.env" $ | trim | nindent 12 }}{{ end }}
          resources: {{- toYaml $values.resources | nindent 12 }}
          ports:
            {{- range $port, $number := get $ports $role }}
            - {name: {{ $port }}, containerPort: {{ $number }}}
            {{- end }}
            {{- if eq $role "broker" }}
            {{- range $listener, $_ := include "synod.externalListeners" $ | fromYaml }}
            - {name: ext-{{ $listener }}, containerPort: {{ int .port }}}
            {{- end }}
            {{- end }}
          # Up to 15 minutes to load the data. Liveness never depends on a quorum or on catching up.
          startupProbe: {httpGet: {path: /live, {{ $probe }}}, periodSeconds: 2, timeoutSeconds: 3, failureThreshold: 450}
          livenessProbe: {httpGet: {path: /live, {{ $probe }}}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe:
            {{- /* All Services of the brokers list pods that are not ready, so this holds up only updates and evictions. */}}
            {{- $catchUp := and (eq $role "broker") (dig "waitForCatchUp" true $values) }}
            httpGet: {path: {{ ternary "/caught-up" "/ready" $catchUp }}, {{ $probe }}}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 2
            # In place of the StatefulSet's minReadySeconds, which parallel pods and disruption budgets ignore.
            successThreshold: {{ div (add (int $values.minReadySeconds) 5) 3 }}
      volumes: {{- include "synod.volumes" (list $ $values false) | nindent 8 }}
  volumeClaimTemplates: {{- include "synod.claims" (list $ $name $values) | trim | nindent 4 }}
{{- end }}
{{- end }}
