package wire

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

var testProspect = Prospect{Phase: tasks.PhaseInputs, Movable: true, ArrivedBytes: 1, TotalBytes: 2, Left: time.Second}

func (r *recorder) Move(_ *Link, k Key) { r.add("move %s", keyList([]Key{k})) }

func TestProspectBelongsToOneStepOfItsAttempt(t *testing.T) {
	var l Link
	body := appendPhase(nil, testKey(1), testProspect)[headerBytes:]

	l.handlePhase(body)
	if first, second := l.takeProspect(testKey(1)), l.takeProspect(testKey(1)); first != testProspect || second != (Prospect{}) {
		t.Errorf("two steps got %+v and %+v, want %+v and nothing", first, second, testProspect)
	}

	l.handlePhase(body)
	if got := l.takeProspect(testKey(2)); got != (Prospect{}) {
		t.Errorf("another attempt got %+v, want nothing", got)
	}
}

func TestSpeedFrameKeepsItsBytes(t *testing.T) {
	const want = "000000083b0000000000000102"
	if got := hex.EncodeToString(appendSpeed(nil, 258)); got != want {
		t.Errorf("speed is %s, want %s", got, want)
	}
}
