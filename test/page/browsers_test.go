package page

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestChromium(t *testing.T) { testBrowser(t, Open) }
func TestFirefox(t *testing.T)  { testBrowser(t, OpenFirefox) }

// testBrowser checks the parts in which browsers differ most.
func testBrowser(t *testing.T, open func(context.Context) (*Browser, error)) {
	c := startCluster(t)
	browser := newTab(t, open)
	browser.expectErrors("status of 401", "/files/") // without the token; for files that were delivered
	browser.must(browser.b.Go(c.run("ui", "-no-open")))
	browser.sees(".members .row", "w1")
	for _, part := range []struct {
		name string
		test func(*cluster, *tab)
	}{{"output", checkOutput}, {"focus", checkFocus}, {"addresses", checkAddresses}, {"downloads", checkDownloads}} {
		t.Run(part.name, func(t *testing.T) {
			p, c := &tab{t: t, b: browser.b}, *c
			c.t = t
			p.must(p.b.Go("http://" + c.http))
			part.test(&c, p)
		})
	}
}

// manyLines is the number of lines of 10 bytes in 3 MB.
const manyLines = 300_000

// openGated shows a task that writes 3 MB of output when the returned function is called.
func openGated(c *cluster, p *tab, name string) (write func()) {
	gate := filepath.Join(c.dir, name)
	c.run("submit", "-detach", "-name", name, "--", "sh", "-c", fmt.Sprintf("printf 'line 0000\\n'; until [ -e %s ]; do sleep 0.1; done; seq -f 'L%%08.0f' 2 %d", gate, manyLines))
	p.click("#now a", name)
	p.sees(".output", "line 0000")
	return func() {
		p.must(os.WriteFile(gate, nil, 0o644))
		// Polling would count as time of the page.
		p.text(`new Promise((done) => {
			const box = document.querySelector('.output'), look = () => box.lastChild?.textContent.includes('L00300000') && done();
			new MutationObserver(look).observe(box, { childList: true, subtree: true });
			look();
		})`)
	}
}

// onScreen is true if the element is in the visible part of the output.
func onScreen(element string) string {
	return `((e, box) => e.top >= box.top && e.bottom <= box.bottom)(` + element + `.getBoundingClientRect(), document.querySelector('.output').getBoundingClientRect())`
}

// checkFollowOutlastsResize resizes the box, as the details of a task do when it ends. The browser then scrolls by itself.
func checkFollowOutlastsResize(p *tab) {
	follows := p.text(`(async () => {
		const box = document.querySelector('.output');
		const frame = () => new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
		const follow = document.querySelector('#follow');
		const resize = (by) => { box.style.minHeight = box.style.maxHeight = box.offsetHeight + by + 'px'; };

		resize(200);
		resize(-100);
		await frame();

		resize(-100);
		await frame();
		box.scrollTop -= 1;
		await frame();

		const follows = follow.checked;
		box.style.minHeight = box.style.maxHeight = '';
		await frame();
		return String(follows);
	})()`)
	if follows != "true" {
		p.t.Error("a change of the box's size has turned Follow off")
	}
}

func checkOutput(c *cluster, p *tab) {
	openGated(c, p, "talker")()
	p.must(p.b.Wait("((e) => e.scrollTop + e.clientHeight > e.scrollHeight - 20)(document.querySelector('.output'))"))
	if n := p.number("document.querySelector('.output').textContent.length"); n > 100_000 {
		p.t.Errorf("%.0f characters are drawn, want only those near the screen", n)
	}
	p.sees("#said", "talker has ended: done")
	checkFollowOutlastsResize(p)

	p.write("#search", "l0012345")
	p.sees("#matches", "1 of 10")
	p.press("\r")
	p.sees("#matches", "2 of 10")
	p.must(p.b.Wait(onScreen("document.querySelector('mark.current')") + " && document.querySelector('mark.current').nextSibling.data[0] === '1' && !document.querySelector('#follow').checked"))
	p.shoot("search")
	p.click("#save", "")
	if saved := p.downloaded("output-*.txt", manyLines*10); !strings.HasSuffix(saved, "L00300000\n") {
		p.t.Errorf("the saved output ends with %q", saved[len(saved)-20:])
	}
	p.click("#follow", "")
	p.sees(".output", "L00300000")

	// The agent sends the first 64 KiB, which end inside line 6554, and the last 960 KiB.
	p.reload()
	p.sees(".output", "L00300000")
	p.write("#search", "not shown")
	p.must(p.b.Wait(onScreen(Find(".output .said", "1.9 MiB of stdout are not shown"))))
	p.sees(".output", "L00006553\nL00006— 1.9 MiB of stdout are not shown (see scagent logs) —\nL00201697\n")
	p.shoot("gap")
	p.text("document.querySelector('.output').scrollTop = 0")
	p.sees(".output", "line 0000")

	// Blocks that are drawn for the first time get their heights, and do not move the visible text.
	p.text("document.querySelector('.output').scrollTop = 100000")
	p.lacks(".output", "line 0000")
	if moved := p.text(`(async () => {
		const box = document.querySelector('.output'), moves = new Set();
		for (let i = 0; i < 30; i++) {
			const block = [...box.children].find((e) => e.offsetTop + e.offsetHeight > box.scrollTop), was = block.getBoundingClientRect().top;
			box.scrollTop -= 200;
			await new Promise((r) => requestAnimationFrame(() => requestAnimationFrame(r)));
			moves.add(Math.round((block.getBoundingClientRect().top - was) / 10) * 10);
		}
		return [...moves];
	})()`); moved != "200" {
		p.t.Errorf("steps of 200 pixels have moved the text by %s", moved)
	}
}

