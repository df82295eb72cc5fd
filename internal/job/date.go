package job

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/option"
)

// ReadsDate reports whether the options of a job name the date of its run, as $ORRERY_DATE or {{param "date"}}. A
// variable that only a script file reads is not seen.
func ReadsDate(j *Job) bool {
	for _, text := range j.ExecutorConfig {
		if strings.Contains(text, "ORRERY_DATE") {
			return true
		}
	}
	return slices.Contains(option.ParamNames(j.ExecutorConfig), DateParam)
}
