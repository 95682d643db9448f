package image_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/scagent/scagent/agent/files/image"
	"github.com/scagent/scagent/tasks"
)

const (
	reference = "registry.test/app:1"
	amd64     = "linux/amd64"
	arm64     = "linux/arm64"
	riscv64   = "linux/riscv64"

	manifestType = "application/vnd.oci.image.manifest.v1+json"
	indexType    = "application/vnd.oci.image.index.v1+json"
)

type object = map[string]any

func hashOf(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

func jsonOf(v any) string {
	b, _ := json.Marshal(v)
	return string(b)
}

func descriptor(mediaType, content string) object {
	return object{"mediaType": mediaType, "digest": "sha256:" + hashOf(content), "size": len(content)}
}

// baseLayer is the lowest layer of each platform.
var baseLayer = strings.Repeat("base ", 2000)

// parts are the parts of an image for one platform.
type parts struct {
	platform, config, manifest string
	layers                     []string
}

func partsOf(platform, version string) parts {
	p := parts{platform: platform, layers: []string{baseLayer, platform + version}}

	var diffIDs []string
	var layers []object
	for _, layer := range p.layers {
		diffIDs = append(diffIDs, "sha256:"+hashOf(layer))
		layers = append(layers, descriptor("application/vnd.oci.image.layer.v1.tar", layer))
	}

	system, architecture, _ := strings.Cut(platform, "/")
	architecture, _, _ = strings.Cut(architecture, "/") // only the index has the level
	config := object{"Env": []string{"FOR=" + platform}, "Entrypoint": []string{"/entry"}, "Cmd": []string{"serve"}, "WorkingDir": "/app", "User": "app"}
	p.config = jsonOf(object{"os": system, "architecture": architecture, "config": config, "rootfs": object{"diff_ids": diffIDs}})
	p.manifest = jsonOf(object{"schemaVersion": 2, "config": descriptor("application/vnd.oci.image.config.v1+json", p.config), "layers": layers})
	return p
}

func (p parts) variant() tasks.ImageVariant {
	v := tasks.ImageVariant{
		Platform:   p.platform,
		Env:        []string{"FOR=" + p.platform},
		Entrypoint: []string{"/entry"},
		Cmd:        []string{"serve"},
		WorkDir:    "/app",
		User:       "app",
	}
	for _, layer := range p.layers {
		v.Layers = append(v.Layers, tasks.Content{Blob: hashOf(layer), Size: int64(len(layer))})
	}
	return v
}

func indexOf(images ...parts) string {
	var entries []object
	for _, p := range images {
		system, architecture, _ := strings.Cut(p.platform, "/")
		architecture, level, _ := strings.Cut(architecture, "/")
		entry := descriptor(manifestType, p.manifest)
		entry["platform"] = object{"os": system, "architecture": architecture, "variant": level}
		entries = append(entries, entry)
	}
	return jsonOf(object{"schemaVersion": 2, "manifests": entries})
}

// testRegistry is a registry in memory. It takes the place of http.DefaultTransport, so no request leaves the test.
type testRegistry struct {
	t       *testing.T
	handler http.Handler
	// change alters an answer. try counts the requests for the path, from 1.
	change func(r *http.Request, try int, answer *http.Response)

	mu    sync.Mutex
	asked map[string]int // by path
}

// withRegistry runs a test in a bubble, for a user without credentials.
func withRegistry(t *testing.T, test func(t *testing.T, r *testRegistry)) {
	for _, name := range []string{"HOME", "DOCKER_CONFIG", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME"} {
		t.Setenv(name, t.TempDir())
	}
	t.Setenv("REGISTRY_AUTH_FILE", "")
	t.Setenv("CONTAINERS_REGISTRIES_CONF", "")

	original := http.DefaultTransport
	defer func() { http.DefaultTransport = original }()

	synctest.Test(t, func(t *testing.T) {
		r := &testRegistry{t: t, handler: registry.New(registry.Logger(log.New(io.Discard, "", 0))), asked: map[string]int{}}
		http.DefaultTransport = r
		test(t, r)
	})
}

func (r *testRegistry) RoundTrip(req *http.Request) (*http.Response, error) {
	r.mu.Lock()
	r.asked[req.URL.Path]++
	try := r.asked[req.URL.Path]
	r.mu.Unlock()

	whole := req.Clone(req.Context())
	whole.Header.Del("Range") // this registry supports only ranges with an end
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, whole)

	answer := w.Result()
	answer.Request = req
	if r.change != nil {
		r.change(req, try, answer)
	}
	return answer, nil
}

func (r *testRegistry) send(method, path, mediaType, body string) {
	req := httptest.NewRequest(method, "/v2/app/"+path, strings.NewReader(body))
	req.Header.Set("Content-Type", mediaType)
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, req)
	if w.Code != http.StatusCreated {
		r.t.Fatalf("%s %s = %d, %s", method, path, w.Code, w.Body)
	}
}

