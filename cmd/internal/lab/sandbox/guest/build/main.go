// Command build builds the guest of the sandbox in advance, compiles it to machine code and prints its path. With
// the flag -modfile, it prints the path of a go.mod instead, with which the go command can build, vet and test
// packages of the module for wasip1.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/guest"
)

func main() {
	only := flag.Bool("modfile", false, "only make the go.mod of the build, and print its path")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	path, err := produce(ctx, *only)
	if err != nil {
		fmt.Fprintln(os.Stderr, "build:", err)
		os.Exit(1)
	}
	fmt.Println(path)
}

func produce(ctx context.Context, onlyModfile bool) (string, error) {
	if onlyModfile {
		return guest.Modfile(ctx)
	}
	progress := func(text string) { fmt.Fprintln(os.Stderr, text) }
	if _, err := sandbox.Open(ctx, sandbox.Options{Progress: progress}); err != nil {
		return "", err
	}
	return guest.Build(ctx, progress)
}
