// Package forecast predicts whether jobs will meet their finish_by, and reports the jobs that will not.
//
// A job with finish_by makes one promise at a time, such as "the run for March 3 succeeds by 06:00". The promise is
// stored in JobState.Finish, with a timer for the moment at which the job would become late. When the timer expires,
// the leader calls [Verdict] and proposes the result, which [CheckFinishCommand] applies. The command that reports a
// promise as late also stores the next promise, so no promise is reported twice. [List] shows clients the same
// forecasts, and changes nothing.
//
// A start or a success can only postpone the moment of becoming late, so it leaves the timer alone. After a failure, a
// skip, an edit or a rise of the median run time, other packages make the timer expire at once.
//
// The package writes JobState.Finish and JobState.Late, and reports lateness through package alerts. It changes no
// execution. The calculation of latest starts along a chain is [job.Forecast]; this package supplies its input.
package forecast
