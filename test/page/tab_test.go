package page

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/cdproto/profiler"
)

// tab is a Browser whose errors end the test.
type tab struct {
	t      *testing.T
	b      *Browser
	clicks int

	expected []string // see expectErrors
}

// newTab starts a browser with the window of a small laptop. It skips the test if the browser is not installed.
func newTab(t *testing.T, open func(context.Context) (*Browser, error)) *tab {
	t.Helper()
	b, err := open(context.WithoutCancel(t.Context())) // Close needs the browser
	if errors.Is(err, ErrNoBrowser) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	p := &tab{t: t, b: b}
	t.Cleanup(p.checkConsole)
	p.must(b.Look(1366, 660, "light"))
	return p
}

func (p *tab) must(err error) {
	p.t.Helper()
	if err != nil {
		p.shoot("failure")
		text, _ := p.b.Eval(`location.href + '\n' + document.body.innerText.replace(/\s+/g, ' ').slice(0, 3000) + '\nfailed requests: ' +
			performance.getEntriesByType('resource').filter((r) => r.responseStatus < 200 || r.responseStatus > 299).map((r) => r.name)`)
		p.t.Fatalf("%v\nthe page shows:\n%s", err, text)
	}
}

// shoot saves a picture of the window, which go test -artifacts keeps.
func (p *tab) shoot(name string) {
	png, err := p.b.Picture()
	if err == nil {
		err = os.WriteFile(filepath.Join(p.t.ArtifactDir(), name+".png"), png, 0o644)
	}
	if err != nil {
		p.t.Log(err)
	}
}

func (p *tab) click(selector, text string) {
	p.t.Helper()
	p.clicks++
	p.must(p.b.Click(selector, text))
}

func (p *tab) press(keys string) { p.t.Helper(); p.must(p.b.Press(keys)) }

func (p *tab) focus(selector, text string) {
	p.t.Helper()
	p.must(p.b.Wait(Find(selector, text) + ".focus() ?? true"))
}

func (p *tab) write(selector, text string) {
	p.t.Helper()
	p.focus(selector, "")
	p.press(text)
}

func (p *tab) reload() {
	p.t.Helper()
	p.text("(window.old = true, location.reload())")
	p.must(p.b.Wait("!window.old"))
}

// sees waits until a visible element contains a text.
func (p *tab) sees(selector, text string) { p.t.Helper(); p.must(p.b.Wait(Find(selector, text))) }

// lacks waits until no visible element contains a text.
func (p *tab) lacks(selector, text string) {
	p.t.Helper()
	p.must(p.b.Wait("!" + Find(selector, text)))
}

// hasFocus waits until an element has the focus.
func (p *tab) hasFocus(selector, text string) {
	p.t.Helper()
	p.must(p.b.Wait("document.activeElement === " + Find(selector, text)))
}

// text returns the value of a JavaScript expression.
func (p *tab) text(js string) string {
	p.t.Helper()
	s, err := p.b.Eval(js)
	p.must(err)
	return s
}

func (p *tab) number(js string) float64 {
	p.t.Helper()
	f, err := strconv.ParseFloat(p.text(js), 64)
	p.must(err)
	return f
}

// downloaded waits until the browser has saved a file of a size, and returns its contents. It removes the file.
func (p *tab) downloaded(pattern string, size int) string {
	p.t.Helper()
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		names, _ := filepath.Glob(filepath.Join(p.b.Downloads(), pattern))
		for _, name := range names {
			if b, _ := os.ReadFile(name); len(b) == size {
				os.Remove(name)
				return string(b)
			}
		}
	}
	files, _ := os.ReadDir(p.b.Downloads())
	p.must(fmt.Errorf("the downloads are %v; want %s with %d bytes", files, pattern, size))
	return ""
}

// cost is CPU time of the main thread of a page in milliseconds. script is all but layout and style, which is an
// upper bound: Chromium's own figure for scripts is too low for code that runs after an await.
type cost struct{ script, all float64 }

// measure returns the cost of a page in Chromium during f.
func (p *tab) measure(f func()) cost {
	p.t.Helper()
	d := p.b.driver.(*chromium)
	_, err := call(d, performance.Enable, performance.EnableParams{TimeDomain: "threadTicks"})
	p.must(err)
	read := func() map[string]float64 {
		r, err := call(d, performance.GetMetrics, cdp.Empty{})
		p.must(err)
		values := map[string]float64{}
		for _, m := range r.Metrics {
			values[m.Name] = m.Value * 1000
		}
		return values
	}
	before := read()
	f()
	after := read()
	_, err = call(d, performance.Disable, cdp.Empty{})
	p.must(err)
	if after["NavigationStart"] != before["NavigationStart"] { // a new page counts from 0
		before = nil
	}
	spent := func(name string) float64 { return after[name] - before[name] }
	return cost{spent("TaskDuration") - spent("LayoutDuration") - spent("RecalcStyleDuration"), spent("TaskDuration")}
}

// profile returns how long scripts run in Chromium during f, with the garbage collection and layout that they
// cause. It is real time, so it grows with the load of the machine.
func (p *tab) profile(f func()) time.Duration {
	p.t.Helper()
	d := p.b.driver.(*chromium)
	_, err := call(d, profiler.Enable, cdp.Empty{})
	p.must(err)
	_, err = call(d, profiler.Start, cdp.Empty{})
	p.must(err)
	f()
	r, err := call(d, profiler.Stop, cdp.Empty{})
	p.must(err)
	var script, all float64
	for _, n := range r.Profile.Nodes {
		all += float64(n.HitCount)
		if name := n.CallFrame.FunctionName; name != "(program)" && name != "(idle)" {
			script += float64(n.HitCount)
		}
	}
	return time.Duration((r.Profile.EndTime-r.Profile.StartTime)*script/all) * time.Microsecond
}

func medians(costs []cost) string {
	var script, all []float64
	for _, c := range costs {
		script, all = append(script, c.script), append(all, c.all)
	}
	slices.Sort(script)
	slices.Sort(all)
	return fmt.Sprintf("CPU time on median: %.0f ms of the main thread without layout and style, %.0f ms with them", script[len(costs)/2], all[len(costs)/2])
}

// fitsPhone checks that the view needs no horizontal scrolling in a narrow window.
func (p *tab) fitsPhone() {
	p.t.Helper()
	p.must(p.b.Look(360, 660, "dark"))
	p.must(p.b.Wait(`[...document.querySelectorAll('html, section, .whole, .one, .list')].every((e) => e.scrollWidth <= e.clientWidth + 1)`))
	p.shoot("phone")
	p.must(p.b.Look(1366, 660, "light"))
}
