package dispatch

import (
	"maps"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestOneWorkerKeepsTrusted(t *testing.T) {
	if got, err := OneWorker(tasks.Target{Trusted: true}); err != nil || !got.Trusted {
		t.Errorf("OneWorker = %+v, %v, want a trusted target", got, err)
	}
}

func TestNeedsOfOmitsAmountsOfZero(t *testing.T) {
	if got := NeedsOf("gpu=0", 1); got != nil {
		t.Errorf("NeedsOf(gpu=0, 1) = %#v, want nil", got)
	}
	if got, want := NeedsOf("gpu=1,matlab=0", tasks.NoSlot), (tasks.Resources{tasks.GPU: 1, Beside: 1}); !maps.Equal(got, want) {
		t.Errorf("NeedsOf(gpu=1,matlab=0, NoSlot) = %v, want %v", got, want)
	}
}
