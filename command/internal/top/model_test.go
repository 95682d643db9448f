package top

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestNeedsOnlyVisibleParts(t *testing.T) {
	m := newModel(nil)
	if r := m.nextRequest(noon); !r.info || !r.members || r.runs != leastRuns || !r.run.IsZero() {
		t.Errorf("the first request is %+v", r)
	}
	m = busyPool()
	m.draw(newScreen(80, 24), noon)
	if r := m.nextRequest(noon.Add(askEvery / 2)); !r.empty() {
		t.Errorf("half a second later: %+v, want nothing", r)
	}
	later := noon.Add(askEvery)
	if r := m.nextRequest(later); r.info || !r.members || r.runs != leastRuns || r.run != id(2, 0) {
		t.Errorf("a second later: %+v", r)
	}
	m.handleKey("?", later)
	if r := m.nextRequest(later); !r.empty() {
		t.Errorf("with help on the screen: %+v, want nothing", r)
	}
	m = failingPool()
	if r := m.nextRequest(later); !r.run.IsZero() {
		t.Errorf("the tasks of a run that has ended are requested again: %+v", r)
	}
}

func TestSlowAnswersReduceRequests(t *testing.T) {
	m := idlePool()
	m.storeAnswer(&answer{request: request{members: true}, cost: [numPanes]time.Duration{paneMembers: 200 * time.Millisecond}}, noon)
	if r := m.nextRequest(noon.Add(5 * time.Second)); r.members {
		t.Error("members are requested after 5 s, and an answer took 0.2 s")
	}
	if r := m.nextRequest(noon.Add(6 * time.Second)); !r.members {
		t.Error("members are not requested after 6 s")
	}
}

func TestInfoIsRequestedAfterReconnect(t *testing.T) {
	m := idlePool()
	m.noAnswer(errors.New("gone"), noon)
	if r := m.nextRequest(noon.Add(askEvery)); !r.info {
		t.Errorf("after the agent was away the request is %+v, want info too", r)
	}
}

func TestRetryNeedsConfirmation(t *testing.T) {
	m := failingPool()
	m.handleKey("r", noon)
	if m.ask == nil || !strings.HasPrefix(m.ask.text, "Retry ") || !strings.HasSuffix(m.ask.text, ")?") {
		t.Fatalf("the question is %+v", m.ask)
	}
	m.handleKey("y", noon)
	if w := m.wishes; len(w) != 1 || !w[0].again {
		t.Errorf("the wishes are %+v, want one retry", w)
	}
}

func TestCancelNeedsConfirmation(t *testing.T) {
	m := busyPool()
	m.handleKey("c", noon)
	if want := "Cancel 30 tasks of job"; m.ask == nil || !strings.HasPrefix(m.ask.text, want) || !strings.Contains(m.ask.text, "4 running, 26 queued") {
		t.Fatalf("the question is %+v, want %q…", m.ask, want)
	}
	m.handleKey("Esc", noon)
	if c := m.wishes; len(c) != 0 {
		t.Errorf("after escape %v are cancelled", c)
	}
	m.handleKey("c", noon)
	m.handleKey("Enter", noon)
	if c := m.wishes; len(c) != 1 || c[0].id != id(2, 0) {
		t.Errorf("after enter %v are cancelled, want the run", c)
	}
	m = failingPool()
	if m.handleKey("c", noon); m.ask != nil || !strings.Contains(m.notice, "has finished") {
		t.Errorf("a run that has ended: question %+v, notice %q", m.ask, m.notice)
	}
}

func TestSelectionStaysWithItsRow(t *testing.T) {
	m := busyPool()
	m.handleKey("Down", noon)
	was := m.run().Run
	var runs []api.RunSummary
	for _, r := range m.lists[paneRuns].rows {
		runs = append(runs, *r.(*run).RunSummary)
	}
	for i := range 5 {
		runs = append(runs, api.RunSummary{Run: id(5+i, 0), Count: 1, Running: 1, Command: "new"})
	}
	m.storeAnswer(&answer{request: request{runs: 20}, runs: runs}, noon)
	if got, n := m.run().Run, len(m.lists[paneRuns].rows); got != was || n != 7 {
		t.Errorf("%v of %d runs is selected, want %v of 7", got, n, was)
	}
}

