package admin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/ui"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// UICommand is "scagent ui".
var UICommand = cmdutil.WithAgent(uiFlags, runUI)

// uiOptions are the options of ui.
type uiOptions struct {
	cmdutil.Common
	noOpen bool
	http   string
}

func uiFlags(o *uiOptions, f *cmdflag.Set) {
	o.http = "127.0.0.1:0"
	f.Bool(&o.noOpen, "no-open", "print the address without opening a browser")
	f.Text(&o.http, "http", "serve the page at `ADDRESS`, in the form 127.0.0.1:PORT; port 0 means any free port")
	o.Common.Define(f)
}

// runUI prints the address of the agent's web page, and serves the page if the agent does not.
func runUI(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *uiOptions, _ []string) (int, error) {
	if !o.Flags.IsSet("http") {
		if address := servedPage(ctx, cl); address != nil {
			return cmdutil.ExitOK, showPage(e, o, address)
		}
	}
	return cmdutil.ExitOK, servePage(ctx, e, o, cl)
}

// newAddress returns a new single-use URL for the web page. If user is not nil, the URL works only
// for that user ID.
type newAddress func(user *int) (string, error)

// servedPage returns a function that creates URLs for the web page that the agent itself serves. It
// returns nil if the agent serves no page, or if this user can't read its token.
func servedPage(ctx context.Context, cl *client.Client) newAddress {
	info, err := cl.Info(ctx)
	if err != nil || info.HTTP == "" {
		return nil
	}

	direct, err := client.New(info.HTTP)
	if err != nil {
		return nil
	}
	if _, err := direct.PageCode(ctx, nil); err != nil {
		return nil
	}

	return func(user *int) (string, error) {
		code, err := direct.PageCode(ctx, user)
		return api.PageURL(info.HTTP, code), err
	}
}

// showPage prints a URL for the web page, and opens the page in a browser. Each URL works only
// once, so the browser gets its own.
func showPage(e *cmdutil.Env, o *uiOptions, address newAddress) error {
	url, err := address(nil)
	if err != nil {
		return err
	}
	if err := e.Print(o.JSON, map[string]string{"url": url}, url+"\n"); err != nil {
		return err
	}
	if o.JSON || o.noOpen {
		return nil
	}

	if err := openPage(e, address); err != nil {
		e.Note("%v; hint: open the address in a browser on this host within a minute", err)
	}
	return nil
}

// StartPage serves the web page at addr on behalf of an agent that doesn't serve it, until stop is
// called. The page's requests are forwarded to the agent through cl.
func StartPage(ctx context.Context, addr netip.AddrPort, cl *client.Client) (address newAddress, stop func() error, err error) {
	l, err := server.ListenTCP(ctx, addr)
	if err != nil {
		return nil, nil, err
	}

	bound := netip.MustParseAddrPort(l.Addr().String())
	codes := &server.Codes{}
	s := api.NewServer(server.NewGate(cl.Proxy(), server.Options{
		Token: rand.Text() + rand.Text(),
		Hosts: server.Hosts(bound),
		Page:  ui.Handler(),
		Codes: codes,
	}))
	go s.Serve(l)

	address = func(user *int) (string, error) {
		return api.PageURL("http://"+bound.String(), codes.New(user)), nil
	}
	return address, s.Close, nil
}

// servePage serves the page until ^C.
func servePage(ctx context.Context, e *cmdutil.Env, o *uiOptions, cl *client.Client) error {
	addr, err := api.ParseTCP(o.http)
	if err != nil {
		return fmt.Errorf("invalid -http %q: expected 127.0.0.1:PORT", o.http)
	}

	if _, err := cl.Info(ctx); err != nil { // don't print a URL if the agent is unreachable
		return err
	}

	address, stopPage, err := StartPage(ctx, addr, cl)
	if err != nil {
		return err
	}
	defer stopPage()

	ctx, stop := e.Interruptible(ctx)
	defer stop()
	if err := showPage(e, o, address); err != nil {
		return err
	}
	e.Status("serving the page (press Ctrl-C to stop)")
	<-ctx.Done()
	return nil
}

var errNoBrowser = errors.New("no browser found on this host")

// openPage opens the web page in the user's browser. Other users can see a program's arguments, so
// on Linux the URL works only for this user, and on macOS it is passed on standard input.
func openPage(e *cmdutil.Env, address newAddress) error {
	var command []string
	var user *int
	switch runtime.GOOS {
	case "darwin":
		command = []string{"osascript", "-"}
	case "windows":
		command = []string{"rundll32", "url.dll,FileProtocolHandler"}
	case "linux":
		command = opener(e)
		uid := os.Getuid()
		user = &uid
	}

	if command == nil {
		return errNoBrowser
	}
	url, err := address(user)
	if err != nil {
		return err
	}

	cmd := exec.Command(command[0], command[1:]...)
	if runtime.GOOS == "darwin" {
		cmd.Stdin = strings.NewReader("open location \"" + url + "\"\n")
	} else {
		cmd.Args = append(cmd.Args, url)
	}
	if err := cmd.Start(); err != nil {
		return errNoBrowser
	}
	go cmd.Wait() // some openers run as long as the browser
	return nil
}

// opener returns the command that opens a URL in a graphical browser, or nil.
func opener(e *cmdutil.Env) []string {
	if e.Getenv("DISPLAY") == "" && e.Getenv("WAYLAND_DISPLAY") == "" && e.Getenv("WSL_DISTRO_NAME") == "" {
		return nil
	}
	for _, name := range []string{"xdg-open", "sensible-browser", "x-www-browser", "wslview"} {
		if path, err := exec.LookPath(name); err == nil {
			return []string{path}
		}
	}
	return nil
}
