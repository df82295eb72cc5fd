package orrerytest

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// Each entry is printed once and in order, also after an outage in which more were written than a page holds.
func TestAuditFollow(t *testing.T) {
	const written = 150
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		latest := written
		switch requests.Add(1) {
		case 1, 2:
			latest = 3
		case 3:
			http.Error(w, "no leader", http.StatusServiceUnavailable)
			return
		}
		limit, _ := strconv.Atoi(r.URL.Query().Get("_end"))
		var rows []api.AuditRow
		for id := latest; id > max(0, latest-limit); id-- {
			rows = append(rows, api.AuditRow{ID: uint64(id)})
		}
		_ = json.NewEncoder(w).Encode(rows)
	}))
	defer server.Close()

	ctx, interrupt := context.WithTimeout(t.Context(), patience)
	defer interrupt()
	next := uint64(2)
	out := writerFunc(func(text []byte) (int, error) {
		for line := range strings.Lines(string(text)) {
			var row api.AuditRow
			if err := json.Unmarshal([]byte(line), &row); err != nil || row.ID != next {
				t.Errorf("got %q, want entry %d", line, next)
			}
			next++
			if next > written {
				interrupt()
			}
		}
		return len(text), nil
	})
	args := []string{
		"audit", "--follow", "-o", "json", "--limit", "2", "--every", "100ms", "--patience", "0", "--addr", server.URL,
	}
	if code := runWith(ctx, args, nil, out, io.Discard); code != exit.OK || next != written+1 {
		t.Errorf("exit code %d before entry %d", code, next)
	}
}
