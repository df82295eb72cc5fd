package repairs

import "github.com/orrery-scheduler/orrery"

// BackfillMax is how many due times one backfill may run: as many as one decision fires.
const BackfillMax = orrery.MaxFires
