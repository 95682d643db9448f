// Package registrytest has a registry of container images in memory, and small images for it.
package registrytest

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/google/go-containerregistry/pkg/registry"
)

// Registry is a registry in memory. It takes the place of http.DefaultTransport, so no request leaves the test.
type Registry struct {
	t       *testing.T
	Handler http.Handler
	// Change alters an answer. try counts the requests for the path, from 1.
	Change func(r *http.Request, try int, answer *http.Response)

	mu    sync.Mutex
	Asked map[string]int // the requests by path; read it only while none runs
}

// Run runs a test in a bubble, for a user without credentials.
func Run(t *testing.T, test func(t *testing.T, r *Registry)) {
	for _, name := range []string{"HOME", "DOCKER_CONFIG", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME"} {
		t.Setenv(name, t.TempDir())
	}
	t.Setenv("REGISTRY_AUTH_FILE", "")
	t.Setenv("CONTAINERS_REGISTRIES_CONF", "")

	original := http.DefaultTransport
	defer func() { http.DefaultTransport = original }()

	synctest.Test(t, func(t *testing.T) {
		r := &Registry{t: t, Handler: registry.New(registry.Logger(log.New(io.Discard, "", 0))), Asked: map[string]int{}}
		http.DefaultTransport = r
		test(t, r)
	})
}

// RoundTrip answers a request, and counts it.
func (r *Registry) RoundTrip(req *http.Request) (*http.Response, error) {
	r.mu.Lock()
	r.Asked[req.URL.Path]++
	try := r.Asked[req.URL.Path]
	r.mu.Unlock()

	whole := req.Clone(req.Context())
	whole.Header.Del("Range") // this registry supports only ranges with an end
	w := httptest.NewRecorder()
	r.Handler.ServeHTTP(w, whole)

	answer := w.Result()
	answer.Request = req
	if r.Change != nil {
		r.Change(req, try, answer)
	}
	return answer, nil
}

// Send stores a blob or a manifest in the repository of Reference.
func (r *Registry) Send(method, path, mediaType, body string) {
	req := httptest.NewRequest(method, "/v2/app/"+path, strings.NewReader(body))
	req.Header.Set("Content-Type", mediaType)
	w := httptest.NewRecorder()
	r.Handler.ServeHTTP(w, req)
	if w.Code != http.StatusCreated {
		r.t.Fatalf("%s %s = %d, %s", method, path, w.Code, w.Body)
	}
}

// Push lets the tag of Reference stand for images, and returns their digest.
func (r *Registry) Push(images ...Image) string {
	for _, p := range images {
		for _, blob := range append([]string{p.Config}, p.Layers...) {
			r.Send(http.MethodPost, "blobs/uploads/?digest=sha256:"+Hash(blob), "", blob)
		}
		r.Send(http.MethodPut, "manifests/sha256:"+Hash(p.Manifest), ManifestType, p.Manifest)
	}

	index := Index(images...)
	r.Send(http.MethodPut, "manifests/1", IndexType, index)
	return "sha256:" + Hash(index)
}

// LayerPath returns the path in the URL of a layer.
func LayerPath(layer string) string { return "/v2/app/blobs/sha256:" + Hash(layer) }

// WantAsked checks how often each layer was requested.
func (r *Registry) WantAsked(times int, layers ...string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, layer := range layers {
		if got := r.Asked[LayerPath(layer)]; got != times {
			r.t.Errorf("the layer %.20q was asked for %d times, want %d", layer, got, times)
		}
	}
}
