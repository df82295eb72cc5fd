package agent

import (
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
)

var _ status.FailedLister = backend{}

func (b backend) ListsFailedFor() time.Duration { return b.cfg.SerfReconnectTimeout }
