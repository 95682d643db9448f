package page

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// photos fails for two of its inputs.
const photos = `case {} in 13|17) echo "cannot read photo-{}.jpg" >&2; exit 4;; esac`

func TestEachAnswerTakesAtMostTwoClicks(t *testing.T) {
	c := startCluster(t)
	c.start("w3", "-role", "worker", "-bind", "127.0.0.1:0", "-join", c.join)
	c.run("submit", "-on", "w3", "-dry-run", "true")
	c.kill("w3")
	c.fail("map", "-name", "photos", "-on", "w2", "-array", "1-20", "-shell", photos)
	c.run("submit", "-detach", "-name", "report", "-on", "w2", "-out", "report.html", "--", "sh", "-c", "echo hello >report.html")
	c.run("submit", "-detach", "-name", "backup", "-on", "w1", "-slots", "2", "-timeout", "1h", "sleep", "3000")
	c.run("submit", "-detach", "-name", "mine", "-on", "w1", "true")
	c.run("map", "-detach", "-name", "convert", "-on", "w2", "-j", "1", "-array", "1-900", "-shell", "sleep 1 # {}")
	browser := c.open()

	questions := []struct {
		name   string
		answer func(p *tab)
	}{
		{"what runs and until when", func(p *tab) {
			p.sees("#now li", "time limit 1 h, until ")
			p.sees("#now li", " left, until ")
			p.sees(".members .row", "backup")
		}},
		{"which host is ill", func(p *tab) { p.sees("#wrong li", "w3no work: it does not answer") }},
		{"what failed, why and where", func(p *tab) {
			p.sees("#wrong li", "2 × exit 4: cannot read photo-….jpg on w2")
			p.click("#wrong a", "photos")
			p.sees(".causes a", "17")
			p.shoot("run")
			p.click(".causes a", "17")
			p.sees(".output .stderr", "cannot read photo-17.jpg")
		}},
		{"why does mine wait", func(p *tab) {
			p.sees("#now .warn", `"w1"`)
			p.click(".members .name", "w1")
			p.sees(".member li", "backup")
			p.sees(".member li", "mine")
			p.shoot("host")
			p.click(".member button", "Run here…")
			p.sees(".submit .preview", "Will run on 1 worker: w1.")
		}},
		{"my files", func(p *tab) {
			p.click("#lately a", "report")
			p.click(".files button", "report.html")
			p.downloaded("report.html", len("hello\n"))
		}},
		{"run on these two hosts", func(p *tab) {
			p.click(`.members [aria-label="w1"]`, "")
			p.click(`.members [aria-label="w2"]`, "")
			p.clicks = 0 // the hosts are chosen
			p.shoot("chosen")
			p.click("#run-on", "Run on 2 hosts")
			p.press("hostname")
			p.sees(".submit .preview", "Will run on 2 workers: w1, w2.")
			p.click(".submit .main:enabled", "")
			p.sees(".tasks .row", "w2")
			p.sees(".whole .about", "1/2 done")
		}},
		{"repeat the failures", func(p *tab) {
			p.click("#wrong button", "Run 2 again…")
			p.click(".ask button", "Run 2 tasks")
			p.sees(".whole .about", "18/20 done, 2 failed")
			p.sees(".whole .about", " retr")
		}},
	}
	for _, width := range []int64{1366, 360} {
		browser.must(browser.b.Look(width, 660, "light"))
		for _, q := range questions {
			t.Run(fmt.Sprint(width, " ", q.name), func(t *testing.T) {
				p := &tab{t: t, b: browser.b}
				p.must(p.b.Go("http://" + c.http))
				q.answer(p)
				p.shoot("answer")
				if p.clicks > 2 {
					t.Errorf("the answer took %d clicks, want at most 2", p.clicks)
				}
				if wide := p.text(`[...document.querySelectorAll('html, section, dialog, .home, .hosts, .whole, .one, .list')].filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.className || e.tagName)`); wide != "" {
					t.Errorf("%s is wider than its place", wide)
				}
			})
		}
	}

	t.Run("a small laptop at 200% shows several hosts", func(t *testing.T) {
		p := &tab{t: t, b: browser.b}
		p.must(p.b.Look(683, 330, "dark"))
		p.must(p.b.Go("http://" + c.http))
		p.must(p.b.Wait("[...document.querySelectorAll('.members .row')].filter((e) => e.getBoundingClientRect().bottom <= innerHeight).length > 1"))
		p.shoot("zoom")
	})
}

