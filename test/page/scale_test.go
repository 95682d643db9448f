package page

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/ui"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/test/harness/apitest"
)

const (
	manyMembers = 1000
	manyTasks   = 100_000
)

// crowd stands in for an agent with many members and one run of many tasks.
type crowd struct {
	*apitest.Backend
	members []api.Member
	tasks   []tasks.Result
	run     master.Summary
}

func newCrowd(t *testing.T) *crowd {
	c := &crowd{Backend: apitest.New(t, func(context.Context, *execution.Attempt) tasks.Outcome { return tasks.Outcome{} })}
	for i := range manyMembers {
		c.members = append(c.members, api.Member{ID: fmt.Sprintf("node%022d", i), Name: fmt.Sprintf("worker-%d", i), Addr: "10.0.0.1", Port: 44201, Roles: []string{"worker"}, Status: "alive", Available: i%50 != 0,
			Slots: 8, Busy: i % 9, Data: json.RawMessage(`{"zone":"north","rack":` + strconv.Itoa(i/40) + `}`), Facts: json.RawMessage(`{"os":"linux","arch":"amd64","cpus":8,"memory":67557654528,"hostname":"h","load":3.5}`)})
	}
	c.members[501].Facts = json.RawMessage(`{"cpus":2,"load":26}`)
	ids, err := taskid.NewGenerator("aaaaaaaa")
	if err != nil {
		t.Fatal(err)
	}
	run, began := ids.Next(), time.Now().Add(-10*time.Minute)
	for i := range manyTasks {
		r := tasks.Result{ID: ids.Next(), Run: run, Index: i, Kind: tasks.Command, State: tasks.StateDone, Worker: c.members[i%manyMembers].Name, WorkerID: c.members[i%manyMembers].ID, Attempt: 1,
			QueuedAt: began, Line: "resize part-" + strconv.Itoa(i), Input: "part-" + strconv.Itoa(i)}
		r.Started = began.Add(time.Duration(i) * 5 * time.Millisecond)
		r.Finished = r.Started.Add(4 * time.Second)
		r.FinishedAt = r.Finished
		if i%1000 == 7 {
			r.State, r.Code, r.Exit, r.LastLine = tasks.StateFailed, tasks.Exit, 4, "cannot read part-"+strconv.Itoa(i)
		}
		c.tasks = append(c.tasks, r)
	}
	c.run = master.Summary{Run: run, Name: "resize", Line: "resize {}", Several: true, Counts: master.Counts{Done: manyTasks - manyTasks/1000, Failed: manyTasks / 1000}, QueuedAt: began, StartedAt: began, FinishedAt: time.Now()}
	return c
}

func (c *crowd) APIMembers() []api.Member { return c.members }

// Runs lists the run of many tasks, and fills the list with other runs.
func (c *crowd) Runs(limit int) []master.Summary {
	list := []master.Summary{c.run}
	for i := range limit - 1 {
		at := c.run.QueuedAt.Add(-time.Minute)
		list = append(list, master.Summary{Run: taskid.Plus(c.run.Run, 2*manyTasks+i), Line: "true", Counts: master.Counts{Done: 1}, QueuedAt: at, StartedAt: at, FinishedAt: at})
	}
	return list
}

func (c *crowd) Overview(tasks.ID) (master.Summary, []tasks.Result, error) {
	return c.run, c.some(c.tasks, []tasks.State{tasks.StateFailed}, 1000), nil
}

// some returns the first tasks of a list that are in one of the states.
func (c *crowd) some(list []tasks.Result, states []tasks.State, limit int) (some []tasks.Result) {
	for _, r := range list {
		if len(some) < limit && (len(states) == 0 || slices.Contains(states, r.State)) {
			some = append(some, r)
		}
	}
	return some
}

func (c *crowd) at(id tasks.ID) int {
	i, _ := slices.BinarySearchFunc(c.tasks, id, func(r tasks.Result, id tasks.ID) int { return r.ID.Compare(id) })
	return i
}

func (c *crowd) Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return c.some(c.tasks[c.at(taskid.Follow(after)):], states, limit)
}

