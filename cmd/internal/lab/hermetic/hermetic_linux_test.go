package hermetic

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// surroundings prints what a child of a test inherits. Bits 1 and 2 of SigIgn are SIGHUP and SIGINT.
const surroundings = `echo "umask $(umask), ignored $((0x$(sed -n 's/^SigIgn:\s*//p' /proc/self/status) & 3)), zone $(date +%Z)"; env`

func TestTheCallerLeavesNoTrace(t *testing.T) {
	if os.Getenv("LIVE_LOGS") == "surroundings" {
		child := exec.Command("sh", "-c", surroundings)
		child.Stdout = os.Stdout
		if err := child.Run(); err != nil {
			t.Fatal(err)
		}
		return
	}
	home := t.TempDir()
	caller := exec.Command(
		"sh",
		"-c",
		`umask 077; trap "" HUP INT; exec "$@"`,
		"sh",
		os.Args[0],
		"-test.paniconexit0",
		"-test.run=^"+t.Name()+"$",
	)
	caller.Env = append(os.Environ(), restarted+"=", "LIVE_LOGS=surroundings",
		"HOME="+home, "XDG_CONFIG_HOME="+os.Getenv("HOME"),
		"TZ=Asia/Tokyo", "LC_ALL=tr_TR", "CI=true", "TERM=dumb",
		"KUBECONFIG="+home, "KUBERNETES_SERVICE_HOST=127.0.0.1",
		"ORRERY_TOKEN=mine", "https_proxy=http://127.0.0.1:1", "RAPID_SEED=7")
	out, err := caller.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, want := range []string{
		"umask 0022, ignored 0, zone UTC\n",
		"\nRAPID_SEED=7\n",
		"\nGOCACHE=" + os.Getenv("GOCACHE") + "\n",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("no %q in:\n%s", want, out)
		}
	}
	for _, trace := range []string{
		"HOME=" + home, "XDG_CONFIG_HOME=", "LC_ALL=", "CI=", "TERM=", "ORRERY_TOKEN=", "https_proxy=",
		"KUBECONFIG=", "KUBERNETES_",
	} {
		if strings.Contains(string(out), "\n"+trace) {
			t.Errorf("the child inherits %s", trace)
		}
	}
}
