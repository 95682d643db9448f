package server

import (
	"crypto/rand"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

const (
	// codeTime is how long a code is valid.
	codeTime = time.Minute
	// maxCodes limits how many codes are valid at once. Creating one more invalidates all the
	// others.
	maxCodes = 100
	// pagePath is the prefix of the page's files; the page itself is at /.
	pagePath  = "/page/"
	tokenPath = "/v1/token"
	// downloadPath is the prefix of addresses that are valid for one download.
	downloadPath = "/v1/downloads/"
)

// Codes stores the single-use codes that the web page exchanges for the token or a download. It is
// safe for concurrent use.
type Codes struct {
	mu    sync.Mutex
	codes map[string]offer // by code
}

// offer has the conditions under which a code is valid.
type offer struct {
	api.CodeRequest
	until time.Time
}

// New returns a code that only the user with this numeric ID may exchange for the token. If user is
// nil, anyone may.
func (c *Codes) New(user *int) string { return c.add(api.CodeRequest{User: user}) }

func (c *Codes) add(req api.CodeRequest) string {
	code := rand.Text()
	now := time.Now()

	c.mu.Lock()
	defer c.mu.Unlock()

	maps.DeleteFunc(c.codes, func(_ string, o offer) bool { return !now.Before(o.until) })
	if c.codes == nil || len(c.codes) >= maxCodes {
		c.codes = map[string]offer{}
	}
	c.codes[code] = offer{req, now.Add(codeTime)}
	return code
}

// take uses up a code that r has sent. It returns an error if the code is unknown, has expired,
// belongs to another user, or was issued for a different purpose. download says whether r wants a
// download or the token.
func (c *Codes) take(r *http.Request, code string, download bool) (offer, error) {
	c.mu.Lock()
	o, ok := c.codes[code]
	delete(c.codes, code)
	c.mu.Unlock()

	valid := ok && time.Now().Before(o.until)
	isForDownload := o.Blob != ""
	if !valid || download != isForDownload {
		remedy := "run scagent ui again"
		if download {
			remedy = "choose the file on the page again"
		}
		return o, &api.Error{Code: api.CodeUnauthorized, Message: "the code is unknown, already used or more than a minute old; hint: " + remedy, Status: http.StatusUnauthorized}
	}

	if o.User == nil {
		return o, nil
	}
	if u, err := peerUser(r); err != nil || u != *o.User {
		return o, &api.Error{Code: api.CodeUnauthorized, Message: "the code belongs to another user; hint: run scagent ui, and open the address that it prints", Status: http.StatusUnauthorized}
	}
	return o, nil
}

// pageRoutes returns the routes of the web page, or nil if Options.Page isn't set.
func (h *handler) pageRoutes() []route {
	if h.o.Page == nil {
		return nil
	}

	page := func(w http.ResponseWriter, r *http.Request) error {
		h.o.Page.ServeHTTP(w, r)
		return nil
	}
	return []route{
		{"GET", "/{$}", page, nil},
		{"GET", pagePath + "{file}", page, nil},
		{"POST", "/v1/codes", h.newCode, nil},
		{"POST", tokenPath, withBody(h, h.exchange), nil},
		{"GET", downloadPath + "{code}/{name}", h.download, nil},
	}
}

// isOpen reports whether a path needs no token.
func (h *handler) isOpen(p string) bool {
	return p == healthz || p == readyz || h.o.Page != nil && (p == "/" || p == tokenPath || strings.HasPrefix(p, pagePath) || strings.HasPrefix(p, downloadPath))
}

func (h *handler) newCode(w http.ResponseWriter, r *http.Request) error {
	var req api.CodeRequest
	if err := h.decodeOptional(w, r, &req); err != nil {
		return err
	}
	if (req.Blob != "" || !req.Task.IsZero()) && !tasks.IsHash(req.Blob) {
		return jobs.BadHash(req.Blob)
	}
	return answer(w, api.Code{Code: h.o.Codes.add(req)}, nil)
}

// download sends the file that a valid code refers to. The file is sent as an attachment, so that a
// browser never runs it in the page's origin. The browser takes the file's name from the last part
// of the path.
func (h *handler) download(w http.ResponseWriter, r *http.Request) error {
	o, err := h.o.Codes.take(r, r.PathValue("code"), true)
	if err != nil {
		h.countRefusal()
		return err
	}

	http.NewResponseController(w).SetReadDeadline(time.Time{}) // the limit for clients without the token would end a long download
	w.Header().Set("Content-Disposition", "attachment")

	r = r.Clone(r.Context())
	r.URL = &url.URL{Path: "/v1/tasks/" + o.Task.String() + "/files/" + o.Blob}
	h.served().ServeHTTP(w, r)
	return nil
}

// exchange answers a valid code with the token.
func (h *handler) exchange(r *http.Request, req api.Code) (any, error) {
	if _, err := h.o.Codes.take(r, req.Code, false); err != nil {
		h.countRefusal()
		return nil, err
	}
	return api.Token{Token: h.o.Token}, nil
}

// NewGate returns a handler that serves the page, and passes requests to next if they would
// pass the guard of NewHandler with the same options: they have the token, are for one of
// the hosts, and come from no other site.
func NewGate(next http.Handler, o Options) http.Handler {
	return newHandler(nil, o, (*handler).pageRoutes, next)
}
