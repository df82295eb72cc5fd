package system

import _ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
