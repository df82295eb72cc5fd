# The scopes of company.yml. A real cluster gives each its own system user; the demo has only yours.
- scope: finance
  description: Closes the books each night, and pays the salaries.
  run_as: [any]
  write: [finance-devs]
  run: [controllers]
  quotas: {jobs: 50}
- scope: shop
  description: Runs the web shop and six stores.
  run_as: [any]
  secrets: [deploy-key]
  write: [shop-devs]
  run: [support]
  read: ["*"]
  quotas: {jobs: 50}
