package top

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

var update = flag.Bool("update", false, "write the screens in testdata again")

var noon = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) *api.Time { return &api.Time{Time: noon.Add(-d)} }

// id returns the id of a run, or of its n-th task.
func id(run, n int) tasks.ID { return tasks.ID{1, 2, 3, 4, 5, 15: byte(16*run + n)} }

func worker(name string, busy, slots int, load float64) api.Member {
	return api.Member{ID: "id-" + name, Name: name, Addr: "10.0.0.1", Port: 44201, Roles: []string{"worker", "master"}, Status: "alive",
		Available: true, Slots: slots, Busy: busy, Version: "1.0", Facts: json.RawMessage(fmt.Sprintf(`{"cpus":4,"load":%g}`, load))}
}

// memoryScreen is a terminal in memory.
type memoryScreen struct {
	tcell.Screen // nil
	buffer       tcell.CellBuffer
}

func newScreen(width, height int) *memoryScreen {
	s := &memoryScreen{}
	s.buffer.Resize(width, height)
	return s
}

func (s *memoryScreen) Clear()                                  { s.buffer.Fill(' ', stylePlain) }
func (s *memoryScreen) Colors() int                             { return 256 }
func (s *memoryScreen) HideCursor()                             {}
func (s *memoryScreen) ShowCursor(int, int)                     {}
func (s *memoryScreen) Size() (int, int)                        { return s.buffer.Size() }
func (s *memoryScreen) Get(x, y int) (string, tcell.Style, int) { return s.buffer.Get(x, y) }

func (s *memoryScreen) Put(x, y int, text string, style tcell.Style) (string, int) {
	return s.buffer.Put(x, y, text, style)
}

func (s *memoryScreen) FillArea(x, y, width, height int, r rune, style tcell.Style) {
	s.buffer.FillArea(x, y, width, height, r, style)
}

