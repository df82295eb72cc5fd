package host

import "os"

// Start identifies the machine's current boot, as given by the simulation.
func Start() string { return os.Getenv("ORRERY_SIMULATION_START") }
