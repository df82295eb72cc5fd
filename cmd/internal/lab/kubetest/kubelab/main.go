//go:build linux

// Kubelab keeps the Kubernetes of package kubetest running until it is interrupted, and prints how to reach it. Run it
// in a checkout, with `make kubelab`. It needs root.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/kubetest"
)

func main() {
	quota := flag.Int("quota", -1, "the most pods at once; -1: no limit")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	var p program
	defer p.cleanUp()
	cluster := kubetest.Run(&p)
	namespace := cluster.Namespace(&p)
	if *quota >= 0 {
		namespace.SetQuota(*quota)
	}
	fmt.Printf("NAMESPACE=%s\nMEMBER_KUBECONFIG=%s\n%s\n", namespace.Name, namespace.Kubeconfig, strings.Join(cluster.Env(), "\n"))
	<-ctx.Done()
}

// program takes the place of a test.
type program struct{ cleanups []func() }

func (p *program) Helper()                         {}
func (p *program) Cleanup(f func())                { p.cleanups = append(p.cleanups, f) }
func (p *program) Logf(format string, args ...any) { log.Printf(format, args...) }

func (p *program) Fatalf(format string, args ...any) {
	p.cleanUp()
	log.Fatalf(format, args...)
}

func (p *program) TempDir() string {
	dir, err := os.MkdirTemp("", "kubelab")
	if err != nil {
		p.Fatalf("%v", err)
	}
	p.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func (p *program) cleanUp() {
	for _, f := range slices.Backward(p.cleanups) {
		f()
	}
}
