# Merge this into your Prometheus configuration. Scrape every member; all servers report the same job metrics.
scrape_configs:
  - job_name: orrery # the cluster's name in the alerts and the dashboard
    # Create the token with `orrery token create prometheus --role read --offline`. Omit this if the API has no tokens or
    # metrics-anonymous is set.
    authorization:
      credentials_file: /etc/prometheus/orrery.token
    # scheme: https # with tls-http-cert-file
    static_configs:
      - targets: ["s1:8080", "s2:8080", "s3:8080"]

rule_files:
  - alerts.yml
