package master

import (
	"hash/crc32"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// announce tells w that it will probably get t, so that it can fetch the inputs. A task whose spec is invalid fails
// when it is offered.
func (t *task) announce(w *worker) {
	if w.link == nil {
		return
	}

	spec, err := t.offeredSpec()
	if err != nil {
		return
	}
	what, err := wire.DecodeTask(spec)
	if err != nil {
		return
	}

	dropInlineContents(&what)

	// w may never get the task.
	what.SecretEnv = nil
	inherited.Copy(&what, &tasks.Task{})
	w.link.SendAnnounce(t.ID, wire.AppendOffered(nil, &what))
}

// withdraw tells w that it will not get t, or that t has left it.
func (t *task) withdraw(w *worker) {
	if w.link != nil {
		w.link.SendAnnounce(t.ID, nil)
	}
}

// dropInlineContents removes the inline contents from t, because they are sent with the offer
// anyway.
func dropInlineContents(t *tasks.Task) {
	t.Inputs = slices.DeleteFunc(t.Inputs, func(in tasks.Input) bool { return in.Blob == "" })
	for _, c := range []*tasks.Content{t.Stdin, t.Content, t.Tree} {
		if c != nil {
			c.Inline = nil
		}
	}
}

// digestOf returns the value of schedule.Task.Inputs for the contents of a task. A collision only means that the
// inputs of one task are not fetched ahead.
func digestOf(cs []*tasks.Content) uint16 {
	var sum uint32
	for _, c := range cs {
		if c.Size != execution.StreamSize {
			sum = crc32.Update(sum, crc32.IEEETable, []byte(c.Blob))
		}
	}
	return uint16(sum)
}
