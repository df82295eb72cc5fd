// Command pack writes the embedded time zone archive from a directory of compiled zones: see `make zoneinfo`.
package main

import (
	"fmt"
	"os"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/zones"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: pack FOLDER ARCHIVE")
		os.Exit(2)
	}
	archive, err := zones.Pack(os.Args[1])
	if err == nil {
		err = os.WriteFile(os.Args[2], archive, 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
}
