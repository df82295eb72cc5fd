package agent_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
)

func TestAProfileWithARoleIsRefusedButStopsNoArchive(t *testing.T) {
	s3 := archivetest.Start(t)
	file := filepath.Join(t.TempDir(), "credentials")
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	setProfile := func(more string) {
		const keys = "[default]\naws_access_key_id = test\naws_secret_access_key = test-secret\n"
		if err := os.WriteFile(file+".new", []byte(keys+more), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(file+".new", file); err != nil {
			t.Fatal(err)
		}
	}
	const role, warning = "role_arn = arn:aws:iam::1:role/a", "does not access the archive with the credentials"
	at := map[string]string{"url": s3.Location.URL, "endpoint": s3.Location.Endpoint, "region": s3.Location.Region}
	r := startWith(t, agent.Options{Config: devConfig(t)})
	wantRefusal := func() {
		code, said := r.ask("PUT", "/v1/archive", at)
		if code != http.StatusBadRequest || !strings.Contains(said, "has role_arn") {
			t.Fatalf("answered %d: %s", code, said)
		}
	}

	setProfile(role)
	wantRefusal()

	setProfile("")
	r.must("PUT", "/v1/archive", at)
	r.flushArchive()
	if status := r.must("GET", "/v1/status", nil); strings.Contains(status, warning) {
		t.Errorf("a false warning: %s", status)
	}

	setProfile(role)
	r.putManual("a")
	r.flushArchive()
	r.statusSays(warning)
	wantRefusal()
}
