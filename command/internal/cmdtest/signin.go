package cmdtest

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
)

// SignIn exchanges the code in a printed address for the token, as the page does.
func SignIn(t *testing.T, address string) (base, token string) {
	t.Helper()
	base, code, ok := strings.Cut(strings.TrimSpace(address), "/#code=")
	if !ok || !strings.HasPrefix(base, "http://127.0.0.1:") {
		t.Fatalf("the address is %q; want one of this host with a code", address)
	}
	resp, err := http.Post(base+"/v1/token", "application/json", strings.NewReader(`{"code":"`+code+`"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var got api.Token
	if err := json.NewDecoder(resp.Body).Decode(&got); err != nil || got.Token == "" {
		t.Fatalf("the code is answered %s, %v", resp.Status, err)
	}
	return base, got.Token
}
