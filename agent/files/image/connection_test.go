package image_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/files/image"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/test/harness/registrytest"
)

// serve makes every address lead to the registry, on a network in memory. A nil config means plain HTTP.
func serve(t *testing.T, r *registrytest.Registry, config *tls.Config) *http.Transport {
	const addr = "10.0.0.1:5000"
	network := memnet.New()
	network.SetDelay(time.Microsecond) // so a client has sent its request before the server can close the connection
	host, client := network.Host("10.0.0.1"), network.Host("10.0.0.2")

	listener, _, err := host.Listen(t.Context(), addr)
	if err != nil {
		t.Fatal(err)
	}
	if config != nil {
		listener = tls.NewListener(listener, config)
	}

	server := &http.Server{Handler: r.Handler, ErrorLog: log.New(io.Discard, "", 0)}
	go server.Serve(listener)
	t.Cleanup(func() {
		server.Close()
		host.Kill()
		client.Kill()
		time.Sleep(time.Minute) // net/http lingers after a bad request
	})

	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return client.Dial(ctx, addr) }}
	http.DefaultTransport = transport
	return transport
}

// selfSigned returns a server's configuration for registry.test that is valid for an hour, and its parts as PEM.
func selfSigned(t *testing.T) (config *tls.Config, certificate, key string) {
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"registry.test"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}

	config = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
	certificate = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	key = string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
	return config, certificate, key
}

func inHome(path string) string { return filepath.Join(os.Getenv("HOME"), path) }

func wantFailure(t *testing.T, name, want string) {
	t.Helper()
	_, err := fetch(t, name, &memoryStore{}, amd64)
	wantLine(t, err, want)
}

func TestPlainHTTPNeedsASetting(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		intel := registrytest.NewImage(amd64, "")
		digest := r.Push(intel)
		serve(t, r, nil)
		wantFailure(t, registrytest.Reference, `uses plain HTTP; hint: to allow that, add "registry.test" to "insecure-registries"`)

		file := inHome(".config/containers/registries.conf")
		writeFile(t, file, "[[registry")
		wantFailure(t, registrytest.Reference, "ignored: "+file)

		writeFile(t, file, "[[registry]]\nlocation = 'registry.test'\ninsecure = true")
		wantImage(t, registrytest.Reference, digest, intel)
	})
}

func TestCertificateIsCheckedAgainstTheAuthoritiesOfItsRegistry(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		intel := registrytest.NewImage(amd64, "")
		digest := r.Push(intel)
		config, certificate, _ := selfSigned(t)
		serve(t, r, config).TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}

		file := inHome(".config/containers/certs.d/registry.test/ca.crt")
		wantFailure(t, registrytest.Reference, "save its CA certificate as "+file)

		writeFile(t, file, certificate)
		wantImage(t, registrytest.Reference, digest, intel)
		wantFailure(t, "registry.test:5001/app:1", "unknown authority")
		wantFailure(t, "10.0.0.1:5000/app:1", "use a name that the certificate lists")

		time.Sleep(2 * time.Hour)
		wantFailure(t, registrytest.Reference, "have the certificate renewed")

		writeFile(t, inHome(".docker/daemon.json"), `{"insecure-registries": ["registry.test"]}`)
		wantImage(t, registrytest.Reference, digest, intel)
	})
}

func TestClientCertificateIsUsedButNotByAnAgent(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		intel := registrytest.NewImage(amd64, "")
		digest := r.Push(intel)
		config, certificate, key := selfSigned(t)
		config.ClientAuth = tls.RequireAnyClientCert
		serve(t, r, config)

		dir := inHome(".docker/certs.d/registry.test")
		writeFile(t, filepath.Join(dir, "ca.crt"), certificate)
		wantFailure(t, registrytest.Reference, "put client.cert and client.key into")

		writeFile(t, filepath.Join(dir, "client.cert"), certificate)
		writeFile(t, filepath.Join(dir, "client.key"), key)
		wantImage(t, registrytest.Reference, digest, intel)

		_, err := image.Resolve(t.Context(), registrytest.Reference, []string{amd64}, &memoryStore{})
		wantLine(t, err, "agents don't use credentials")
	})
}

func TestProxyThatRefusesIsNamed(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		r.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
		serve(t, r, nil).Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy.test"})
		wantFailure(t, registrytest.Reference, "the proxy for registry.test answered 403 Forbidden")
	})
}

func TestRegistryThatNeverAnswersIsNotAPassingFault(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		r.Handler = http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) { <-req.Context().Done() })
		config, certificate, _ := selfSigned(t)
		serve(t, r, config)

		writeFile(t, inHome(".docker/certs.d/registry.test/ca.crt"), certificate)
		wantFailure(t, registrytest.Reference, "check the name, the port and the network")
	})
}
