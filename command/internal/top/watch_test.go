package top

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/gdamore/tcell/v3"
	"github.com/gdamore/tcell/v3/color"
	"github.com/gdamore/tcell/v3/vt"

	"github.com/scagent/scagent/agent/client"
)

// fakeScreen is a terminal without colours.
type fakeScreen struct {
	tcell.Screen
	events chan tcell.Event
	closed bool
	styles []tcell.Style // of all calls of Put
}

func (s *fakeScreen) EventQ() chan tcell.Event { return s.events }
func (s *fakeScreen) Size() (int, int)         { return 80, 24 }
func (s *fakeScreen) Colors() int              { return 0 }
func (s *fakeScreen) Clear()                   {}
func (s *fakeScreen) HideCursor()              {}
func (s *fakeScreen) Show()                    {}
func (s *fakeScreen) Fini()                    { s.closed = true }

func (s *fakeScreen) FillArea(_, _, _, _ int, _ rune, _ tcell.Style) {}

func (s *fakeScreen) Put(_, _ int, text string, style tcell.Style) (string, int) {
	s.styles = append(s.styles, style)
	return "", len(text)
}

func TestPanicRestoresTerminal(t *testing.T) {
	s := &fakeScreen{events: make(chan tcell.Event)}
	defer func() {
		if p := recover(); p != "broken" || !s.closed {
			t.Errorf("recovered %v, the screen is closed: %v", p, s.closed)
		}
	}()
	Watch(t.Context(), Config{Screen: s, Connect: func() (*client.Client, error) { panic("broken") }})
}

func TestWatchEndsWhenTerminalCloses(t *testing.T) {
	s := &fakeScreen{events: make(chan tcell.Event)}
	close(s.events)
	err := Watch(t.Context(), Config{Screen: s, Connect: func() (*client.Client, error) { return nil, errors.New("no agent") }})
	if !errors.Is(err, ErrTerminalGone) || !s.closed {
		t.Errorf("Watch = %v, the screen is closed: %v", err, s.closed)
	}
}

func TestWatchDrawsAndReadsKeys(t *testing.T) {
	t.Setenv("TERM", "xterm-256color")
	tty := vt.NewMockTerm(vt.MockOptSize{X: 80, Y: 24})
	s, err := tcell.NewTerminfoScreenFromTty(tty, tcell.OptNegotiation(false))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Init(); err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() {
		done <- Watch(t.Context(), Config{Screen: s, Connect: func() (*client.Client, error) { return nil, errors.New("日本") }})
	}()
	line := func(y vt.Row) (text string) {
		for x := range vt.Col(80) {
			text += tty.GetCell(vt.Coord{X: x, Y: y}).C
		}
		return text
	}
	for end := time.Now().Add(time.Minute); !strings.Contains(line(0), "retrying: 日本") || !strings.Contains(line(23), "q: quit"); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the first line is %q and the last one %q", line(0), line(23))
		}
	}
	tty.SendRaw([]byte("q"))
	if err := <-done; err != nil {
		t.Errorf("Watch = %v after q", err)
	}
}

func TestNoColorsWithoutColors(t *testing.T) {
	s := &fakeScreen{}
	g := &canvas{s, 1, 1}
	for _, style := range []tcell.Style{stylePlain, styleStrong, styleFaint, styleGood, styleWarn, styleBad, styleTitle, styleFocus, styleBad.Reverse(true)} {
		g.put(0, 0, 1, "x", style)
	}
	for i, l := range s.styles {
		if l.GetForeground() != color.Default || l.GetBackground() != color.Default {
			t.Errorf("style %d has colours: %+v", i, l)
		}
	}
	if len(s.styles) != 9 {
		t.Errorf("%d cells were drawn, want 9", len(s.styles))
	}
}
