package system

import "os"

// BootID identifies the machine's current boot, as given by the simulation.
func BootID() string { return os.Getenv("ORRERY_SIMULATION_START") }
