//go:build integration

package scenarios

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestUIServesPageUntilInterrupted(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	c := cmdtest.NewConsole("")
	ended := make(chan int)
	go func() { ended <- command.Run(&c.Env, []string{"ui", "-no-open", "-addr", addr}) }()
	waitFor(t, func() bool { return strings.Contains(c.Err.String(), "press Ctrl-C to stop") })
	base, token := cmdtest.SignIn(t, c.Out.String())
	for _, try := range []struct {
		path, token string
		status      int
		has         string
	}{
		{"/", "", 200, "<!doctype html>"},
		{"/page/main.js", "", 200, "import"},
		{"/v1/info", "", 401, "unauthorized"},
		{"/v1/info", token + "x", 401, "unauthorized"},
		{"/v1/info", token, 200, `"name":"m"`},
		{"/v1/none", token, 404, "not_found"},
	} {
		r, err := http.NewRequestWithContext(t.Context(), "GET", base+try.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Origin", base)
		if try.token != "" {
			r.Header.Set("Authorization", "Bearer "+try.token)
		}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		b, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != try.status || !strings.Contains(string(b), try.has) {
			t.Errorf("GET %s with token %q = %d %.200s; want %d and %s", try.path, try.token, resp.StatusCode, b, try.status, try.has)
		}
	}
	c.SignalQueue <- os.Interrupt
	if status := <-ended; status != 0 {
		t.Errorf("ui = %d after ^C, want 0", status)
	}
}

func TestUIWithoutAgent(t *testing.T) {
	t.Parallel()
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"ui", "-no-open", "-addr", "unix:///nowhere/1.sock"}); status != 1 || !strings.Contains(c.Err.String(), "no agent is running") || c.Out.String() != "" {
		t.Errorf("ui = %d, %q, stdout %q; want 1 and that no agent is running", status, c.Err.String(), c.Out.String())
	}
	b := apitest.New(t, cmdtest.Script)
	addr := cmdtest.Serve(t, server.NewHandler(b, server.Options{}))
	cmdtest.NewConsole("").Want(t, []string{"ui", "-http", "0.0.0.0:80", "-addr", addr}, 1, "", "scagent: error: invalid -http \"0.0.0.0:80\": expected 127.0.0.1:PORT\n")
	cmdtest.NewConsole("").Want(t, []string{"ui", "x"}, 2, "", "scagent: error: unexpected argument \"x\"\nscagent: hint: for usage, see: scagent ui -h\n")
}

// TestUIOpensBrowser uses a browser that records its argument. Only this user may use the code in it,
// because other users can see it.
func TestUIOpensBrowser(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it is opened otherwise here")
	}
	dir := t.TempDir()
	seen := filepath.Join(dir, "seen")
	if err := os.WriteFile(filepath.Join(dir, "xdg-open"), []byte("#!/bin/sh\necho \"$1\" > "+seen+".new && mv "+seen+".new "+seen+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	c := cmdtest.NewConsole("")
	c.Vars["DISPLAY"] = ":0"
	ended := make(chan int)
	go func() { ended <- command.Run(&c.Env, []string{"ui", "-q", "-addr", addr}) }()
	waitFor(t, func() bool { _, err := os.Stat(seen); return err == nil })
	opened, err := os.ReadFile(seen)
	if err != nil {
		t.Fatal(err)
	}
	if string(opened) == c.Out.String() {
		t.Error("the browser has the code that is printed, which is for anybody")
	}
	cmdtest.SignIn(t, string(opened))
	cmdtest.SignIn(t, c.Out.String())
	c.SignalQueue <- os.Interrupt
	if status := <-ended; status != 0 || c.Err.String() != "" {
		t.Errorf("ui = %d, stderr %q; want 0 and nothing", status, c.Err.String())
	}
}
