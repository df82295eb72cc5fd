name: nearly-shell
schedule: "0 0 0 1 1 * 2197-2199"
executor: shel
executor_config: {command: "true"}