func TestOutputOfSeveralBlocks(t *testing.T) {
	p := startCluster(t).open()
	p.sees(".members .row", "w1")
	p.text(`import('./page/output.js').then(({ Output }) => {
		const view = Object.assign(document.createElement('div'), { className: 'written' });
		document.querySelector('main').replaceChildren(view);
		view.style.height = '100%';
		window.out = new Output(view);
		window.write = (stream, text) => out.write(stream, new TextEncoder().encode(text));
		out.clear();
	})`)
	p.text(`[write('stdout', '\x1b[32m' + 'green\n'.repeat(1500) + 'one '), write('stderr', 'between\n'), write('stdout', 'line\n')]`)
	p.sees(".output > :last-child .fg-green", "one line")
	p.sees(".output .stderr", "between")
	p.text(`write('stdout', '\x1b]0;title\x07\x1b[1mbold\x1b[22m\x1b[2Dg \x1b7😀\n')`)
	p.sees(".output .stdout", "bog 😀\n")
	p.lacks(".output", "title")
	p.text(`Array.from({ length: 9000 }, (_, i) => write('stderr', '\r' + (10000 + i) + ' steps'))`)
	p.must(p.b.Wait(Find(".output .stderr", "steps") + ".textContent.replace('between\\n', '') === '18999 steps'"))
	p.text(`Array.from({ length: 20 }, (_, i) => write('stdout', ('x'.repeat(99) + '\n').repeat(10000) + 'part ' + i + '\n'))`)
	p.sees(".output", "part 19")
	p.sees(".written .note", "are no longer shown")
	p.write("#search", "green")
	p.sees("#matches", "no match")
}

func checkFocus(c *cluster, p *tab) {
	c.run("map", "-name", "three", "echo", ":::", "a", "b", "c")
	p.focus(".members .row", "w2")
	p.press(" ")
	p.sees("#run-on", "Run on this host")
	p.press("\r")
	p.sees(".member h2", "w2")
	p.press("\x1b")
	p.hasFocus(".members .row", "w2")

	p.focus("#lately a", "three")
	p.press("\r")
	p.hasFocus(".whole h2", "three")
	p.focus(".tasks .row:nth-child(2)", "")
	p.press("\r")
	p.hasFocus(".one h2", ": b")
	p.focus(".one .back", "")
	p.press("\r")
	p.hasFocus(".tasks .row:nth-child(2)", "")

	// A new run moves the rows, and the focus moves with its row.
	p.focus(".runs .row", "three")
	c.run("submit", "-name", "newer", "true")
	p.sees(".runs .row", "newer")
	p.hasFocus(".runs .row", "three")
	p.text("history.go(-3)")
	p.hasFocus("#lately a", "three")
}

func checkAddresses(c *cluster, p *tab) {
	id := c.run("map", "-detach", "-name", "pair", "echo", ":::", "left", "right")
	p.click("#lately a", "pair")
	p.click(".tasks .row", "right")
	p.sees(".output", "right")
	address, title := p.text("location.href"), p.text("document.title")
	hasNumber := regexp.MustCompile(`^http://[^/]*/#/run/\d{7}/2$`).MatchString(address)
	if !hasNumber || title != "Task: right – scagent" || strings.Contains(address+title, id[18:]) {
		p.t.Fatalf("the task has the address %s and the title %q; want its number, its input, and no id", address, title)
	}
	p.text("history.back()")
	p.must(p.b.Wait("document.title === 'Job: pair – scagent'"))
	p.must(p.b.Go("about:blank"))
	p.must(p.b.Go(address))
	p.sees(".output", "right")
	p.text("location.hash = '#/run/1'")
	p.sees("#missing", "Page not found")

	// A tab without the token goes on to its address when it gets a code.
	p.text("sessionStorage.clear()")
	p.must(p.b.Go("about:blank"))
	p.must(p.b.Go(address))
	p.sees("#locked", "scagent ui")
	p.text(fmt.Sprintf("location.href = %q", c.run("ui", "-no-open")))
	p.sees(".output", "right")
}

