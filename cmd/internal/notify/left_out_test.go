package notify

import "testing"

func TestAMessageNamesTheMembersThatWereLeftOut(t *testing.T) {
	n, record := failed("disk full")
	record.Slots = record.Slots[1:]
	record.Absent = []string{"w1", "w2"}
	record.AbsentCount = 9
	const want = "failed on m2 (exit code 3); left out w1, w2 and 7 more, which were not available"
	if got := noticeOf(n, record, "m9").Members; got != want {
		t.Errorf("it %s, want: %s", got, want)
	}
}
