package server_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
)

// page is a page that contains the requested path.
var page = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "page "+r.URL.Path) })

func exchange(t *testing.T, h http.Handler, code string) answer {
	t.Helper()
	return ask(t, h, "POST", "/v1/token", `{"code":"`+code+`"}`, "Content-Type", "application/json")
}

func TestCodeIsValidOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := 0
		h := server.NewHandler(noAgent{refused: func() { refused++ }}, server.Options{Token: ownToken, Page: page})
		code := func() string {
			var c api.Code
			ask(t, h, "POST", "/v1/codes", "", "Authorization", "Bearer "+ownToken).into(&c)
			return c.Code
		}
		first, second, old := code(), code(), code()
		if first == second || len(first) < 20 {
			t.Errorf("codes are %q and %q; want long ones that differ", first, second)
		}
		var got api.Token
		if exchange(t, h, first).into(&got); got.Token != ownToken {
			t.Errorf("the token is %q, want the agent's", got.Token)
		}
		exchange(t, h, first).refused(401, "unauthorized", "already used", "scagent ui")
		exchange(t, h, "").refused(401, "unauthorized")
		exchange(t, h, ownToken).refused(401, "unauthorized")
		time.Sleep(59 * time.Second)
		exchange(t, h, second).into(&got)
		time.Sleep(time.Second)
		exchange(t, h, old).refused(401, "unauthorized", "more than a minute old")
		if refused != 4 {
			t.Errorf("%d requests were counted as refused, want 4", refused)
		}
		ask(t, h, "POST", "/v1/codes", "").refused(401, "unauthorized")
		ask(t, h, "POST", "/v1/codes", `{"users":1}`, "Authorization", "Bearer "+ownToken).refused(400, "bad_request")
		ask(t, h, "GET", "/v1/token", "").refused(405, "bad_method")
	})
}

func TestCodesAreLimited(t *testing.T) {
	var c server.Codes
	h := server.NewHandler(noAgent{}, server.Options{Token: ownToken, Page: page, Codes: &c})
	first := c.New(nil)
	for range 200 {
		c.New(nil)
	}
	exchange(t, h, first).refused(401, "unauthorized")
	var got api.Token
	exchange(t, h, c.New(nil)).into(&got)
}

// TestCodeForOneUser uses a real connection, whose user the kernel reports.
func TestCodeForOneUser(t *testing.T) {
	var codes server.Codes
	for _, addr := range []string{"127.0.0.1:0", "[::1]:0"} {
		l, err := server.ListenTCP(t.Context(), netip.MustParseAddrPort(addr))
		if err != nil {
			t.Logf("%s: %v", addr, err) // the host may have no IPv6
			continue
		}
		srv := api.NewServer(server.NewHandler(noAgent{}, server.Options{Token: ownToken, Page: page, Codes: &codes}))
		go srv.Serve(l)
		defer srv.Close()
		try := func(user int) (int, string) {
			resp, err := http.Post(fmt.Sprintf("http://%s/v1/token", l.Addr()), "application/json", strings.NewReader(`{"code":"`+codes.New(&user)+`"}`))
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			b, _ := io.ReadAll(resp.Body)
			return resp.StatusCode, string(b)
		}
		if status, body := try(os.Getuid() + 1); status != 401 || !strings.Contains(body, "another user") || strings.Contains(body, ownToken) {
			t.Errorf("%s: a code for another user gets %d %s; want 401", addr, status, body)
		}
		want := 401
		if runtime.GOOS == "linux" {
			want = 200
		}
		if status, body := try(os.Getuid()); status != want {
			t.Errorf("%s: a code for this user gets %d %s; want %d", addr, status, body, want)
		}
	}
}

func TestPageNeedsNoToken(t *testing.T) {
	h := server.NewHandler(noAgent{}, server.Options{Token: ownToken, Hosts: ownHosts, Page: page})
	for _, path := range []string{"/", "/page/main.js"} {
		if a, _ := send(t, h, "GET", path, without("Authorization", func(*http.Request) {})); a.Code != 200 || a.Body.String() != "page "+path {
			t.Errorf("GET %s = %d %s; want the page", path, a.Code, a.Body)
		}
		if a, _ := send(t, h, "POST", path, without("Authorization", func(*http.Request) {})); a.Code != 405 {
			t.Errorf("POST %s: %d, want 405", path, a.Code)
		}
	}
	for _, path := range []string{"/page", "/page/", "/page/a/b", "/page/../v1/info", "/page//main.js", "/index.html"} {
		if a, through := send(t, h, "GET", path, without("Authorization", func(*http.Request) {})); through || a.Code != 404 && a.Code != 401 {
			t.Errorf("GET %s = %d %s; want nothing", path, a.Code, a.Body)
		}
	}
	for _, from := range fromElsewhere {
		for _, path := range []string{"/", "/page/main.js", "/v1/token", "/v1/codes"} {
			a, through := send(t, h, "POST", path, from.change)
			if through {
				t.Fatalf("%s: %s got through", from.name, path)
			}
			a.refused(from.status, from.code)
		}
	}
	for _, a := range withoutToken {
		got, _ := send(t, h, "POST", "/v1/codes", a.change)
		got.refused(a.status, a.code)
	}
	if a, _ := send(t, server.NewHandler(noAgent{}, server.Options{Token: ownToken, Hosts: ownHosts}), "GET", "/", func(*http.Request) {}); a.Code != 404 {
		t.Errorf("without a page, GET / gets %d; want 404", a.Code)
	}
}

func TestGate(t *testing.T) {
	var passed []string
	next := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		passed = append(passed, r.Method+" "+r.URL.RequestURI())
		json.NewEncoder(w).Encode("next")
	})
	h := server.NewGate(next, server.Options{Token: ownToken, Hosts: ownHosts, Page: page})
	for _, a := range append(withoutToken, fromElsewhere...) {
		got, _ := send(t, h, "GET", "/v1/info", a.change)
		got.refused(a.status, a.code)
	}
	if len(passed) > 0 {
		t.Fatalf("%q got through", passed)
	}
	if a, _ := send(t, h, "PUT", "/v1/available?x=1", func(r *http.Request) {
		r.Header.Set("Origin", "http://"+ownHost)
		r.URL.RawQuery = "x=1"
		r.URL.Path = "/v1/available"
	}); a.Code != 200 || len(passed) != 1 || passed[0] != "PUT /v1/available?x=1" {
		t.Errorf("a valid request gets %d %s, and passed %q", a.Code, a.Body, passed)
	}
	if a, _ := send(t, h, "GET", "/", without("Authorization", func(*http.Request) {})); a.Body.String() != "page /" {
		t.Errorf("GET / = %d %s; want the page", a.Code, a.Body)
	}
}