// report is a page that would mark the storage of its origin if a browser ran it.
const report = `<script>sessionStorage.ran = localStorage.ran = 1</script>`

// makeReports writes a small file, one that the agent stores with it, and one that it stores apart.
const makeReports = `mkdir out; echo '` + report + `' >out/small.html; head -c 200000 /dev/zero >out/medium.bin; (cat out/small.html; yes | head -c 2000000) >out/report.html`

func checkDownloads(c *cluster, p *tab) {
	id := c.run("submit", "-detach", "-name", "reports", "-out", "out", "--", "sh", "-c", makeReports)
	p.click("#lately a", "reports")
	p.text(`(() => {
		const click = HTMLAnchorElement.prototype.click;
		HTMLAnchorElement.prototype.click = function () { window.used = this.href; click.call(this); };
	})()`)
	p.click(".files button", "small.html")
	if got := p.downloaded("small.html", len(report)+1); got != report+"\n" {
		p.t.Errorf("small.html is %q, want %q", got, report)
	}
	p.click(".files button", "medium.bin")
	p.downloaded("medium.bin", 200_000)
	p.click(".files button", "report.html")
	p.downloaded("report.html", len(report)+1+2_000_000)
	p.shoot("files")
	used := p.text("used")
	if status := p.text("fetch(used).then((r) => r.status)"); status != "401" || !strings.HasPrefix(used, p.text("location.href.split('#')[0]")+"v1/downloads/") {
		p.t.Errorf("a second request for %s gets the status %s, want 401 for an address of the agent", used, status)
	}
	if p.text("sessionStorage.ran ?? localStorage.ran") != "undefined" {
		p.t.Error("a file of the task has run in the origin of the page")
	}
	c.run("fetch", id)
	p.reload()
	p.sees(".files button", "report.html")

	c.run("cache", "-clear")
	p.reload()
	p.sees(".files li", "downloaded to the directory")
	p.lacks(".files button", "report.html")

	c.run("map", "-name", "placed", "-out", "{}.bin", "-out-dir", "results", "-shell", "head -c 200000 /dev/zero >{}.bin", ":::", "a", "b")
	c.run("cache", "-clear")
	p.click(".runs .row", "placed")
	p.sees(".whole .files li", "downloaded to results/b.bin")
	p.shoot("delivered")
}

func TestPageWorksBelowAPrefixWithoutToken(t *testing.T) {
	const prefix = "/tools/pool"
	c := startCluster(t)
	token, err := os.ReadFile(filepath.Join(c.dir, "m", "api-token"))
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle(prefix+"/", http.StripPrefix(prefix, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		if r.In.Header.Get("Authorization") != "" {
			t.Errorf("the page sends a token for %s", r.In.URL)
		}
		r.SetURL(&url.URL{Scheme: "http", Host: c.http})
		r.Out.Header.Del("Origin")
		r.Out.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}}))
	mux.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the page requests %s", r.URL) })
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	p := newTab(t, Open)
	p.expectErrors("status of 401", "/files/") // without the token; for files that were delivered
	p.must(p.b.Go(server.URL + prefix + "/"))
	checkDownloads(c, p)
	p.click("nav a", "Events")
	p.sees(".events .row", "w1")

	// The agent itself wants the token.
	p.must(p.b.Go("http://" + c.http))
	p.sees("#locked", "scagent ui")
}

// TestLargeOutputCost only logs the values, because they depend on the machine.
func TestLargeOutputCost(t *testing.T) {
	c := startCluster(t)
	p := c.open()
	var live, kept []cost
	var script []time.Duration
	for i := range 5 {
		p.click("nav a", "Pool")
		script = append(script, p.profile(openGated(c, p, fmt.Sprint("profiled", i))))
		p.click("nav a", "Pool")
		name := fmt.Sprint("talker", i)
		live = append(live, p.measure(openGated(c, p, name)))
		p.click("nav a", "Pool")
		p.sees("#lately a", name)
		kept = append(kept, p.measure(func() {
			p.click("#lately a", name)
			p.sees(".output > :last-child", "L00300000")
		}))
	}
	slices.Sort(script)
	t.Logf("3 MB of live output: %v of script on median, by the profiler", script[2].Round(time.Millisecond))
	t.Logf("3 MB of live output: %s", medians(live))
	t.Logf("opening the task with its kept 1 MiB: %s", medians(kept))
}
