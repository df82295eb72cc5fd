version: v2
plugins:
  - local: ["go", "tool", "-modfile=.ci/tools.mod", "protoc-gen-go"]
    out: .
    opt: module=github.com/orrery-scheduler/orrery
  - local: ["go", "run", "./cmd/internal/lab/codecgen"]
    out: .
    opt: module=github.com/orrery-scheduler/orrery
