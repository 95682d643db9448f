package budget

import (
	"sync"
	"testing"
)

func TestIdleProcessGivesWayLast(t *testing.T) {
	inRig(t, 100, func(r *rig) {
		r.SetIdleProcesses(sync.OnceFunc(r.dirs.hold("warm", 10)))
		r.files.use("unused", 10)

		r.MakeRoom(1)
		r.want("warm")

		r.MakeRoom(1)
		r.want("")
	})
}
