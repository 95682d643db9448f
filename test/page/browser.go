// Package page tests the web page of an agent in a headless Chromium and Firefox. The tests do what
// users do, and the program picture makes images of the page. The package is in a module of its own,
// so that scagent does not depend on the browser drivers.
package page

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// patience is the timeout of each step of a Browser.
const patience = 20 * time.Second

// ErrNoBrowser means that the browser is not installed.
var ErrNoBrowser = errors.New("the browser is not installed")

// driver controls a tab of one kind of browser.
type driver interface {
	navigate(url string) error
	resize(width, height int64, scheme string) error
	eval(js string) (string, error) // js is a promise of a string
	clickAt(x, y float64) error
	press(keys string) error
	picture() ([]byte, error)
	consoleErrors() ([]string, error)
	close()
}

// Browser is a tab of a browser. The browser writes only to a temporary directory.
type Browser struct {
	driver
	dir string
}

// Open starts a Chromium. Close ends it.
func Open(ctx context.Context) (*Browser, error) {
	return open(ctx, startChromium, "chromium", "chromium-browser", "google-chrome")
}

// OpenFirefox starts a Firefox. Close ends it.
func OpenFirefox(ctx context.Context) (*Browser, error) {
	return open(ctx, startFirefox, "firefox-esr", "firefox")
}

func open(ctx context.Context, start func(ctx context.Context, program, dir string) (driver, error), names ...string) (*Browser, error) {
	for _, name := range names {
		program, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		b := &Browser{}
		if b.dir, err = os.MkdirTemp("", "browser-"); err != nil {
			return nil, err
		}
		if b.driver, err = start(ctx, program, b.dir); err != nil {
			os.RemoveAll(b.dir)
			return nil, fmt.Errorf("start %s: %w", program, err)
		}
		return b, nil
	}
	return nil, fmt.Errorf("%w; install the package %s", ErrNoBrowser, names[0])
}

// homeIn returns the variables that make a program keep its files in dir.
func homeIn(dir string) (env []string) {
	for _, name := range []string{"HOME", "TMPDIR", "XDG_CONFIG_HOME", "XDG_CACHE_HOME", "XDG_STATE_HOME", "XDG_RUNTIME_DIR"} {
		env = append(env, name+"="+dir)
	}
	return env
}

func downloadsIn(dir string) string { return filepath.Join(dir, "downloads") }

// Downloads returns the directory in which the browser saves files.
func (b *Browser) Downloads() string { return downloadsIn(b.dir) }

// Close ends the browser.
func (b *Browser) Close() {
	b.close()
	os.RemoveAll(b.dir)
}

// Go opens an address.
func (b *Browser) Go(url string) error { return b.navigate(url) }

// Look sets the size of the window and, in Chromium, the colour scheme: light or dark.
func (b *Browser) Look(width, height int64, scheme string) error {
	return b.resize(width, height, scheme)
}

// Find returns a JavaScript expression for the first visible element that matches a CSS selector and contains a text.
func Find(selector, text string) string {
	return fmt.Sprintf("[...document.querySelectorAll(%q)].find((e) => e.checkVisibility() && e.textContent.includes(%q))", selector, text)
}

// Click waits for an element, see Find, and clicks on it. If the page moves the element meanwhile, the click has no
// effect, and Click tries again.
func (b *Browser) Click(selector, text string) error {
	aim := `(() => {
		const e = ` + Find(selector, text) + `;
		if (!e) return false;
		e.scrollIntoView({ block: 'nearest' });
		const r = e.getBoundingClientRect();
		window.aimed = { e, point: [r.x + r.width / 2, r.y + r.height / 2] };
		addEventListener('click', window.judge ??= (click) => {
			if (aimed.e.contains(click.target)) return void (aimed.hit = true);
			click.preventDefault();
			click.stopPropagation();
		}, { capture: true, once: true });
		return e.contains(document.elementFromPoint(...aimed.point));
	})()`
	for range 5 {
		if err := b.Wait(aim); err != nil {
			return fmt.Errorf("no %s with %q can be clicked", selector, text)
		}
		var x, y float64
		point, err := b.Eval("aimed.point.join(' ')")
		if err == nil {
			fmt.Sscan(point, &x, &y) // two numbers
			err = b.clickAt(x, y)
		}
		if hit, _ := b.Eval("aimed.hit"); hit == "true" || err != nil {
			return err
		}
	}
	return fmt.Errorf("the clicks miss %s with %q", selector, text)
}

// Press types into the element that has the focus. \r, \b and \x1b are Enter, Backspace and Escape.
func (b *Browser) Press(keys string) error { return b.press(keys) }

// Eval evaluates a JavaScript expression in the page, awaits a promise, and returns the result as
// text.
func (b *Browser) Eval(js string) (string, error) {
	s, err := b.eval("(async () => String(await (" + js + ")))()")
	if err != nil {
		return "", fmt.Errorf("%s: %w", js, err)
	}
	return s, nil
}

// Wait waits until a JavaScript expression is true. It ignores errors meanwhile, because the page may be loading.
func (b *Browser) Wait(js string) error {
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		s, err := b.Eval("Boolean(await (" + js + "))")
		if s == "true" {
			return nil
		}
		if time.Now().After(end) {
			return errors.Join(fmt.Errorf("after %s it is not so yet: %s", patience, js), err)
		}
	}
}

// ConsoleErrors returns the errors in the console since the start of the browser. It may be called only once.
func (b *Browser) ConsoleErrors() ([]string, error) { return b.consoleErrors() }

// Picture returns the content of the window as PNG.
func (b *Browser) Picture() ([]byte, error) { return b.picture() }
