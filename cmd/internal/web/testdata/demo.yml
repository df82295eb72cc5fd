# The jobs of a small company, for the pictures of the pages.
- name: backup-orders
  displayname: Backup of orders
  owner: platform
  schedule: 0 2 * * *
  timezone: Europe/Berlin
  executor: shell
  retries: 2
  labels: {area: database}
  command: |
    echo "dumping orders"; sleep 0.4
    printf 'table %s: %s rows\n' customers 48210 orders 1204331 lines 5120934
    printf '\033[32mverified\033[0m 1.9 GB\n'
- name: backup-archive
  displayname: Copy of backups to the archive
  owner: platform
  needs: [{job: backup-orders}]
  executor: shell
  labels: {area: database}
  command: |
    echo "copying 1.9 GB"; sleep 0.2; echo "done"
- name: backup-alarm
  owner: platform
  needs: [{job: backup-orders, "on": failure}]
  executor: shell
  command: echo "paged the on-call engineer"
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
- name: stock-sync
  owner: shop
  schedule: "@every 2m"
  executor: shell
  command: |
    sleep 0.$(($(od -An -N1 -tu1 /dev/urandom) % 9)); echo "stock of 4210 articles is up to date"
- name: thumbnails
  owner: shop
  schedule: "@every 5m"
  executor: shell
  overlap: skip
  command: |
    for n in $(seq 1 600); do printf 'article %s: 4 pictures\n' "$n"; sleep 1; done
- name: search-index
  owner: shop
  schedule: 10 * * * *
  executor: shell
  command: |
    sleep 0.3; echo "index of 4210 articles written"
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
- name: old-newsletter
  owner: marketing
  schedule: 0 9 * * 2
  disabled: true
  executor: shell
  command: ./newsletter --send
- name: clean-sessions
  owner: platform
  schedule: 0 * * * *
  executor: shell
  command: |
    sleep 0.1; echo "1204 sessions removed"
- name: currency-rates
  owner: finance
  schedule: 15 6 * * *
  executor: shell
  command: |
    sleep 0.2; echo "32 rates"
- name: gdpr-erasure
  displayname: Erasure of personal data
  owner: legal
  schedule: 0 1 1 * *
  executor: shell
  command: |
    sleep 0.1; echo "17 people erased"
