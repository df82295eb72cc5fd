# What 1.1.0 and later releases store besides 1.0.0.yml.

- {name: items, schedule: 0 4 * * MON, starts_at: 2096-01-01T00:00:00Z, each: {customer: [acme, globex]}, parallel: 1, stop_after: 1, command: "true"}
