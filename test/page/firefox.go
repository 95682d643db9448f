package page

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/net/websocket"
)

// firefox is a driver that uses WebDriver BiDi. Only one goroutine may use it at a time.
type firefox struct {
	cmd    *exec.Cmd
	conn   *websocket.Conn
	tab    string
	lastID int
	logged []string // the errors in the console
}

type object = map[string]any

// preferences keep Firefox from looking up names, and have it save downloads without a question or a panel.
const preferences = `user_pref("network.dns.disabled", true);
user_pref("network.proxy.type", 0);
user_pref("browser.download.folderList", 2);
user_pref("browser.download.dir", %q);
user_pref("browser.download.alwaysOpenPanel", false);
`

func startFirefox(ctx context.Context, program, dir string) (driver, error) {
	profile := filepath.Join(dir, "profile")
	err := errors.Join(os.Mkdir(profile, 0o700), os.Mkdir(downloadsIn(dir), 0o700), os.WriteFile(filepath.Join(profile, "user.js"), fmt.Appendf(nil, preferences, downloadsIn(dir)), 0o600))
	if err != nil {
		return nil, err
	}
	const origin = "http://127.0.0.1"
	f := &firefox{cmd: exec.CommandContext(ctx, program, "--headless", "--no-remote", "--profile", profile, "--remote-debugging-port", "0", "--remote-allow-origins", origin)}
	f.cmd.Env = append(os.Environ(), homeIn(dir)...)
	log, err := f.cmd.StderrPipe()
	if err == nil {
		err = f.cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	address, found := "", false
	for lines := bufio.NewScanner(log); !found && lines.Scan(); {
		address, found = strings.CutPrefix(lines.Text(), "WebDriver BiDi listening on ")
	}
	go io.Copy(io.Discard, log) // until Firefox ends
	var tab struct{ Context string }
	if f.conn, err = websocket.Dial(address+"/session", "", origin); err == nil {
		err = cmp.Or(f.call("session.new", object{"capabilities": object{}}, nil), f.call("browsingContext.create", object{"type": "tab"}, &tab))
	}
	if err == nil {
		err = f.call("session.subscribe", object{"events": []string{"log.entryAdded"}, "contexts": []string{tab.Context}}, nil)
	}
	if err != nil {
		f.close()
		return nil, err
	}
	f.tab = tab.Context
	return f, nil
}

// message is the answer to a command, or an entry of the console.
type message struct {
	ID             int
	Error, Message string
	Result         json.RawMessage
	Params         struct{ Level, Text string } // of an entry
}

// call sends a command, and decodes its result unless result is nil.
func (f *firefox) call(method string, params object, result any) error {
	f.lastID++
	f.conn.SetDeadline(time.Now().Add(2 * patience))
	if err := websocket.JSON.Send(f.conn, object{"id": f.lastID, "method": method, "params": params}); err != nil {
		return err
	}
	var answer message
	for answer.ID != f.lastID {
		answer = message{}
		if err := websocket.JSON.Receive(f.conn, &answer); err != nil {
			return err
		}
		if answer.Params.Level == "error" {
			f.logged = append(f.logged, answer.Params.Text)
		}
	}
	if answer.Error != "" {
		return fmt.Errorf("%s: %s: %s", method, answer.Error, answer.Message)
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(answer.Result, result)
}

func (f *firefox) consoleErrors() ([]string, error) {
	_, err := f.eval("''") // reads the entries that have arrived since the last command
	return f.logged, err
}

func (f *firefox) close() {
	if f.conn == nil || f.call("browser.close", object{}, nil) != nil {
		f.cmd.Process.Kill()
	}
	f.cmd.Wait()
}

func (f *firefox) navigate(url string) error {
	return f.call("browsingContext.navigate", object{"context": f.tab, "url": url, "wait": "complete"}, nil)
}

func (f *firefox) resize(width, height int64, _ string) error {
	return f.call("browsingContext.setViewport", object{"context": f.tab, "viewport": object{"width": width, "height": height}}, nil)
}

func (f *firefox) eval(js string) (string, error) {
	var r struct {
		Result           struct{ Value string }
		ExceptionDetails *struct{ Text string }
	}
	err := f.call("script.evaluate", object{"expression": js, "target": object{"context": f.tab}, "awaitPromise": true}, &r)
	if r.ExceptionDetails != nil {
		err = errors.New(r.ExceptionDetails.Text)
	}
	return r.Result.Value, err
}

func (f *firefox) act(device string, actions ...object) error {
	return f.call("input.performActions", object{"context": f.tab, "actions": []object{{"type": device, "id": device, "actions": actions}}}, nil)
}

func (f *firefox) clickAt(x, y float64) error {
	return f.act("pointer", object{"type": "pointerMove", "x": int(x), "y": int(y)}, object{"type": "pointerDown", "button": 0}, object{"type": "pointerUp", "button": 0})
}

func (f *firefox) press(keys string) error {
	var actions []object
	for _, r := range strings.NewReplacer("\r", "\ue006", "\b", "\ue003", "\x1b", "\ue00c").Replace(keys) {
		actions = append(actions, object{"type": "keyDown", "value": string(r)}, object{"type": "keyUp", "value": string(r)})
	}
	return f.act("key", actions...)
}

func (f *firefox) picture() ([]byte, error) {
	var r struct{ Data []byte }
	err := f.call("browsingContext.captureScreenshot", object{"context": f.tab}, &r)
	return r.Data, err
}