func (c *crowd) NewestTasks(_ tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return c.TasksBefore(taskid.Follow(c.tasks[manyTasks-1].ID), states, limit)
}

func (c *crowd) TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	list := c.tasks[:c.at(before)]
	return c.some(list[max(0, len(list)-limit):], states, limit)
}

// TestALargePool measures how fast the page shows 1000 members, 100,000 tasks and an event. It only
// logs the values, because they depend on the machine.
func TestALargePool(t *testing.T) {
	c := newCrowd(t)
	l, err := server.ListenTCP(t.Context(), netip.MustParseAddrPort("127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	codes := &server.Codes{}
	srv := api.NewServer(server.NewHandler(c, server.Options{Token: "token", Hosts: []string{l.Addr().String()}, Page: ui.Handler(), Codes: codes}))
	go srv.Serve(l)
	t.Cleanup(func() { srv.Close() })
	p := newTab(t, Open)
	p.expectErrors("status of 404") // the crowd only lists its tasks
	b := p.b

	// The first time includes the start of a browser process for the site. Later loads do not.
	for _, how := range []string{"opened", "loaded again"} {
		var shown []float64
		var costs []cost
		for range 5 {
			address := "http://" + l.Addr().String()
			if how == "opened" {
				p.must(b.Go("about:blank"))
				address = api.PageURL(address, codes.New(nil))
			}
			costs = append(costs, p.measure(func() {
				p.must(b.Go(address))
				p.must(b.Wait("performance.getEntriesByName('first view').length"))
			}))
			shown = append(shown, p.number("performance.getEntriesByName('first view')[0].startTime"))
		}
		slices.Sort(shown)
		t.Logf("%s, the first view of %d members is there after %.0f ms on median, %.0f to %.0f; %s", how, manyMembers, shown[2], shown[0], shown[4], medians(costs))
	}
	p.sees("#wrong", "slow: load 26 on 2 CPUs")
	p.sees("#wrong .cause", "100 × exit 4: cannot read part-…")
	p.sees("#wrong .warn", "failed") // one failure in a thousand is not red
	p.shoot("first")
	if n := p.number("document.querySelectorAll('.row').length"); n > 60 {
		t.Errorf("%.0f rows were made, want only the visible ones", n)
	}

	p.click("nav a", "Events")
	var late []float64
	for i := range 20 {
		name := fmt.Sprintf("probe.n%d", i)
		ready := make(chan float64)
		go func() {
			ready <- p.number(fmt.Sprintf(`new Promise((done) => {
				const look = () => document.querySelector('.events .row')?.textContent.includes(%q) ? done(Date.now()) : setTimeout(look, 2);
				look(); })`, name))
		}()
		time.Sleep(100 * time.Millisecond) // until the page waits for events
		sent := float64(time.Now().UnixMicro()) / 1000
		c.Feed().Append(api.Event{Event: name, From: "x"})
		late = append(late, <-ready-sent)
	}
	slices.Sort(late)
	t.Logf("an event is shown after %.0f ms on median, %.0f at most", late[10], late[19])

	began := time.Now()
	p.click("nav a", "Jobs")
	p.sees(".tasks .row", "part-99999")
	t.Logf("the last of %d tasks are there after %s", manyTasks, time.Since(began).Round(time.Millisecond))
	p.click(".runs .row", "resize")
	p.sees(".causes li", "100 ×")
	p.sees(".timeline", "showing 20,0")
	p.shoot("run")
	p.must(b.Wait("document.querySelector('.tasks').scrollHeight > 15000"))
	began = time.Now()
	p.must(b.Wait(`(() => { const e = document.querySelector('.tasks'); e.scrollTop = e.scrollHeight; return e.scrollHeight > 5000 * 32; })()`))
	t.Logf("5000 of them were scrolled through in %s, with %.0f rows", time.Since(began).Round(time.Millisecond), p.number("document.querySelectorAll('.tasks .row').length"))

	// The search and the address reach tasks that the page has not loaded.
	p.write("#find", "part-31415")
	p.click(".tasks .row", "part-31415")
	p.must(b.Wait("location.hash.endsWith('/31416')"))
}
