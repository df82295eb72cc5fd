package orrerytest

import (
	"regexp"
	"testing"
)

// undoneStories are cases in which work is left undone without a failure of its command. They share an agent.
var undoneStories = map[string]func(s session){
	"a backfill passes over a disabled job": func(s session) {
		s.apply(`
- {name: export, schedule: "0 0 0 * * * 2024,2100", command: "echo export >> DIR/ran"}
- {name: send, needs: [{job: export}], disabled: true, command: "echo $ORRERY_DATE >> DIR/ran"}`)
		s.do("job backfill export --from 2024-03-01 --to 2024-03-01")
		s.followAdvisedRetry("send")
		s.untilFile("ran", "export", "2024-03-01")
	},

	"a backfill is cancelled in the middle of a date": func(s session) {
		s.apply(`{name: slow, schedule: "0 0 0 * * * 2024,2100",
  command: "echo $ORRERY_DATE >> DIR/began; test -e DIR/fast || sleep 600"}`)
		s.do("job backfill slow --from 2024-03-01 --to 2024-03-03")
		s.untilFile("began", "2024-03-01")
		s.do("job backfill slow --cancel --running")
		s.until("job attention slow", "2024-03-01")
		s.write("fast", "")
		s.followAdvisedRetry("slow")
		s.untilFile("began", "2024-03-01", "2024-03-01")
	},

	"a value that does not fit stays listed": func(s session) {
		s.apply(`
- {name: count, schedule: "@manually", command: "echo rows=$(cat DIR/next) >> $ORRERY_RESULTS"}
- {name: book, needs: [{job: count}], params: {rows: {type: number}}, command: "echo $rows >> DIR/booked"}`)
		s.write("next", "twelve")
		s.do("job run count")
		failed := s.latest("book", "failed")
		s.write("next", "7")
		s.do("job run count")
		s.latest("book", "succeeded")
		s.do("job attention book", "execution retry "+failed)
		s.do("job retry book -p rows=12 --wait")
		s.untilFile("booked", "7", "12")
	},
}

func TestUndoneWorkIsListedWithItsCure_long(t *testing.T) { playStories(t, undoneStories) }

// followAdvisedRetry waits until attention advises a retry for a job, runs that, and checks that nothing is left.
func (s session) followAdvisedRetry(job string) {
	s.Helper()
	const retry = `execution retry \d+`
	s.until("job attention "+job, retry)
	s.do(regexp.MustCompile(retry).FindString(s.do("job attention "+job)) + " --wait")
	s.neverSays("job attention "+job, "retry")
}