// push lets the tag of reference stand for images, and returns their digest.
func (r *testRegistry) push(images ...parts) string {
	for _, p := range images {
		for _, blob := range append([]string{p.config}, p.layers...) {
			r.send(http.MethodPost, "blobs/uploads/?digest=sha256:"+hashOf(blob), "", blob)
		}
		r.send(http.MethodPut, "manifests/sha256:"+hashOf(p.manifest), manifestType, p.manifest)
	}

	index := indexOf(images...)
	r.send(http.MethodPut, "manifests/1", indexType, index)
	return "sha256:" + hashOf(index)
}

func layerPath(layer string) string { return "/v2/app/blobs/sha256:" + hashOf(layer) }

func (r *testRegistry) wantAsked(times int, layers ...string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, layer := range layers {
		if got := r.asked[layerPath(layer)]; got != times {
			r.t.Errorf("the layer %.20q was asked for %d times, want %d", layer, got, times)
		}
	}
}

// memoryStore has layers by their hashes.
type memoryStore struct{ sync.Map }

func (s *memoryStore) HasLayer(_ context.Context, hash string) (bool, error) {
	_, has := s.Load(hash)
	return has, nil
}

func (s *memoryStore) PutLayer(_ context.Context, r io.Reader, _ int64) (string, error) {
	b, err := io.ReadAll(r)
	if err != nil {
		return "", err
	}
	s.Store(hashOf(string(b)), string(b))
	return hashOf(string(b)), nil
}

func fetch(t *testing.T, name string, to *memoryStore, platforms ...string) (*tasks.Image, error) {
	source, err := image.Parse(name)
	if err != nil {
		return nil, err
	}
	return source.Fetch(t.Context(), platforms, to)
}

// wantImage fetches an image for amd64 and arm64, and checks its variants and the stored layers.
func wantImage(t *testing.T, name, digest string, images ...parts) {
	t.Helper()
	store := &memoryStore{}
	got, err := fetch(t, name, store, amd64, arm64)
	if err != nil {
		t.Fatal(err)
	}

	want := &tasks.Image{Name: name, Digest: digest}
	for _, p := range images {
		want.Variants = append(want.Variants, p.variant())
		for _, layer := range p.layers {
			if _, stored := store.Load(hashOf(layer)); !stored {
				t.Errorf("the layer %.20q is not stored", layer)
			}
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("image = %+v\nwant %+v", got, want)
	}
}

func wantLine(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
		t.Errorf("error = %v; want one line with %q", err, want)
	}
}

func TestEachLayerOfTheWantedPlatformsIsFetchedOnce(t *testing.T) {
	withRegistry(t, func(t *testing.T, r *testRegistry) {
		intel, arm, riscv := partsOf(amd64, ""), partsOf(arm64, ""), partsOf(riscv64, "")
		digest := r.push(riscv, arm, intel)

		wantImage(t, reference, digest, intel, arm)
		r.wantAsked(1, baseLayer, amd64, arm64)
		r.wantAsked(0, riscv64)
		wantImage(t, "registry.test/app@"+digest, digest, intel, arm)
	})
}

// breakAfter makes an answer end with an error after n bytes.
func breakAfter(n int64, answer *http.Response) {
	answer.Body = io.NopCloser(io.MultiReader(io.LimitReader(answer.Body, n), iotest.ErrReader(io.ErrUnexpectedEOF)))
}

// stalled is a body that sends nothing until its request ends.
type stalled struct{ request context.Context }

func (s stalled) Read([]byte) (int, error) {
	<-s.request.Done()
	return 0, s.request.Err()
}

func TestPassingFaultsOfARegistryAreRetried(t *testing.T) {
	for name, change := range map[string]func(*http.Request, int, *http.Response){
		"rate limit": func(_ *http.Request, try int, answer *http.Response) {
			if try < 3 {
				answer.StatusCode = http.StatusTooManyRequests
			}
		},
		"breaks without ranges": func(_ *http.Request, try int, answer *http.Response) {
			if try < 3 {
				breakAfter(int64(5*try), answer)
			}
		},
		"many breaks with ranges": func(r *http.Request, _ int, answer *http.Response) {
			if r.URL.Path != layerPath(baseLayer) {
				return
			}

			var offset int64
			fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &offset)
			io.CopyN(io.Discard, answer.Body, offset)
			answer.StatusCode = http.StatusPartialContent
			if offset+1000 < int64(len(baseLayer)) {
				breakAfter(1000, answer)
			}
		},
		"silence": func(r *http.Request, try int, answer *http.Response) {
			if try == 1 && r.URL.Path == layerPath(baseLayer) {
				answer.Body = io.NopCloser(stalled{r.Context()})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRegistry(t, func(t *testing.T, r *testRegistry) {
				intel := partsOf(amd64, "")
				digest := r.push(intel)
				r.change = change
				wantImage(t, reference, digest, intel)
			})
		})
	}
}

