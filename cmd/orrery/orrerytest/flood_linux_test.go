package orrerytest

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/internal/access"
)

// flood posts n bodies to a route, 32 at a time.
func (s session) flood(path string, n int, body func(i int) string) {
	s.Helper()
	web := http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 32}}
	defer web.CloseIdleConnections()
	var posts errgroup.Group
	posts.SetLimit(32)
	for i := range n {
		posts.Go(func() error {
			response, err := web.Post(s.addr+path, "application/json", strings.NewReader(body(i)))
			if err != nil {
				return err
			}
			defer response.Body.Close()
			said, _ := io.ReadAll(response.Body)
			if response.StatusCode >= 300 {
				return fmt.Errorf("request %d: %s", i, said)
			}
			return nil
		})
	}
	if err := posts.Wait(); err != nil {
		s.Fatal(err)
	}
}

func TestATeamCannotFillTheTableOfTokens_soak(t *testing.T) {
	admin := newGuarded(t)
	admin.apply("[{scope: shop, run_as: any}, {scope: data, run_as: any}]")
	admin.flood("/v1/tokens", access.MaxTokens*9/10, func(i int) string {
		return fmt.Sprintf(`{"name": "t%d", "role": "read", "scope": "shop"}`, i)
	})
	admin.pipe(
		"",
		"token create more --scope shop --role read",
		exit.Conflict,
		"scope shop has 9000 of the 10000 tokens",
	)
	admin.pipe(
		"",
		"status",
		exit.Failed,
		"scope shop has 9000 of the cluster's 10000 tokens, and cannot add more, because the rest is reserved for other scopes",
	)
	admin.team("data", "read").do("job list")
}

func TestATeamCannotEraseTheAuditLogOfAnother_soak(t *testing.T) {
	admin := newGuarded(t)
	admin.apply("[{scope: shop, run_as: any}, {scope: data, run_as: any}]")
	shop, data := admin.team("shop", "write"), admin.team("data", "write")
	data.apply(`{name: load, schedule: "@manually", command: "true"}`)
	var list strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&list, "- {name: j%d, schedule: '@manually', command: 'true'}\n", i)
	}
	shop.apply(list.String())
	for range 50 {
		for _, action := range []string{"disable", "enable"} {
			shop.flood("/v1/jobs:bulk", 1, func(int) string {
				return fmt.Sprintf(`{"action": %q, "filter": "", "expected": 1000}`, action)
			})
		}
	}
	admin.do("status", "the audit log is full, .* the oldest entries of scope shop")
	admin.do("audit --scope data", "create_job .*load")
}
