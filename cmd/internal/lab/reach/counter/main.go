// Command counter runs one scenario for package reach, which builds it with Go's coverage counters.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/reach"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := reach.Serve(ctx, os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
