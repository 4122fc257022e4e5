# Scrapes a Skep cluster. Set metrics-addr in each node's daemon.json, and list the nodes under targets.
# For several clusters, add one job each, with a name that starts with skep.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: skep
    static_configs:
      - targets: ["oak:9323", "elm:9323", "ash:9323"]