func TestListsFollowTheCommands(t *testing.T) {
	c := startCluster(t)
	c.fail("map", "-name", "photos", "-on", "w2", "-array", "1-20", "-shell", photos)
	c.fail("submit", "-on", "w1", "no-such-program")
	c.fail("submit", "-on", "w1", "-timeout", "100ms", "sleep", "9")
	c.fail("submit", "-on", "w1", "--", "sh", "-c", "kill -KILL $$")
	c.run("submit", "-on", "w1", "echo", "invoice\u202efdp.exe")
	p := c.open()

	t.Run("the rules are those of top", func(t *testing.T) {
		cases, err := os.ReadFile("../../agent/ui/testdata/rules.json")
		p.must(err)
		wrong := p.text(`import('./page/rules.js').then((rules) => {
			const { members, runs } = ` + string(cases) + `;
			return [...members.filter((c) => rules.health(c.member).note !== c.note || rules.health(c.member).level !== c.level),
				...runs.filter((c) => rules.runState(c.run) !== c.state || rules.runLevel(c.run) !== c.level)].map((c) => JSON.stringify(c));
		})`)
		if wrong != "" {
			t.Errorf("the page judges these cases otherwise: %s", wrong)
		}
	})

	t.Run("cancelled tasks do not count for the time left", func(t *testing.T) {
		minutes := p.text(`import('./page/rules.js').then((rules) => String(Math.round(rules.secondsLeft({ count: 100, done: 9, failed: 1,
			lost: 0, cancelled: 70, queued: 19, running: 1, started_at: new Date(Date.now() - 60000).toISOString() }) / 60)))`)
		if minutes != "2" {
			t.Errorf("%s minutes are left after 10 tasks in a minute, with 20 to go", minutes)
		}
	})

	t.Run("hints have lines of their own", func(t *testing.T) {
		got := p.text(`import('./page/rules.js').then((rules) => rules.cause({ reason: 'setup', last_line: 'oops',
			error: 'setup failed; twice; note: on w1; hint: see its output' }))`)
		if want := "setup failed; twice: oops\nnote: on w1\nhint: see its output"; got != want {
			t.Errorf("the cause is %q, want %q", got, want)
		}
		if style := p.text(`getComputedStyle(document.querySelector('#why')).whiteSpace`); style != "pre-line" {
			t.Errorf("a message has white-space: %s, want pre-line", style)
		}
	})

	// The details of each failed run are the same text as in scagent tasks.
	p.click("nav a", "Jobs")
	failed := 0
	for line := range strings.Lines(c.run("tasks")) {
		if cells := regexp.MustCompile(`  +`).Split(strings.TrimSpace(line), -1); strings.Contains(line, "failed") {
			p.sees(".runs .row, .tasks .why", cells[len(cells)-1])
			failed++
		}
	}
	if failed != 4 {
		t.Errorf("scagent tasks lists %d failed runs, want 4", failed)
	}
	p.sees(".tasks [role=columnheader]", "Worker")

	// The search finds names, inputs, workers and causes.
	for text, want := range map[string]string{"PHOTOS": "20 tasks", "photo-17": "1 task", "w1": "4 tasks", "exit 4: cannot": "2 tasks", "nowhere": "0 tasks"} {
		p.write("#find", text)
		p.must(p.b.Wait(fmt.Sprintf("document.querySelector('#found').textContent === %q", want)))
		p.press(strings.Repeat("\b", len(text)))
	}
	p.click("nav a", "Pool")
	p.click(".members .name", "w1")
	p.click(".member a", "All its tasks")
	p.sees("#found", "4 tasks")
	p.lacks(".tasks .row", "w2")
	p.shoot("host")

	// Characters that change the direction of text are escapes.
	p.click(".runs .row", "invoice")
	p.sees(".output", `invoice\u202efdp.exe`)
	c.run("event", "mail", `"a\u202eb"`)
	p.click("nav a", "Events")
	p.sees(".events .row", `a\u202eb`)
	if p.text(`(document.title + document.body.outerHTML).includes('\u202e')`) != "false" {
		t.Error("the page has a character that changes the direction of text")
	}
}

func TestTimelineOfManyTasksShowsDensity(t *testing.T) {
	c := startCluster(t)
	c.fail("map", "-name", "many", "-array", "1-1500", "-shell", "[ {} != 700 ]")
	c.run("submit", "true") // a later run must not hide the tasks of this one
	p := c.open()
	p.click("#wrong a", "many")
	p.sees(".timeline", "share of busy slots")
	p.must(p.b.Wait("document.querySelector('canvas').ariaLabel.startsWith('1,500 attempts')"))
	p.shoot("dense")
	// The first pixels of the axis have the colour of done tasks, whose green is stronger than their blue.
	p.must(p.b.Wait(`document.querySelector('canvas').getContext('2d').getImageData(110, 0, 5, 64).data.some((v, i, all) => i % 4 === 1 && v > all[i + 1] + 30)`))

	// The address of a task is enough for a new page.
	address := p.text("location.href")
	p.must(p.b.Go("about:blank"))
	p.must(p.b.Go(address + "/1400"))
	p.sees(".one h2", ": 1399")
}
