package store

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// list writes jobs atomically, each given as a script line.
func (s *script) list(lines ...string) string {
	list := &orrerypb.WriteJobs{}
	for _, line := range lines {
		switch body := s.command(parseLine(line)).Body.(type) {
		case *orrerypb.Command_PutJob:
			list.Puts = append(list.Puts, body.PutJob)
		case *orrerypb.Command_DeleteJob:
			list.Deletes = append(list.Deletes, body.DeleteJob)
		}
	}
	return s.propose(&orrerypb.Entry{Term: s.term, Commands: []*orrerypb.Command{{
		AtNs: ns(s.now), Author: &orrerypb.Author{Who: "ann"}, Body: &orrerypb.Command_WriteJobs{WriteJobs: list},
	}}})
}

// A list is written if the result is consistent, and otherwise not at all.
func TestAListIsWrittenAsAWhole(t *testing.T) {
	for name, test := range map[string]struct {
		before []string // jobs
		list   []string
		want   string // in the answer
	}{
		"a chain that no order of single writes leads to": {
			[]string{"put e", "put f", "put c needs=e", "put d needs=c,e"},
			[]string{"put c needs=f", "put d needs=c,f"}, "job_put d v2",
		},
		"a chain is turned round": {
			[]string{"put a", "put b needs=a", "put c needs=b"},
			[]string{"put a needs=b", "put b needs=c", "put c"}, "job_put c v2",
		},
		"a job in the way is deleted": {
			[]string{"put e", "put c needs=e", "put d needs=c,e"},
			[]string{"put c", "delete d"}, "job_deleted d",
		},
		"a parent and its child are deleted, in any order": {
			[]string{"put a", "put b needs=a"},
			[]string{"delete a", "delete b"}, "job_deleted b",
		},
		"a job is let go that was over": {
			[]string{"put once ephemeral", "put b needs=once", "run once", "assign 1 on=m1", "done 1 ok"},
			[]string{"put b"}, "job_deleted once",
		},
		"a job that was over is needed again": {
			[]string{"put once ephemeral", "put b needs=once", "run once", "assign 1 on=m1", "done 1 ok"},
			[]string{"put b", "put c needs=once"}, "job_put c v1",
		},
		"a ring": {
			[]string{"put a"}, []string{"put z", "put a needs=b", "put b needs=a"}, "lead back",
		},
		"no common root": {[]string{"put a"}, []string{"put z", "put b needs=a,z"}, "no common job"},
		"of a job not in it": {
			[]string{"put e", "put c needs=e", "put d needs=c,e"}, []string{"put z", "put c"}, "no common job",
		},
		"a missing parent": {nil, []string{"put z", "put b needs=a"}, "not found"},
		"a deleted parent": {[]string{"put a"}, []string{"put z", "put b needs=a", "delete a"}, "not found"},
		"a child that stays": {
			[]string{"put a", "put b needs=a"}, []string{"put z", "delete a"}, "has dependents: b",
		},
		"a version that is gone": {[]string{"put a"}, []string{"put z", "put a if-match=7"}, "at version 1"},
		"a job that is there":    {[]string{"put a"}, []string{"put z", "put a base=0/0"}, "changed while"},
		"a secret of admins": {
			[]string{"set-secret s admin by=root!"}, []string{"put z", "put a secrets=s"}, "job a: secret",
		},
		"a job that is in it twice": {nil, []string{"put z", "put a", "put a"}, "twice"},
		"one to write and delete":   {[]string{"put a"}, []string{"put z", "put a", "delete a"}, "twice"},
		"a due time not decided": {
			[]string{"put a next=1m", "at 2m"}, []string{"put z", "put a next=3m"}, "due times",
		},
		"a pause of writes": {[]string{"pause writes"}, []string{"put z"}, "paused"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript()
			defer s.state.Close()
			for _, line := range test.before {
				s.run(line)
			}
			jobs := s.run("jobs")
			got := s.list(test.list...)
			if !strings.Contains(got, test.want) {
				t.Errorf("%s\nwant …%s…", got, test.want)
			}
			if done := strings.HasPrefix(got, "done"); done == (s.run("jobs") == jobs) {
				t.Errorf("%s\nbefore:\n%safter:\n%s", got, jobs, s.run("jobs"))
			}
			if err := s.state.CheckInvariants(); err != nil {
				t.Error(err)
			}
		})
	}
}
