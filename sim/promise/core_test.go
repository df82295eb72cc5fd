package promise

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestHealCoreRecordsWhatRemains(t *testing.T) {
	of := strings.Fields
	for name, c := range map[string]struct {
		fault Fault
		want  []string // the text and the members of each remaining fault
		core  string
	}{
		"a member of the core is repaired": {fault: Fault{Verb: "slow", Text: "slow m1", Members: of("m1")}},
		"another stays slow": {
			Fault{Verb: "slow", Text: "slow m3", Members: of("m3")}, []string{"slow m3: m3"}, "m1 m2 m4 m5",
		},
		"noise stays outside": {
			Fault{Verb: "drop", Text: "drop 5%"}, []string{"drop 5%, only for m3, m5: m3 m5"}, "m1 m2 m4",
		},
		"a cut within the core ends": {
			fault: Fault{Verb: "clog", Text: "clog m1 | m2", Members: of("m1 m2"), Others: of("m2")},
		},
		"a cut keeps its links to others": {
			Fault{Verb: "narrow", Text: "narrow m1, m3 > m2, m5", Members: of("m1 m3 m2 m5"), Others: of("m2 m5")},
			[]string{"narrow m3 > m2, m5: m3 m2 m5", "narrow m1 > m5: m1 m5"}, "m1 m2 m4",
		},
		"a rekey leaves who is stranded": {
			Fault{Verb: "rekey", Text: "rekey", Members: of("m1 m2 m3 m4 m5")},
			[]string{"rekey, only for m5: m5"},
			"m1 m2 m3 m4",
		},
		"a tear is called off":  {fault: Fault{Verb: "tear", Text: "tear m3", Members: of("m3")}},
		"a namesake is removed": {fault: Fault{Verb: "namesake", Text: "namesake m5", Members: of("m5")}},
	} {
		t.Run(name, func(t *testing.T) {
			h := &History{Members: []Member{{Name: "m1"}, {Name: "m2"}, {Name: "m3"}, {Name: "m4"}, {Name: "m5"}}}
			h.BeginFault(c.fault, time.Second)
			h.HealCore(time.Minute, of("m1 m2 m4"), func(m string) bool { return m == "m5" })
			var got []string
			for _, f := range h.Faults {
				if f.To < 0 {
					got = append(got, f.Text+": "+strings.Join(f.Members, " "))
				}
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("remaining faults (-want +got):\n%s", diff)
			}
			if core := strings.Join(h.Core, " "); core != c.core {
				t.Errorf("the core is %q, want %q", core, c.core)
			}
		})
	}
}
