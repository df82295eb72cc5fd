package agent

import "testing"

func TestHasPrivateTmp(t *testing.T) {
	for mounts, want := range map[string]bool{
		"": false,
		"35 24 8:1 / / rw,relatime - ext4 /dev/sda1 rw\n41 35 0:33 / /tmp rw,nosuid - tmpfs tmpfs rw\n": false,
		"35 24 8:1 / / rw,relatime - ext4 /dev/sda1 rw\n" +
			"612 35 8:1 /tmp/systemd-private-2f1c-orrery.service-Zk3vXe/tmp /tmp rw,relatime shared:313 - ext4 /dev/sda1 rw\n": true,
	} {
		if got := hasPrivateTmp(mounts); got != want {
			t.Errorf("%t, want %t, of\n%s", got, want, mounts)
		}
	}
}
