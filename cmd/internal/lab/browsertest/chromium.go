package browsertest

import (
	"context"
	"fmt"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// Start returns a browser with its own windows, cookies, storage and cache, which ends with the test. Tests that run
// at the same time share one chromium.
func Start(t *testing.T) context.Context {
	t.Helper()
	running, err := shared.acquire(findChromium(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(shared.release)
	ctx, cancel := chromedp.NewContext(running, chromedp.WithNewBrowserContext())
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("open a window: %v", err)
	}
	return ctx
}

// findChromium prefers the headless shell: the whole browser draws its own toolbars for each window, even unseen.
func findChromium(t *testing.T) string {
	t.Helper()
	for _, name := range []string{"chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	longtest.Missing(t, "chromium", "apt-get install chromium-headless-shell")
	return ""
}

// chromium is a browser process that runs while it has users.
type chromium struct {
	mu    sync.Mutex
	users int
	ctx   context.Context
	stop  func() // returns once the process has exited and its profile is removed
}

var shared chromium

// acquire adds a user. The first one starts the program.
func (c *chromium) acquire(program string) (context.Context, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.users == 0 {
		if err := c.start(program); err != nil {
			return nil, fmt.Errorf("start %s: %w", program, err)
		}
	}
	c.users++
	return c.ctx, nil
}

func (c *chromium) start(program string) error {
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(program), chromedp.NoSandbox, chromedp.WindowSize(1340, 900),
		chromedp.DisableGPU, chromedp.WSURLReadTimeout(2*time.Minute), chromedp.ModifyCmdFunc(hideNetworkChanges))
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	c.ctx, _ = chromedp.NewContext(allocator) // stop ends it too
	c.stop = stop
	err := chromedp.Do(c.ctx)
	if err != nil {
		stop()
	}
	return err
}

// release removes a user. The last one stops the program.
func (c *chromium) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.users--
	if c.users == 0 {
		c.stop()
	}
}
