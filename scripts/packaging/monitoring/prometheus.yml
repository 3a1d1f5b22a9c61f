# A sample configuration of Prometheus for three coordinators and three brokers; see monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: synod-coordinator
    static_configs:
      - targets: ["host1:8080", "host2:8080", "host3:8080"]
        labels: {synod_cluster: main}
  - job_name: synod-broker
    static_configs:
      - targets: ["host1:8090", "host2:8090", "host3:8090"]
        labels: {synod_cluster: main}
