package host

import (
	"testing"
	"time"
)

// How late a timer of an otherwise idle process is, with and without an alarm.
func BenchmarkAlarm(b *testing.B) {
	a := NewAlarm()
	defer a.Close()
	for name, alarm := range map[string]Alarm{"without": {}, "with": a} {
		b.Run(name, func(b *testing.B) {
			late := time.Duration(0)
			for i := 0; b.Loop(); i++ {
				d := 2*time.Millisecond + time.Duration(i%10)*100*time.Microsecond
				began := time.Now()
				timer := time.NewTimer(d)
				alarm.Set(d)
				<-timer.C
				late += time.Since(began) - d
			}
			b.ReportMetric(float64(late.Microseconds())/float64(b.N), "µs-late")
		})
	}
}
