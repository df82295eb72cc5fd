# The jobs of a small shop, for orrery demo, the README's picture and the browser tests.
# The commands only print and sleep. The webhook needs the secret deploy-key.
# past.go has their durations in the simulated week, and sets OUTAGE to 1 in its last night.

# The nightly chain closes the previous day, and promises its report for 07:00.
- name: export-orders
  displayname: Export of yesterday's orders
  scope: finance
  owner: data
  schedule: 0 1 * * *
  for_date: previous
  uses: {orders-db: 1}
  command: |
    orders=$(($(echo "$ORRERY_DATE" | cksum | cut -d' ' -f1) % 900 + 2000))
    sleep 0.2; echo "$orders orders of $ORRERY_DATE exported"
    echo "orders=$orders" >> "$ORRERY_RESULTS"
- name: fetch-rates
  displayname: Exchange rates
  scope: finance
  owner: accounting
  schedule: 0 1 * * *
  for_date: previous
  command: sleep 0.1; echo "32 rates of $ORRERY_DATE"
- name: load-warehouse
  scope: finance
  owner: data
  needs: [{job: export-orders}]
  params: {orders: {type: number}}
  command: sleep 0.2; echo "$orders orders loaded"
- name: match-payments
  scope: finance
  owner: accounting
  description: If the bank did not answer, press Retry. The rest of the chain then follows.
  needs: [{job: export-orders}]
  env: {OUTAGE: "0"}
  command: |
    echo "fetching the bank statement of $ORRERY_DATE"; sleep 3
    if [ "$OUTAGE" = 1 ]; then
      printf '\033[31mthe bank answered 503 Service Unavailable\033[0m\n' >&2
      exit 1
    fi
    echo "all payments matched"
- name: forecast-sales
  scope: finance
  owner: data
  needs: [{job: load-warehouse}]
  command: sleep 0.1; echo "forecast for the next 14 days written"
- name: book-revenue
  scope: finance
  owner: accounting
  needs: [{job: match-payments}]
  wait_for: [{job: fetch-rates}]
  command: sleep 2; echo "revenue of $ORRERY_DATE booked"
- name: morning-report
  displayname: Morning report
  scope: finance
  owner: data
  needs: [{job: book-revenue}, {job: forecast-sales}]
  finish_by: "07:00"
  command: sleep 2; echo "report of $ORRERY_DATE sent to 12 people"

# Salaries are paid on the last working day of the month.
- calendar: holidays
  dates: [01-01 New Year, 05-01 Labour Day, 12-24..12-26 Christmas, 12-31 New Year's Eve]
- name: payroll
  displayname: Payroll
  scope: finance
  owner: accounting
  schedule: 0 8 LW * *
  days: {except: [holidays]}
  command: echo "41 salaries paid"

# Two jobs are due together, and take turns at a lock.
- resource: stock-db
  capacity: 1
- name: count-stock
  scope: shop
  schedule: "*/30 * * * * *"
  uses: {stock-db: 1}
  command: for aisle in 1 2 3 4 5 6 7 8 9 10; do echo "aisle $aisle counted"; sleep 1; done
- name: update-prices
  scope: shop
  schedule: "*/30 * * * * *"
  uses: {stock-db: 1}
  command: for percent in 20 40 60 80 100; do sleep 2; echo "$percent% of the prices updated"; done

# The job to watch while the leader is killed.
- name: take-orders
  scope: shop
  schedule: "@every 2s"
  overlap: allow
  command: echo "new orders passed to the warehouse"

# A webhook.
- name: deploy-shop
  scope: shop
  triggers: [{call: "secret://deploy-key"}]
  params: {commit: {}}
  command: echo "deploying $commit"

# A person approves each update of the tills. One store goes first.
- name: update-tills
  scope: shop
  params: {version: {default: "4.2.0"}}
  each: {store: [airport, campus, harbour, mall, old-town, station]}
  parallel: [1, 50%]
  approval: true
  command: sleep 3; echo "the tills in $store run $version"

# Each store is an item, which fails and is retried on its own.
- name: restock-stores
  scope: shop
  schedule: 0 5 * * *
  each: {store: [airport, campus, harbour, mall, old-town, station]}
  parallel: 2
  env: {OUTAGE: "0"}
  command: |
    sleep 2
    if [ "$OUTAGE" = 1 ] && [ "$store" = harbour ]; then
      echo "the store $store is offline" >&2
      exit 1
    fi
    echo "delivery for $store ordered"

# The cron of another machine runs this job, and reports it.
- name: office-backup
  owner: platform
  schedule: 0 4 * * *
  elsewhere: {uuid: 5d0c7a52-9b1e-4c36-8f47-2a6e0b3d91c8}

# The backup shares a lock with the export.
- resource: orders-db
  capacity: 1
- name: backup-orders
  displayname: Backup of orders
  owner: platform
  schedule: 0 2 * * *
  retries: 2
  uses: {orders-db: 1}
  labels: {area: database}
  command: |
    echo "dumping orders"; sleep 0.4
    printf 'table %s: %s rows\n' customers 48210 orders 1204331 lines 5120934
    printf '\033[32mverified\033[0m 1.9 GB\n'
- name: backup-archive
  displayname: Copy of backups to the archive
  owner: platform
  needs: [{job: backup-orders}]
  labels: {area: database}
  command: |
    echo "copying 1.9 GB"; sleep 0.2; echo "done"
- name: backup-alarm
  owner: platform
  needs: [{job: backup-orders, "on": failure}]
  command: echo "paged the on-call engineer"

# Everyday jobs.
- name: stock-sync
  scope: shop
  schedule: "@every 2m"
  command: |
    sleep 0.$(($(od -An -N1 -tu1 /dev/urandom) % 9)); echo "stock of 4210 articles is up to date"
- name: search-index
  scope: shop
  schedule: 10 9,21 * * *
  command: |
    sleep 0.3; echo "index of 4210 articles written"
- name: old-newsletter
  owner: marketing
  schedule: 0 9 * * 2
  disabled: true
  command: ./newsletter --send
- name: clean-sessions
  owner: platform
  schedule: 0 */6 * * *
  command: |
    sleep 0.1; echo "1204 sessions removed"
- name: gdpr-erasure
  displayname: Erasure of personal data
  owner: legal
  schedule: 0 1 1 * *
  command: |
    sleep 0.1; echo "17 people erased"
