package image

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// maxReasonBytes limits the reason that a registry gives.
const maxReasonBytes = 500

// explain turns a request's error into a message with a hint. For a 404, the message is "HOST has
// no" followed by missing.
func (r *registry) explain(err error, missing string) error {
	// Check for TLS errors first. The first request may try both HTTPS and HTTP, and a TLS server's
	// refusal of plain HTTP isn't the real cause.
	if distrust := r.explainTLS(err); distrust != nil {
		return distrust
	}

	if refusal, ok := errors.AsType[*transport.Error](err); ok {
		return r.explainRefusal(refusal, missing)
	}
	return r.explainNetwork(err)
}

func (r *registry) explainRefusal(refusal *transport.Error, missing string) error {
	status := refusal.StatusCode
	reason := reasonOf(refusal)
	if reason != "" {
		reason = " (it says: " + reason + ")"
	}

	server := r.host()
	isStorage := false // redirected to a server that isn't sent the credentials
	if req := refusal.Request; req != nil {
		server = r.server(req.URL.Host)
		isStorage = req.Response != nil && server != r.host()
	}
	answer := strings.TrimSpace(fmt.Sprintf("%s answered %d %s", server, status, http.StatusText(status))) + reason

	switch {
	case status == http.StatusTooManyRequests:
		return fmt.Errorf("%s is still rate-limiting requests after %d tries%s; hint: %s", server, maxTries, reason, r.remedyForLimit())
	case isBusy(status):
		return fmt.Errorf("%s; hint: try again later", answer)
	case status == http.StatusProxyAuthRequired:
		return fmt.Errorf("the proxy for %s; hint: %s", answer, proxyRemedy)
	case isStorage:
		return fmt.Errorf("%s; hint: check that your network allows access to that server, or ask the registry's operator", answer)
	case status == http.StatusNotFound && server == r.host():
		what, hint, _ := strings.Cut(missing, "; ")
		return fmt.Errorf("%s has no %s%s; %s", server, what, reason, hint)
	case status == http.StatusForbidden && r.hasLogin:
		return fmt.Errorf("%s; hint: check the name and your account's permissions, or log in again with: docker login %s", answer, r.host())
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return r.explainRefusedLogin(reason)
	}
	return fmt.Errorf("%s; hint: check the name, or ask the registry's operator", answer)
}

// server describes host for a message. host is the registry itself, or a server that it uses for
// tokens or layers.
func (r *registry) server(host string) string {
	if host == r.host() {
		return host
	}
	return fmt.Sprintf("%s (a server of %s)", phrase.Line(host), r.host())
}

func (r *registry) remedyForLimit() string {
	if r.hasLogin || r.anonymous {
		return "try again later"
	}
	return "wait, or log in for a higher limit with: docker login " + r.host()
}

// explainRefusedLogin returns the error for a 401 or 403 response. The message mentions a missing
// image too, because some registries give the same response for that.
func (r *registry) explainRefusedLogin(reason string) error {
	cause := r.host() + " requires a login or has no such image" + reason

	switch {
	case r.anonymous:
		return fmt.Errorf("%s; note: agents don't use credentials; hint: check the name, or use scagent submit -image", cause)
	case r.hasLogin:
		return fmt.Errorf("%s rejected your login or has no such image%s; hint: check the name, or log in again with: docker login %[1]s", r.host(), reason)
	case r.absentHelper != "":
		return fmt.Errorf("%s; note: %s lists the credential helper %s, which isn't installed; hint: install it, or remove it from that file and log in with: docker login %s",
			cause, configurationFile(), phrase.Line(r.absentHelper), r.host())
	}
	return fmt.Errorf("%s; hint: check the name, or log in with: docker login %s", cause, r.host())
}

// reasonOf returns the server's own words as one line, or "".
func reasonOf(refusal *transport.Error) string {
	var messages []string
	for _, e := range refusal.Errors {
		messages = append(messages, cmp.Or(e.Message, string(e.Code)))
	}

	reason := strings.Join(slices.Compact(messages), ", ")
	if len(messages) == 0 {
		reason = messageIn(bodyOf(*refusal))
	}
	return phrase.OneLine(reason, maxReasonBytes)
}

// bodyOf returns the body of an error response that isn't in the distribution specification's
// format. go-containerregistry exposes that body only through the error text.
func bodyOf(refusal transport.Error) string {
	refusal.Request = nil
	_, body, _ := strings.Cut(refusal.Error(), ": ")
	return strings.TrimSpace(body)
}

// messageIn extracts the message from an error response, which may be plain text, a token service's
// JSON or an object store's XML. It ignores other fields, because they may echo a signature. It
// returns "" for a web page or an invalid document.
func messageIn(body string) string {
	var fields struct{ Message, Details string }

	switch {
	case strings.HasPrefix(body, "{"):
		_ = json.Unmarshal([]byte(body), &fields)
	case strings.HasPrefix(body, "<"):
		_ = xml.Unmarshal([]byte(body), &fields)
	default:
		return body
	}
	return cmp.Or(fields.Message, fields.Details)
}