func TestTasksOrder(t *testing.T) {
	m := busyPool()
	over := *m.overview
	over.Tasks = slices.Clone(over.Tasks)
	over.Tasks[39].State = tasks.StateLost
	m.storeAnswer(&answer{request: request{run: over.Run}, overview: &over}, noon)
	var got []string
	for _, r := range m.lists[paneTasks].rows[:6] {
		k := r.(*task)
		got = append(got, fmt.Sprintf("%s %d %v", k.State, k.Index, k.slow))
	}
	want := []string{"lost 39 false", "running 13 true", "running 12 true", "running 11 true", "running 10 true", "queued 14 false"}
	if !slices.Equal(got, want) {
		t.Errorf("the first tasks are %v, want %v", got, want)
	}
}

func TestRateUsesRecentSamples(t *testing.T) {
	p := newPace(noon)
	for s := range 60 {
		p.rate(noon.Add(time.Duration(s)*time.Second), min(s, 30)*10)
	}
	if r := p.rate(noon.Add(time.Minute), 300); r != 0 {
		t.Errorf("30 s after the last task ended the rate is %v, want 0", r)
	}
	p = newPace(noon)
	for s := range 21 {
		p.rate(noon.Add(time.Duration(s)*time.Second), s*10)
	}
	if r := p.rate(noon.Add(20*time.Second), 200); r != 10 {
		t.Errorf("with 10 tasks a second the rate is %v", r)
	}
}

func TestTailStripsEscapes(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"colours", "\x1b[1;31mred\x1b[0m\n", "red"},
		{"progress", "1%\r2%\r3%\r\ndone\n", "3%|done"},
		{"title", "\x1b]0;title\x07a\x1b]0;title\x1b\\b\n", "ab"},
		{"charset", "\x1b(Bx\n", "x"},
		{"open string", "\x1b]0;for ever\nnext\n", "|next"},
		{"unfinished line", "a\nprompt: ", "a|prompt: "},
	} {
		for _, step := range []int{1, len(c.in)} {
			tail := newTail()
			for i := 0; i < len(c.in); i += step {
				tail.write(false, []byte(c.in[i:i+step]))
			}
			lines, _, _ := tail.read(0, 100)
			var got []string
			for _, l := range lines {
				got = append(got, l.text)
			}
			if s := strings.Join(got, "|"); s != c.want {
				t.Errorf("%s, %d bytes at once: %q, want %q", c.name, step, s, c.want)
			}
		}
	}
}

func TestTailDropsOldestLines(t *testing.T) {
	tail := newTail()
	for i := range 5 * maxLines {
		tail.write(false, fmt.Appendf(nil, "%d\n", i))
	}
	lines, first, end := tail.read(0, 1)
	if end != 5*maxLines || end-first < maxLines || end-first > 2*maxLines || lines[0].text != fmt.Sprint(first) {
		t.Errorf("kept are lines %d to %d, the first is %q", first, end, lines[0].text)
	}
}

func BenchmarkDraw(b *testing.B) {
	members := make([]api.Member, 1000)
	for i := range members {
		members[i] = worker(fmt.Sprintf("n%04d", i), i%5, 4, 1)
	}
	m := busyPool()
	m.storeAnswer(&answer{request: request{members: true}, members: members}, noon)
	s := newScreen(120, 40)
	b.ReportAllocs()
	for b.Loop() {
		m.draw(s, noon)
	}
}

func TestCancelledRunIsStopping(t *testing.T) {
	rows := newModel(nil).runsOf([]api.RunSummary{{Count: 2, Running: 2, Several: true, Stopping: true}}, noon)
	if cells := rows[0].cells(noon); !slices.Contains(cells, "stopping") {
		t.Errorf("the cells are %q, want one that says stopping", cells)
	}
}

func TestTimeLeftOmitsHolds(t *testing.T) {
	for _, wasWatched := range []bool{false, true} {
		m := newModel(nil)
		list := []api.RunSummary{{Count: 600, Done: 60, Queued: 540, StartedAt: &api.Time{Time: noon}}}
		if wasWatched {
			m.runsOf(list, noon.Add(time.Minute))
		}

		now := noon.Add(time.Hour)
		list[0].HeldSeconds = 59 * 60
		if got := m.runsOf(list, now)[0].detail(now); !strings.Contains(got, "about 9m00s left") {
			t.Errorf("watched before the hold: %v; the detail is %q, want 9m00s left", wasWatched, got)
		}
	}
}
