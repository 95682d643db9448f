package image

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/scagent/scagent/agent/files/image/internal/trust"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// This file configures the connections to a registry, and explains their failures.

const proxyRemedy = "check HTTPS_PROXY, HTTP_PROXY and NO_PROXY"

// proxyRefusal is an error that holds the HTTP status with which a proxy refused a tunnel.
type proxyRefusal int

func (p proxyRefusal) Error() string { return fmt.Sprintf("%d %s", int(p), http.StatusText(int(p))) }

// trustingTransport returns a copy of base that obeys the settings.
func trustingTransport(base *http.Transport, settings *trust.Settings) *http.Transport {
	t := base.Clone()
	t.TLSClientConfig = settings.TLS(t.TLSClientConfig)
	if t.OnProxyConnectResponse == nil {
		t.OnProxyConnectResponse = checkTunnel
	}
	return t
}

// checkTunnel returns a proxyRefusal if the proxy refused a CONNECT request. net/http's own error
// for that doesn't mention the proxy.
func checkTunnel(_ context.Context, _ *url.URL, _ *http.Request, answer *http.Response) error {
	if answer.StatusCode != http.StatusOK {
		return proxyRefusal(answer.StatusCode)
	}
	return nil
}

// explainTLS returns an error with a hint if err means that one side rejected the other in the TLS
// handshake. Otherwise it returns nil.
func (r *registry) explainTLS(err error) error {
	server := r.failedServer(err)
	dir := trust.ThisHost().CertificateDir(r.settingsName())

	if unverified, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		cause := phrase.Line(strings.TrimPrefix(unverified.Err.Error(), "x509: "))
		return fmt.Errorf("%s isn't trusted: %s; hint: %s%s", server, cause, remedyForCertificate(unverified.Err, dir), r.ignoredSettings())
	}

	alert, ok := errors.AsType[*net.OpError](err)
	if !ok || alert.Op != "remote error" {
		return nil
	}

	remedy := "put client.cert and client.key into " + dir
	if r.anonymous {
		remedy = "use scagent submit -image, because agents don't use credentials"
	}
	return fmt.Errorf("%s refused the connection (%v); hint: if it requires a client certificate, %s%s", server, alert.Err, remedy, r.ignoredSettings())
}

func remedyForCertificate(err error, dir string) string {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case errors.As(err, &x509.HostnameError{}):
		return "use a name that the certificate lists, or have it reissued for this name"
	case isInvalid && invalid.Reason == x509.Expired:
		return "check this host's clock, or have the certificate renewed"
	}
	return "save its CA certificate as " + filepath.Join(dir, "ca.crt")
}

func (r *registry) explainNetwork(err error) error {
	server := r.failedServer(err)
	cause := phrase.Line(lastCause(err).Error())
	isFirstContact := r.client == nil

	network, isNetwork := errors.AsType[*net.OpError](err)
	if isNetwork {
		cause = phrase.Line(network.Err.Error())
	}

	switch {
	case errors.As(err, new(proxyRefusal)):
		return fmt.Errorf("the proxy for %s answered %s; hint: check the image name; hint: %s", server, cause, proxyRemedy)
	case network != nil && network.Op == "proxyconnect":
		return fmt.Errorf("can't reach the proxy for %s: %s; hint: %s", server, cause, proxyRemedy)
	case isBreak(err) && isFirstContact:
		return fmt.Errorf("%s didn't answer after %d tries (%s); hint: check the name, the port and the network", server, maxTries, cause)
	case isBreak(err):
		return fmt.Errorf("the connection to %s broke %d times (%s); hint: try again later", server, maxTries, cause)
	case errors.Is(err, http.ErrSchemeMismatch) && !r.settings.Insecure:
		return fmt.Errorf("%s uses plain HTTP; hint: to allow that, %s", server, r.remedyForPlainHTTP())
	case errno.Is(err, syscall.ECONNREFUSED) && r.mayListenOnPort80():
		return fmt.Errorf("can't reach %s: %s; hint: check the name and the network; hint: if it uses plain HTTP, %s", server, cause, r.remedyForPlainHTTP())
	case isFirstContact && !errors.As(err, new(*url.Error)):
		return fmt.Errorf("can't log in to %s: %s; hint: ask the registry's operator, or use an archive from docker save", server, cause)
	}
	return fmt.Errorf("can't reach %s: %s; hint: check the name and the network", server, cause)
}

// mayListenOnPort80 reports whether the registry might serve plain HTTP on port 80, which wasn't
// tried. That is possible if its name has no port and it isn't marked insecure.
func (r *registry) mayListenOnPort80() bool {
	return !r.settings.Insecure && !strings.Contains(r.host(), ":")
}

func (r *registry) remedyForPlainHTTP() string {
	return fmt.Sprintf(`add %q to "insecure-registries" in Docker's daemon.json, or mark it insecure in podman's registries.conf%s`,
		r.settingsName(), r.ignoredSettings())
}

// ignoredSettings returns a suffix for an error message that mentions the first unusable settings
// file, or "" if there is none.
func (r *registry) ignoredSettings() string {
	if len(r.settings.Ignored) == 0 {
		return ""
	}
	return " (ignored: " + phrase.OneLine(r.settings.Ignored[0].Error(), maxReasonBytes) + ")"
}

// failedServer returns the name, for use in messages, of the server whose request failed with err.
func (r *registry) failedServer(err error) string {
	request, ok := errors.AsType[*url.Error](err)
	if !ok {
		return r.host()
	}

	u, err := url.Parse(request.URL)
	if err != nil || u.Host == "" {
		return r.host()
	}
	return r.server(u.Host)
}

// lastCause returns the innermost error. The outer ones repeat the URL, which may contain a token.
func lastCause(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok { // the library's list of errors has no Unwrap
		err = request
	}

	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}
