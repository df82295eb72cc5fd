package accesscmd

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// The entries between the last poll and a rebuild are only in the archive.
func TestAuditFollowAcrossARebuild(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rows := []api.AuditRow{{ID: 100}, {ID: 3}, {ID: 2}, {ID: 1}}
		if r.URL.Query().Get("archive") == "false" {
			rows = []api.AuditRow{{ID: 100}, {ID: 1}}
		}
		_ = json.NewEncoder(w).Encode(rows)
	}))
	defer server.Close()
	c, err := client.New(client.Config{Address: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	if rows, err := auditAfter(t.Context(), c, client.AuditQuery{}, 2); len(rows) != 2 || rows[1].ID != 3 {
		t.Errorf("got %v, %v", rows, err)
	}
}