// String returns the text without spaces at the ends of lines.
func (s *memoryScreen) String() string {
	var b strings.Builder
	width, height := s.Size()
	for y := range height {
		line := ""
		for x := 0; x < width; {
			text, _, n := s.Get(x, y)
			line += text
			x += n
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}

// pool is a model of a pool whose agent has answered.
func pool(members []api.Member, runs []api.RunSummary, over *api.RunOverview) *model {
	m := newModel(func(t *api.TaskStatus) string {
		if t.State == tasks.StateFailed {
			return fmt.Sprintf("exit %d: %s", t.ExitCode, t.LastLine)
		}
		return t.Waits
	})
	m.storeAnswer(&answer{request: request{info: true, members: true, runs: 20}, info: api.Info{ID: "id-n1", Name: "n1", Cluster: "prod"}, members: members, runs: runs}, noon)
	if over != nil {
		m.storeAnswer(&answer{request: request{run: over.Run}, overview: over}, noon)
	}
	return m
}

func idlePool() *model {
	return pool([]api.Member{worker("n1", 0, 4, 0.1), worker("n2", 0, 4, 0)}, nil, nil)
}

func busyPool() *model {
	big := api.RunSummary{Run: id(2, 0), Name: "resize", Command: "convert {} out.png", Several: true, Count: 40, Queued: 26, Running: 4, Done: 10,
		Waits: "2 workers match, all slots busy", QueuedAt: ago(time.Minute), StartedAt: ago(time.Minute)}
	over := &api.RunOverview{RunSummary: big}
	for i := range 40 {
		t := api.TaskStatus{ID: id(2, i+1), Run: big.Run, Index: i, Kind: tasks.Command, Command: "convert", Input: fmt.Sprintf("photo%02d.jpg", i), State: tasks.StateQueued,
			Waits: big.Waits, QueuedAt: ago(time.Minute)}
		if i < 14 {
			t.State, t.Waits, t.Worker, t.Attempt = tasks.StateRunning, "", fmt.Sprintf("n%d", i%2+1), 1
			t.StartedAt = ago(time.Duration(i) * time.Second)
		}
		if i < 10 {
			t.State, t.StartedAt, t.FinishedAt = tasks.StateDone, ago(20*time.Second), ago(18*time.Second)
		}
		over.Tasks = append(over.Tasks, t)
	}
	one := api.TaskStatus{ID: id(1, 1), Run: id(1, 0), Kind: tasks.Command, Command: "backup /data", State: tasks.StateQueued, Waits: `it is for worker "n9", away`, QueuedAt: ago(time.Hour)}
	alone := api.RunSummary{Run: one.Run, Command: one.Command, Count: 1, Queued: 1, Waits: one.Waits, QueuedAt: one.QueuedAt, Task: &one}
	return pool([]api.Member{worker("n1", 4, 4, 3.9), worker("n2", 4, 4, 11)}, []api.RunSummary{alone, big}, over)
}

func failingPool() *model {
	gone, full, out := worker("n3", 1, 4, 2), worker("n4", 0, 4, 0), worker("n5", 0, 4, 0)
	gone.Status, full.Available, full.Reason, out.Available = "failed", false, "work-directory", false
	r := api.RunSummary{Run: id(3, 0), Command: "make test", Several: true, Count: 3, Failed: 1, Lost: 1, Done: 1, QueuedAt: ago(time.Hour), StartedAt: ago(time.Hour), FinishedAt: ago(59 * time.Minute)}
	over := &api.RunOverview{RunSummary: r, Tasks: []api.TaskStatus{
		{ID: id(3, 1), Run: r.Run, Index: 0, Worker: "n1", Command: "make test", State: tasks.StateDone, StartedAt: ago(time.Hour), FinishedAt: ago(59 * time.Minute)},
		{ID: id(3, 2), Run: r.Run, Index: 1, Worker: "n2", Command: "make test", State: tasks.StateFailed, ExitCode: 2, LastLine: "make: *** No rule to make target 'test'.  Stop.",
			StartedAt: ago(time.Hour), FinishedAt: ago(time.Hour - time.Second), Attempt: 7, EarlierStarts: 2},
		{ID: id(3, 3), Run: r.Run, Index: 2, Worker: "n3", Command: "make test", State: tasks.StateLost, StartedAt: ago(time.Hour), FinishedAt: ago(59 * time.Minute)},
	}}
	return pool([]api.Member{worker("n1", 0, 4, 0.3), worker("n2", 0, 4, 0), gone, full, out}, []api.RunSummary{r}, over)
}

func TestScreens(t *testing.T) {
	screens := []struct {
		name  string
		model func() *model
		keys  []string
	}{
		{"idle", idlePool, nil},
		{"busy", busyPool, nil},
		{"busy-queued", busyPool, []string{"Right", "Right", "Right", "Down"}},
		{"busy-cancel", busyPool, []string{"c"}},
		{"failing", failingPool, nil},
		{"failing-task", failingPool, []string{"Enter"}},
		{"failing-members", failingPool, []string{"Backtab"}},
		{"help", idlePool, []string{"?"}},
		{"filter", busyPool, []string{"Tab", "/", "1", "2"}},
		{"away", func() *model {
			m := busyPool()
			m.storeAnswer(&answer{request: request{members: true}, err: errors.New("nobody listens")}, noon.Add(-7*time.Second))
			return m
		}, nil},
		{"output", func() *model {
			m := busyPool()
			m.handleKey("Enter", noon)
			m.handleKey("Enter", noon)
			tail := m.output.tail
			tail.write(false, []byte("reading photo13.jpg\n10%\r20%\r\x1b[31m30%\x1b[0m\ntab\there\n"))
			tail.write(true, []byte("warning: "+strings.Repeat("no colour profile, ", 10)+"\n"))
			return m
		}, nil},
	}
	for _, c := range screens {
		for _, size := range [][2]int{{80, 24}, {120, 40}} {
			name := fmt.Sprintf("%s-%dx%d", c.name, size[0], size[1])
			t.Run(name, func(t *testing.T) {
				m := c.model()
				s := newScreen(size[0], size[1])
				m.draw(s, noon) // keys go by what is visible
				for _, k := range c.keys {
					m.handleKey(k, noon)
				}
				m.draw(s, noon)
				got := s.String()
				path := filepath.Join("testdata", name+".txt")
				if *update {
					if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
						t.Fatal(err)
					}
				}
				want, err := os.ReadFile(path)
				if err != nil {
					t.Fatal(err)
				}
				if got != string(want) {
					t.Errorf("screen:\n%s\nwant:\n%s", got, want)
				}
			})
		}
	}
}

func TestPutEscapesControlCharacters(t *testing.T) {
	evil := "a\x1b[2J\x07\r\n\tb\u202ec\x9b31m\xff\u200b\u0085e\u0301\u0301\u0301\u0301\ufe0f"
	k := worker(evil, 0, 1, 0)
	k.Reason, k.Status, k.Roles, k.Version = evil, evil, []string{"worker", evil}, evil
	task := api.TaskStatus{ID: id(1, 1), Run: id(1, 0), Name: evil, Command: evil, Input: evil, Worker: evil, State: tasks.StateRunning, Waits: evil, Error: evil}
	m := pool([]api.Member{k}, []api.RunSummary{{Run: task.Run, Name: evil, Command: evil, Count: 1, Running: 1, Waits: evil, Task: &task}}, nil)
	m.info.Name, m.info.Cluster = evil, evil
	check := func(what string) {
		t.Helper()
		s := newScreen(100, 30)
		m.draw(s, noon)
		for i := range 100 * 30 {
			text, _, _ := s.Get(i%100, i/100)
			if strings.ContainsFunc(text, func(r rune) bool {
				return r < ' ' || r >= 0x7f && r < 0xa0 || r == '\u202e' || r == '\u200b' || r == '\ufffd'
			}) || len([]rune(text)) > 1+maxMarks {
				t.Fatalf("%s: cell %d,%d is %q", what, i%100, i/100, text)
			}
		}
	}
	for _, k := range []string{"", "Tab", "Tab", "c", "Esc", "Enter"} {
		m.handleKey(k, noon)
		check(fmt.Sprint("key ", k))
	}
	m.handleKey("Tab", noon)
	m.handleKey("Tab", noon)
	m.handleKey("Enter", noon)
	if m.output == nil {
		t.Fatal("no output is shown")
	}
	tail := m.output.tail
	tail.write(false, []byte(evil))
	tail.addRemark(evil)
	check("output")
}

func TestAnySizeCanBeDrawn(t *testing.T) {
	suite.Thorough(t)
	for _, model := range []func() *model{idlePool, busyPool, failingPool} {
		for _, keys := range [][]string{nil, {"?"}, {"c"}, {"/", "x"}, {"Enter", "Enter"}} {
			m := model()
			for _, k := range keys {
				m.handleKey(k, noon)
			}
			for width := range 130 {
				for height := range 45 {
					if width%9 == 0 || height == leastHeight || width == leastWidth {
						m.draw(newScreen(width, height), noon)
					}
				}
			}
		}
	}
}

func TestWideCharactersStayInTheirColumns(t *testing.T) {
	s := newScreen(8, 1)
	g := &canvas{s, 8, 1}
	if x := g.put(0, 0, 5, "日本語", stylePlain); x != 5 {
		t.Errorf("put ended at %d, want 5", x)
	}
	g.put(5, 0, 3, "abc", stylePlain)
	if got := s.String(); got != "日本…abc\n" {
		t.Errorf("the row is %q", got)
	}
}
