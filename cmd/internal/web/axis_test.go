//go:build linux

package web_test

import (
	"regexp"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestLabelsStayOnTheirAxis_long draws the last minute at each second, so that its one label visits every place.
func TestLabelsStayOnTheirAxis_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	b := open(t, start(t), "executions")
	b.Wait(drawn)
	b.Look(390, 844, false)
	for _, wrong := range browsertest.JS[[]string](b, `import("/ui/executions/list.js").then(({ byJob }) => {
		const wrong = [];
		for (let second = 2; second < 59; second++) {
			const to = Date.UTC(2030, 0, 1, 12, 0, second);
			const timeline = document.querySelector("main").appendChild(byJob([], { from: to - 60_000, to })[0]);
			const [axis, label] = [".scale", ".scale span"].map((part) => timeline.querySelector(part).getBoundingClientRect());
			const instant = axis.right - axis.width * second / 60;
			const hasRoom = Math.min(instant - axis.left, axis.right - instant) > label.width;
			if (label.left < axis.left || label.right > axis.right) wrong.push(second + ": the label sticks out");
			if (hasRoom && Math.abs(label.left + label.width / 2 - instant) > 1) wrong.push(second + ": the label is beside its time");
			timeline.remove();
		}
		return wrong;
	})`) {
		t.Errorf("second %s", wrong)
	}
}

func TestTheAxisOfAWeekHasDates_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	b := open(t, start(t), "executions")
	b.Wait(drawn)
	labels := browsertest.JS[string](b, `import("/ui/axis.js").then(({ scale }) =>
		scale(new Date("2030-01-01T12:00Z"), new Date("2030-01-08T12:00Z")).map(({ text }) => text).join())`)
	if !regexp.MustCompile(`^(\d Jan,)*4 Jan,5 Jan(,\d Jan)*$`).MatchString(labels) {
		t.Errorf("the labels are %s", labels)
	}
}
