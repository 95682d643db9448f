package local

import (
	"fmt"

	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// CacheTag is the name of the file that marks a directory as a cache (see decide.InCache).
const CacheTag = "CACHEDIR.TAG"

// Comparison holds three versions of one file: the one that was sent to the task, the local one,
// and the task's result. Any of them may be nil.
type Comparison struct {
	Sent              *filetree.Former
	Present, Arriving *File
	Path              string // the absolute path of the local file

	Ledger   *ledger.Ledger
	Delivery *ledger.Delivery // the delivery that Arriving is part of
}

// Holds reports whether a fact is true. It handles the facts that mean the same for every kind of
// result. The caller must answer the others, for which Holds may panic.
func (c *Comparison) Holds(fact decide.Fact) bool {
	switch fact {
	case decide.Absent:
		return c.Present == nil
	case decide.WasSent:
		return c.Sent != nil
	case decide.ArrivesAsSent:
		return c.Arriving.Is(c.Sent)
	case decide.OnlyExtended:
		return c.Arriving.extends(c.Sent)
	case decide.ArrivesAsPointer:
		return c.arrivingPointer() != nil
	}
	return c.Present != nil && c.holdsForPresent(fact)
}

func (c *Comparison) holdsForPresent(fact decide.Fact) bool {
	switch fact {
	case decide.IsDirectory:
		return c.Present.IsDir()
	case decide.AsArriving:
		return c.Present.Equals(c.Arriving)
	case decide.AsSent:
		return c.Present.Is(c.Sent)
	case decide.AsDelivered:
		return c.maker() != nil
	case decide.MadeByJob:
		return c.maker() != nil && !c.maker().IsEdit
	case decide.FromOtherTask:
		return c.maker() != nil && c.maker().Task != c.Delivery.Task
	case decide.FromNewerJob:
		return c.maker() != nil && c.maker().SentAt.After(c.Delivery.SentAt)
	case decide.HasAddition:
		_, hasBegun := c.Ledger.Addition(c.Delivery.Task, c.Path)
		return hasBegun && c.Present.Mode().IsRegular() && c.Arriving.extends(c.Sent)
	case decide.OpenForAppending:
		return c.Present.HasWriter() && fsutil.IsOnlyAppended(c.Present.FileInfo)
	case decide.IsTorn:
		return c.Present.isRemnantOf(c.Arriving)
	case decide.HasArrivingMode:
		return c.Present.HasMode(c.Arriving.Mode())
	case decide.IsLinkForFile:
		return c.Present.IsLink() && c.Sent != nil && c.Sent.Mode.IsRegular()
	case decide.OpenForWriting:
		return c.Present.HasWriter()
	case decide.PointsToPresent:
		return c.arrivingPointer().pointsTo(c.Present)
	case decide.PresentIsData:
		return c.Present.Mode().IsRegular() && c.Present.pointer() == nil
	}
	panic(fmt.Sprint("local: a rule needs the fact ", fact, ", which its kind of result does not answer"))
}

func (c *Comparison) maker() *ledger.Maker { return c.Present.Maker(c.Ledger) }
