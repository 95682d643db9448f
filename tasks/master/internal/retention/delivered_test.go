package retention

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/uptime"
)

const mib = 1 << 20

// disk is all that a Store uses. It knows the files by name.
type disk struct {
	*Store
	files []string
}

func (*disk) Retained(*Item)                                      {}
func (*disk) Removing(*Item, tasks.Removal)                       {}
func (*disk) Overdue([]*Item)                                     {}
func (*disk) IsLastRun(*Item) bool                                { return false }
func (*disk) RemoveCheckpoints(tasks.ID)                          {}
func (*disk) Producers(func(tasks.ID) bool)                       {}
func (*disk) RemoveUnreadOutput(int64, tasks.RemovalReason) int64 { return 0 }
func (*disk) Go(func(context.Context))                            {}
func (*disk) OutputBytes() int64                                  { return 0 }
func (*disk) RemoveOutput(_, _ tasks.ID)                          {}
func (*disk) Write(func(error), ...journal.Record)                {}
func (*disk) Hold(*tasks.Content)                                 {}
func (*disk) Release(*tasks.Content)                              {}

func (d *disk) Discard(c *tasks.Content) {
	i := slices.Index(d.files, c.Blob)
	d.files = slices.Delete(d.files, i, i+1)
}

// end adds a detached run with one file.
func (d *disk) end(name string, mibs int64) *Item {
	e := &Item{ID: tasks.ID{name[0]}, Tasks: []tasks.ID{{name[0], 1}}, Durable: true, Unfetched: true, EndedAt: d.cfg.Clock.Now() + 1}
	e.AddFile(e.Tasks[0], record.File{Blob: name, Size: mibs * mib})

	d.files = append(d.files, name)
	d.Add(e, false)
	return e
}

func (d *disk) pass(age time.Duration) {
	time.Sleep(age)
	d.Review()
}

func TestDeliveredFilesStayUntilTheirRoomIsNeeded(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(d *disk, a *Item)
		want string
	}{
		"there is room":           {func(d *disk, _ *Item) { d.end("c", 4) }, "a b c"},
		"the oldest gives way":    {func(d *disk, _ *Item) { d.end("c", 5) }, "b c"},
		"their time is over":      {func(d *disk, _ *Item) { d.pass(2 * time.Hour) }, ""},
		"a client removes a run":  {func(d *disk, a *Item) { d.DisposeAgain(a.ID, Removed) }, "b"},
		"a client removes a task": {func(d *disk, a *Item) { d.DisposeAgain(a.Tasks[0], Removed) }, "b"},
		"a full disk leaves needed files": {func(d *disk, _ *Item) {
			d.end("c", 1)
			d.Fetched(d.end("d", 1), DeliveredToOther)
			d.RemoveBulk(d.DeliveredStock().Take(100*mib), tasks.RemovedForDisk)
		}, "c"},
		"a colleague shortens nothing": {func(d *disk, _ *Item) {
			d.Fetched(d.end("c", 50), DeliveredToOther)
			d.pass(rules.ReaderAge - time.Hour)
		}, "c"},
		"the owner never comes": {func(d *disk, _ *Item) {
			d.Fetched(d.end("c", 1), DeliveredToOther)
			d.pass(rules.ReaderAge + time.Hour)
		}, ""},
		"the owner follows a colleague": {func(d *disk, _ *Item) {
			c := d.end("c", 50)
			d.Fetched(c, DeliveredToOther)
			d.DisposeAgain(c.ID, DeliveredToOwner)
		}, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := &disk{}
				d.Store = New(Config{Owner: d, Journal: d, Contents: d, Clock: uptime.New()}, rules.Limits{Age: time.Hour, Tasks: 100, Bytes: 10 * mib})

				a := d.end("a", 3)
				d.Fetched(a, DeliveredToOwner)
				d.Fetched(d.end("b", 3), DeliveredToOwner)
				c.do(d, a)

				if got := strings.Join(d.files, " "); got != c.want {
					t.Errorf("the disk has %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestKeptChangesGiveWayAtOnce(t *testing.T) {
	for name, wantLeft := range map[string]int{project.KeptChanges: 0, "result": 1} {
		synctest.Test(t, func(t *testing.T) {
			d := &disk{files: []string{"a"}}
			d.Store = New(Config{Owner: d, Journal: d, Contents: d, Clock: uptime.New()}, rules.Limits{Age: time.Hour, Tasks: 100, Bytes: 10 * mib})

			e := &Item{ID: tasks.ID{1}, Tasks: []tasks.ID{{1, 1}}, HasFailed: true}
			e.AddOutputs(e.Tasks[0], []tasks.OutputFile{{Name: name, Content: tasks.Content{Blob: "a", Size: mib}}})
			d.Add(e, false)
			d.MakeRoom(rules.Shortage{Bytes: 1}, mib)

			if len(d.files) != wantLeft {
				t.Errorf("a full disk leaves %d files named %s, want %d", len(d.files), name, wantLeft)
			}
		})
	}
}