func TestFaultsOfARegistryAreOneLineAndStoreNoBadLayer(t *testing.T) {
	replace := func(content string) func(*http.Response) {
		return func(answer *http.Response) { answer.Body = io.NopCloser(strings.NewReader(content)) }
	}
	status := func(code int) func(*http.Response) {
		return func(answer *http.Response) { answer.StatusCode = code }
	}

	intel := partsOf(amd64, "")
	for _, c := range []struct {
		name, path string
		change     func(*http.Response)
		want       string
	}{
		{"missing tag", "/v2/app/manifests/1", status(404), "image registry.test/app:1: registry.test has no such image or tag"},
		{"login", "/v2/app/manifests/1", status(401), "wants a login or has no such image; check the name, or log in: docker login registry.test"},
		{"rate limit", layerPath(baseLayer), status(429), "limits the rate of requests, also after 4 tries"},
		{"outage", "/v2/", status(503), "answers 503"},
		{"break", layerPath(baseLayer), func(a *http.Response) { breakAfter(100, a) }, "registry.test broke off 4 times"},
		{"changed layer", layerPath(baseLayer), replace(strings.ToUpper(baseLayer)), "is damaged"},
		{"short layer", layerPath(baseLayer), replace("base"), "is damaged"},
		{"long layer", layerPath(baseLayer), replace(baseLayer + "more"), "is damaged"},
		{"changed configuration", layerPath(intel.config), replace("{}"), "is damaged"},
		{"web page", "/v2/app/manifests/1", replace("<html>\n"), "is invalid"},
		{"other platforms", "/v2/app/manifests/1", replace(indexOf(partsOf(arm64, ""), partsOf(riscv64, ""))), "it is for linux/arm64, linux/riscv64, and the workers need linux/amd64"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withRegistry(t, func(t *testing.T, r *testRegistry) {
				r.push(intel)
				r.change = func(req *http.Request, _ int, answer *http.Response) {
					if req.URL.Path == c.path {
						c.change(answer)
					}
				}

				store := &memoryStore{}
				_, err := fetch(t, reference, store, amd64)
				wantLine(t, err, c.want)

				for _, layer := range store.Range {
					if layer != amd64 {
						t.Errorf("the store has %.20q", layer)
					}
				}
			})
		})
	}
}

// requireLogin makes the registry accept only the user "me" with the password "right".
func (r *testRegistry) requireLogin() {
	r.change = func(req *http.Request, _ int, answer *http.Response) {
		if user, password, _ := req.BasicAuth(); user != "me" || password != "right" {
			answer.StatusCode = http.StatusUnauthorized
			answer.Header.Set("WWW-Authenticate", `Basic realm="test"`)
			answer.Body = io.NopCloser(&bytes.Buffer{})
		}
	}
}

func writeFile(t *testing.T, file, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func writeLogin(t *testing.T, variable, file, key, password string) {
	t.Helper()
	writeFile(t, filepath.Join(os.Getenv(variable), file), jsonOf(object{"auths": object{key: object{"auth": []byte("me:" + password)}}}))
}

func TestCredentialsOfDockerAndPodmanAreUsed(t *testing.T) {
	withRegistry(t, func(t *testing.T, r *testRegistry) {
		intel := partsOf(amd64, "")
		digest := r.push(intel)
		r.requireLogin()

		writeLogin(t, "DOCKER_CONFIG", "config.json", "registry.test", "wrong")
		_, err := fetch(t, reference, &memoryStore{}, amd64)
		wantLine(t, err, "registry.test refuses your login")

		writeLogin(t, "DOCKER_CONFIG", "config.json", "registry.test", "right")
		wantImage(t, reference, digest, intel)

		writeLogin(t, "DOCKER_CONFIG", "config.json", "other.test", "wrong")
		writeLogin(t, "XDG_RUNTIME_DIR", "containers/auth.json", "registry.test", "right")
		wantImage(t, reference, digest, intel)

		_, err = image.Resolve(t.Context(), reference, []string{amd64}, &memoryStore{})
		wantLine(t, err, "an agent uses no credentials")
	})
}

func TestAbsentCredentialHelperBlocksOnlyImagesThatNeedALogin(t *testing.T) {
	withRegistry(t, func(t *testing.T, r *testRegistry) {
		intel := partsOf(amd64, "")
		digest := r.push(intel)
		file := filepath.Join(os.Getenv("DOCKER_CONFIG"), "config.json")
		writeFile(t, file, `{"credsStore":"scagent-absent"}`)
		wantImage(t, reference, digest, intel)

		r.requireLogin()
		_, err := fetch(t, reference, &memoryStore{}, amd64)
		wantLine(t, err, file+" names the credential helper docker-credential-scagent-absent, which is not installed")

		writeLogin(t, "XDG_RUNTIME_DIR", "containers/auth.json", "registry.test", "right")
		wantImage(t, reference, digest, intel)
	})
}
