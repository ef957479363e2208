# A Prometheus configuration for a skaidb cluster with TLS and http_auth = on.
# Replace the targets with your machines, copy alerts.yml next to this file, and
# create the role that it logs in with:
#
#   CREATE ROLE prometheus LOGIN PASSWORD '...' IN ROLE pg_monitor;
#
# Put that password into skaidb.password, and the CA certificate that signed the
# programs' certificates into skaidb-ca.crt, both next to this file. Without TLS,
# remove `scheme` and `tls_config`.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # Scrape each gateway directly, not through the load balancer. The embedded
  # server, skaidb, also belongs in this job.
  - job_name: skaidb-gateway
    scheme: https
    tls_config:
      ca_file: skaidb-ca.crt
    basic_auth:
      username: prometheus
      password_file: skaidb.password
    static_configs:
      - targets: ["10.0.0.11:7480", "10.0.0.12:7480"]

  - job_name: skaidb-storage
    scheme: https
    tls_config:
      ca_file: skaidb-ca.crt
    basic_auth:
      username: prometheus
      password_file: skaidb.password
    static_configs:
      - targets: ["10.0.0.1:7481", "10.0.0.2:7481", "10.0.0.3:7481"]
