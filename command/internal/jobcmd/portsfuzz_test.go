package jobcmd

import (
	"fmt"
	"testing"
)

// FuzzPorts checks that accepted ports are in range, and survive a round trip.
func FuzzPorts(f *testing.F) {
	for _, s := range []string{"80", "0:65535", "65536", "a:1:2"} {
		f.Add(s)
	}

	f.Fuzz(func(t *testing.T, s string) {
		var o, again forwardOptions
		if o.parsePorts(s) != nil {
			return
		}
		if o.remote < 1 || max(o.local, o.remote) > 65535 {
			t.Errorf("%q is read as %d:%d", s, o.local, o.remote)
		}

		err := again.parsePorts(fmt.Sprintf("%d:%d", o.local, o.remote))
		if err != nil || again.local != o.local || again.remote != o.remote {
			t.Errorf("%q came back as %d:%d, %v", s, again.local, again.remote, err)
		}
	})
}
