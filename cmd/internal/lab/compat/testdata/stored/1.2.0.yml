# What 1.2.0 and later releases store besides the earlier files.

# Chosen rules, under which W counts other days.
- &job {name: rules-8, schedule: "0 2 W#5 * *", starts_at: 2096-01-01T00:00:00Z, for_date: previous, days: {except: [weekend, holidays]}, rules: 8, command: "true"}
- {<<: *job, name: rules-7, rules: 7}
- {<<: *job, name: rules-6, rules: 6}

- &weekly {name: held, schedule: 0 4 * * MON, starts_at: 2096-01-01T00:00:00Z, command: "true"}
- {pause: stocktaking, from: 2096-03-01, until: 2096-03-20, timezone: UTC, jobs: [held], missed: once, holds: due}

# Other keys, which the plan must find unchanged.
- {<<: *weekly, name: spelled, env: {WHO: all}, cwd: /, retries: {count: 2, member: same, backoff: {initial: 1m}}}
- {<<: *weekly, name: queued, uses: {db: 1}, resource_queue: 50}
- {<<: *weekly, name: approved, approval: {role: write, within: 24h}}
- {<<: *weekly, name: canary, each: {table: [a, b, c, d]}, parallel: [1, 50%], stop_after: 25%}
- {name: follower, needs: [{job: canary}], each: {table: {from: canary}}, member_of: canary, command: "true"}
- {name: post, schedule: "@weekly", starts_at: 2096-01-01T00:00:00Z, params: {repo: {default: acme/shop, slash: allow}}, http: {url: 'http://127.0.0.1:1/repos/{{param "repo"}}/dispatches', method: POST, keepAlive: true}}
- {name: pod, schedule: "@weekly", starts_at: 2096-01-01T00:00:00Z, kubernetes: {image: report}}
- {scope: porch, run_as: any, quotas: {executions: 2}}
