package worker

import (
	"bytes"
	"log/slog"
	"math"
	"sync"
	"testing"

	"github.com/scagent/scagent/tasks/wire"
)

// spooledOutput returns the output of a detached attempt without a link. It has a spool already.
func spooledOutput(t *testing.T) *output {
	o := newOutput(key("a", 1), nil, false)
	o.overflow = &overflow{}
	o.keepsAll = true
	o.spools = &spoolDir{
		path:      t.TempDir(),
		maxBytes:  1 << 30,
		freeBytes: func() int64 { return math.MaxInt64 },
		log:       slog.New(slog.DiscardHandler),
		removals:  new(sync.WaitGroup),
	}

	o.write(wire.Stdout, bytes.Repeat([]byte("a"), wire.Window+1))
	return o
}

func TestSpooledOutputReusesItsBuffer(t *testing.T) {
	o := spooledOutput(t)
	first := &o.kept[0].B[0]

	o.write(wire.Stdout, make([]byte, wire.Window))
	if &o.kept[0].B[0] != first {
		t.Error("the output after a spill is in new memory")
	}
}

func TestPiecesInUseAreNotOverwritten(t *testing.T) {
	for name, use := range map[string]func(*output) piece{
		"checkpoint": func(o *output) piece {
			_, _, pieces, _ := o.snapshot()
			return pieces[0]
		},
		"outcome record": func(o *output) piece {
			var rec outcomeRecord
			o.record(&rec)
			return rec.Output[0]
		},
		"blocked send": func(o *output) piece {
			o.blocked = true
			return o.kept[0]
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := spooledOutput(t)
			p := use(o)

			o.write(wire.Stdout, make([]byte, 2*wire.Window))
			if string(p.B) != "a" {
				t.Errorf("the piece has become %q, want a", p.B)
			}
		})
	}
}
