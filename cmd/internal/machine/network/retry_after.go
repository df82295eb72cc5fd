package network

import (
	"net/http"
	"strconv"
	"time"
)

// maxRetryAfter keeps an absurd number of seconds from overflowing.
const maxRetryAfter = 365 * 24 * time.Hour

// RetryAfter returns the pause that a response asks for, in seconds or as a date; 0: none.
func RetryAfter(r *http.Response) time.Duration {
	text := r.Header.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds > 0 { // some servers send fractions
		return time.Duration(min(seconds, maxRetryAfter.Seconds()) * float64(time.Second))
	}
	if at, err := http.ParseTime(text); err == nil {
		return max(0, time.Until(at))
	}
	return 0
}
