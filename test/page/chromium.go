package page

import (
	"context"
	"fmt"
	"iter"
	"os"
	"path/filepath"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
)

// chromium is a driver that uses the DevTools protocol.
type chromium struct {
	ctx     context.Context
	stop    func()
	console iter.Seq2[chromedp.ConsoleMessage, error] // queues the messages until it is read
}

// startChromium starts a browser that can connect only to 127.0.0.1.
func startChromium(ctx context.Context, program, dir string) (driver, error) {
	opts := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.Env(homeIn(dir)...), chromedp.UserDataDir(filepath.Join(dir, "profile")),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	if os.Geteuid() == 0 {
		opts = append(opts, chromedp.NoSandbox) // the sandbox does not work for root
	}
	alloc, stopAlloc := chromedp.NewExecAllocator(ctx, opts...)
	tab, stopTab := chromedp.NewContext(alloc)
	c := &chromium{ctx: tab, stop: func() { stopTab(); stopAlloc() }}
	err := chromedp.Do(tab)
	if err == nil {
		_, err = call(c, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: downloadsIn(dir)})
	}
	if err == nil { // otherwise the page copies each response for the debugger, which distorts measurements
		_, err = call(c, network.Disable, cdp.Empty{})
	}
	if err != nil {
		c.close()
		return nil, err
	}
	c.console = chromedp.Console(tab)
	return c, nil
}

func (c *chromium) consoleErrors() (list []string, _ error) {
	const last = "end of the console"
	if _, err := c.eval(fmt.Sprintf("String(console.debug(%q))", last)); err != nil {
		return nil, err
	}

	for m, err := range c.console {
		if err != nil || m.Text == last {
			return list, err
		}
		if m.Type == chromedp.ConsoleError || m.IsException() {
			list = append(list, fmt.Sprintf("%s at %s:%d", m.Text, m.URL, m.Line+1))
		}
	}
	return list, nil
}

func run[T any](c *chromium, action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	return chromedp.Run(ctx, action)
}

// call sends a command of the protocol.
func call[P, R any](c *chromium, command cdp.Command[P, R], params P) (R, error) {
	return run(c, func(ctx context.Context, t *chromedp.Target) (R, error) { return cdp.Call(ctx, t, command, params) })
}

func (c *chromium) do(action chromedp.Action[chromedp.Void]) error {
	_, err := run(c, action)
	return err
}

func (c *chromium) close()                     { c.stop() }
func (c *chromium) navigate(url string) error  { return c.do(chromedp.Navigate(url)) }
func (c *chromium) clickAt(x, y float64) error { return c.do(chromedp.MouseClickXY(x, y)) }
func (c *chromium) press(keys string) error    { return c.do(chromedp.KeyEvent(keys)) }
func (c *chromium) picture() ([]byte, error)   { return run(c, chromedp.CaptureScreenshot()) }

func (c *chromium) eval(js string) (string, error) {
	return run(c, chromedp.Evaluate[string](js, chromedp.EvalAwaitPromise))
}

func (c *chromium) resize(width, height int64, scheme string) error {
	if err := c.do(chromedp.EmulateViewport(width, height)); err != nil {
		return err
	}
	_, err := call(c, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
	return err
}
