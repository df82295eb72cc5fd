package orrerytest

import (
	"regexp"
	"testing"
)

func TestTheCostOfAnExecutionIsShown_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: large, schedule: "@manually", each: {part: [a, b]},
  command: "dd if=/dev/zero of=/dev/null bs=256M count=1"}`)
	s.apply(`{name: small, schedule: "@manually", command: "true"}`)
	s.do("job run large --wait")
	s.do("job run small --wait")
	s.do("execution list", `CPU +MEMORY\n`, `large .*\dm?s +2\d\dMiB\n`, `small .*\dm?s +little\n`)
	s.do("execution items large", ` a .* 2\d\dMiB\n`, ` b .* 2\d\dMiB\n`)
	s.do("execution get small", `\ncost:\n +cpu_seconds: `, `\n +cost:\n`, `memory_at_most: true`)
	s.do("job history large -o csv --cost", `,cpu_seconds,memory_bytes,memory_at_most`, `,\d+\.\d{3},2\d{8},false`)
	s.do("job history large -o csv", `,repaired_by\n`)
	for _, metric := range []string{
		`orrery_job_cpu_seconds_total{job_name="large"} \d`,
		`orrery_job_last_memory_bytes{job_name="large"} 2\.\d+e\+08`,
	} {
		if !regexp.MustCompile(metric).MatchString(s.metrics()) {
			t.Errorf("the metrics lack %s", metric)
		}
	}
}
