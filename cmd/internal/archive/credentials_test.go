package archive_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// setCredentials leaves only the given AWS variables, as NAME=VALUE, for the test. Unless they say otherwise, there is
// no file, and no metadata service is asked.
func setCredentials(t *testing.T, variables ...string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	for _, variable := range append([]string{
		"AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
		"AWS_CONFIG_FILE=" + os.DevNull,
		"AWS_EC2_METADATA_DISABLED=true",
	}, variables...) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

func TestCredentialsComeFromVariablesFilesOrARole(t *testing.T) {
	var signed atomic.Value
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/role" {
			fmt.Fprintf(w, `{"AccessKeyId":"role","SecretAccessKey":"s","Token":"t","Expiration":%q}`,
				time.Now().Add(time.Hour).Format(time.RFC3339))
		} else if r.Method == http.MethodPut && strings.HasPrefix(r.URL.Path, "/history/") {
			signed.Store(r.Header.Get("Authorization"))
		} else {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer mock.Close()
	file := filepath.Join(t.TempDir(), "credentials")
	err := os.WriteFile(file, []byte("[default]\naws_access_key_id=file\naws_secret_access_key=s\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	putWith := func(variables ...string) error {
		setCredentials(t, variables...)
		return open(t, archive.Location{URL: "s3://history", Endpoint: mock.URL, Region: "eu"}).
			Put(t.Context(), "a", strings.NewReader("a"))
	}
	all := []string{
		"AWS_ACCESS_KEY_ID=variable",
		"AWS_SHARED_CREDENTIALS_FILE=" + file,
		"AWS_CONTAINER_CREDENTIALS_FULL_URI=" + mock.URL + "/role",
		"AWS_SECRET_ACCESS_KEY=s",
	}
	for i, key := range []string{"variable", "file", "role"} {
		err := putWith(all[i:]...)
		if err != nil || !strings.Contains(fmt.Sprint(signed.Load()), "Credential="+key+"/") {
			t.Errorf("%s: %v, signed by %v", key, err, signed.Load())
		}
	}
	wantError(t, putWith("AWS_PROFILE=a"), check.Unavailable, `no credentials: the AWS files have no profile "a"`)
	wantError(t, putWith(), check.Unavailable, "no credentials: set AWS_ACCESS_KEY_ID")
	wantError(t,
		putWith("AWS_CONTAINER_CREDENTIALS_FULL_URI="+mock.URL+"/none"),
		check.Unavailable,
		"asking for a role: 404",
	)
}
