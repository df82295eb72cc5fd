# What the browser tests add to the company of orrery demo: another chain, and jobs that fail, hang or cannot be placed.
- name: extract
  displayname: Extract from the shop
  owner: data
  schedule: "*/15 * * * *"
  executor: shell
  labels: {area: warehouse}
  command: |
    sleep 0.$(($(od -An -N1 -tu1 /dev/urandom) % 5)); echo "extract of $(date +%H:%M) is there"
- name: etl-orders
  owner: data
  needs: [{job: extract}]
  executor: shell
  labels: {area: warehouse}
  command: |
    echo "reading orders since the last run"; sleep 0.$(($(od -An -N1 -tu1 /dev/urandom) % 6)); echo "412 rows written"
- name: etl-customers
  owner: data
  needs: [{job: extract}]
  executor: shell
  labels: {area: warehouse}
  command: |
    sleep 0.$(($(od -An -N1 -tu1 /dev/urandom) % 4)); echo "37 rows written"
- name: daily-report
  displayname: Report of the day
  owner: data
  needs: [{job: etl-orders}, {job: etl-customers}]
  executor: shell
  command: |
    sleep 0.1; echo "report written: 14 pages"
- name: report-mail
  owner: data
  needs: [{job: daily-report}]
  executor: shell
  command: echo "sent to 12 people"
- name: renew-certificates
  owner: platform
  schedule: 0 4 * * 1
  executor: shell
  retries: 1
  retry: {backoff: {initial: 1s}}
  command: |
    echo "3 certificates are due"
    echo "shop.example.com: renewed"
    echo "api.example.com: renewed"; sleep 0.1
    printf '\033[31mmail.example.com: the challenge was answered with 403\033[0m\n' >&2
    exit 3
- name: invoices
  displayname: Invoices
  owner: finance
  schedule: 30 7 * * 1-5
  timezone: Europe/Berlin
  executor: shell
  command: |
    n=$(($(od -An -N1 -tu1 /dev/urandom) % 6)); sleep 0.$n
    if [ $n = 5 ]; then echo "the printer queue does not answer" >&2; exit 1; fi
    echo "$((n * 31 + 12)) invoices sent"
- name: thumbnails
  owner: shop
  schedule: "@every 5m"
  executor: shell
  overlap: skip
  command: |
    for n in $(seq 1 600); do printf 'article %s: 4 pictures\n' "$n"; sleep 1; done
- name: train-forecast
  displayname: Forecast of sales
  owner: data
  schedule: 0 3 * * *
  executor: shell
  tags: {gpu: "true"}
  command: ./train --epochs 40
- name: vacuum
  displayname: Vacuum of the database
  owner: platform
  schedule: 0 5 * * 0
  executor: shell
  labels: {area: database}
  command: |
    echo "vacuuming 214 tables"; sleep 400
- name: currency-rates
  owner: finance
  schedule: 15 6 * * *
  executor: shell
  command: |
    sleep 0.2; echo "32 rates"
