package cronjob

import (
	"fmt"
	"strings"
	"testing"
)

func TestRead(t *testing.T) {
	const one = `{"kind": "CronJob", "apiVersion": "batch/v1beta1", "metadata": {"name": "a"}}`
	for name, c := range map[string]struct{ text, want string }{
		"documents":     {"---\n---\nkind: Role\n---\n" + one + "\n---\nhello", "1 [Role a document without a kind]"},
		"JSON values":   {one + one, "2 []"},
		"a List":        {`{"kind": "List", "items": [{"kind": "Job"}, ` + one + `]}`, "1 [Job]"},
		"the API's own": {`{"kind": "CronJobList", "items": [{"metadata": {"name": "a"}}]}`, "1 []"},
		"another group": {"kind: CronJob\napiVersion: example.com/v1", "0 [CronJob of example.com/v1]"},
		"from a page":   {"```yaml\nkind:\u00a0CronJob\n```", "1 []"},
		"a missing ---": {"kind: CronJob\nkind: CronJob", "kind is set twice"},
		"a template":    {"kind: CronJob\nmetadata:\n  name: {{ .Release.Name }}", "helm template"},
		"bad syntax":    {"kind: CronJob\nspec:\n  schedule: */5 * * * *", "must be quoted"},
	} {
		f, err := Read([]byte(c.text))
		if got := fmt.Sprint(len(f.CronJobs), f.Others, f.Doubt, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
