package orrerytest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestEachCommandWithCSVHasBothForms(t *testing.T) {
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `[{"id":"17.10","job_name":"a","state":"failed","exit_code":3,"item":"0042",
			"values":[{"name":"code","text":"1E5"},{"name":"note","text":"a\n=1"}]}]`)
	}))
	defer agent.Close()
	const middle, end = ",a,,failed,,,,,,,,,,0,3,0,,,,,", ",\"a\n'=1\"\n"
	for format, want := range map[string]struct{ start, row string }{
		"csv":       {"id,", `17.10` + middle + `0042,1E5` + end},
		"csv-excel": {"\ufeffrow,id,", `1,"=""17.10"""` + middle + `"=""0042""","=""1E5"""` + end},
	} {
		for _, command := range []string{"execution list", "job history a", "execution items a 17"} {
			stdout, stderr, code := run(t, "", append(strings.Fields(command), "-o", format, "--addr", agent.URL)...)
			header, row, _ := strings.Cut(stdout, "\n")
			if code != exit.OK || !strings.HasPrefix(header, want.start) || row != want.row {
				t.Errorf("%s -o %s: exit code %d\n%s%s", command, format, code, stdout, stderr)
			}
		}
	}
}
