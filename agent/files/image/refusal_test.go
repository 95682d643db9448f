package image_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/registrytest"
)

func TestRefusalGivesItsReasonAndAdvisesWaitingOnlyIfThatHelps(t *testing.T) {
	const denied = `{"errors": [{"code": "DENIED", "message": "only signed images"}]}`

	for name, c := range map[string]struct {
		status     int
		body, want string
		passes     bool
	}{
		"policy":          {412, denied, "412 Precondition Failed (it says: only signed images)", false},
		"forbidden":       {403, denied, "only signed images", false},
		"missing":         {404, denied, "only signed images", false},
		"token service":   {401, `{"details": "token has expired"}`, "(it says: token has expired)", false},
		"long web page":   {400, "<html>" + strings.Repeat("x", 1<<20), "400 Bad Request; hint: check", false},
		"proxy":           {407, "", "HTTPS_PROXY", false},
		"not implemented": {501, "", "answered 501", false},
		"maintenance":     {503, "back at noon\nsorry\n", "back at noon", true},
	} {
		t.Run(name, func(t *testing.T) {
			registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
				r.Change = func(req *http.Request, _ int, answer *http.Response) {
					if req.URL.Path != "/v2/" {
						answer.StatusCode = c.status
						answer.Body = io.NopCloser(strings.NewReader(c.body))
					}
				}

				_, err := fetch(t, registrytest.Reference, &memoryStore{}, amd64)
				wantLine(t, err, c.want)
				if advised := strings.Contains(fmt.Sprint(err), "later"); advised != c.passes {
					t.Errorf("%q advises waiting: %v, want %v", err, advised, c.passes)
				}
			})
		})
	}
}

func TestRefusalOfAStorageServerNamesItWithoutTheSignature(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		r.Push(registrytest.NewImage(amd64, ""))
		r.Change = func(req *http.Request, _ int, answer *http.Response) {
			switch req.URL.Path {
			case registrytest.LayerPath(registrytest.BaseLayer):
				answer.StatusCode = http.StatusTemporaryRedirect
				answer.Header.Set("Location", "https://store.test/layer?signature=secret")
			case "/layer":
				answer.StatusCode = http.StatusForbidden
				answer.Body = io.NopCloser(strings.NewReader("<Error><Message>expired</Message><Signature>secret</Signature></Error>"))
			}
		}

		_, err := fetch(t, registrytest.Reference, &memoryStore{}, amd64)
		wantLine(t, err, "store.test (a server of registry.test) answered 403 Forbidden (it says: expired); hint: check that your network")
	})
}
