package server

import (
	"crypto/subtle"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
)

// guard rejects requests without the token. It also rejects requests that a page of another site could
// make a browser send, directly or by DNS rebinding. proven reports that the client has sent the
// token, or that none is required.
//
// The token alone would suffice, because pages of other sites do not have it. The other
// checks protect an agent whose token has leaked.
func (h *handler) guard(r *http.Request) (proven bool, err error) {
	proven = h.hasToken(r)
	if err := h.checkOrigin(r); err != nil {
		return proven, err
	}

	if !proven && !h.isOpen(r.URL.Path) {
		return false, &api.Error{Code: api.CodeUnauthorized, Message: "the token is missing or wrong; hint: send this agent's token in a single header, Authorization: Bearer TOKEN", Status: http.StatusUnauthorized}
	}
	return proven, nil
}

// checkOrigin rejects requests for another server, or from pages of another site.
func (h *handler) checkOrigin(r *http.Request) error {
	// Accept only a path. A browser never sends this server an absolute URL, as it would to a
	// proxy, or "*".
	if r.RequestURI != "" && r.RequestURI[0] != '/' {
		return &api.Error{Code: api.CodeBadHost, Message: fmt.Sprintf("invalid request target %.80q: expected a path, because the agent is not a proxy", r.RequestURI), Status: http.StatusMisdirectedRequest}
	}
	if len(h.o.Hosts) > 0 && !slices.Contains(h.o.Hosts, r.Host) {
		return &api.Error{Code: api.CodeBadHost, Message: fmt.Sprintf("invalid Host %.80q: expected %s", r.Host, strings.Join(h.o.Hosts, " or ")), Status: http.StatusMisdirectedRequest}
	}

	// If Hosts is empty, the request came over the unix socket, which no browser uses, so any
	// Origin is rejected. With BehindLogin, a proxy may have changed the Host, so the check is left
	// to http.CrossOriginProtection in newMux.
	for _, o := range r.Header.Values("Origin") {
		ownOrigin := len(h.o.Hosts) > 0 && o == "http://"+r.Host
		if !h.o.BehindLogin && !ownOrigin {
			return crossSite(fmt.Sprintf("whose Origin is %.80q", o))
		}
	}

	for _, site := range r.Header.Values("Sec-Fetch-Site") {
		linked := h.o.BehindLogin && r.URL.Path == "/" // the login may be on another site
		overSocket := len(h.o.Hosts) == 0 && !h.o.BehindLogin
		ownSite := site == "same-origin" || site == "none"
		if overSocket || !(ownSite || linked) {
			return crossSite(fmt.Sprintf("whose Sec-Fetch-Site is %.80q", site))
		}
	}
	return nil
}

func crossSite(whose string) error {
	return &api.Error{Code: api.CodeBadOrigin, Message: "pages " + whose + " can't use the agent", Status: http.StatusForbidden}
}

// hasToken reports whether the client has sent the token, once and in the Authorization header. Pages
// of other sites cannot make a browser send that header.
func (h *handler) hasToken(r *http.Request) bool {
	if h.o.Token == "" {
		return true
	}

	sent := r.Header.Values("Authorization")
	if len(sent) != 1 {
		return false
	}

	scheme, token, _ := strings.Cut(sent[0], " ")
	return strings.EqualFold(scheme, "Bearer") && subtle.ConstantTimeCompare([]byte(token), []byte(h.o.Token)) == 1
}
