package image_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/scagent/scagent/agent/files/image"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/registrytest"
)

const (
	amd64   = "linux/amd64"
	arm64   = "linux/arm64"
	riscv64 = "linux/riscv64"
)

type object = map[string]any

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
	s.Store(registrytest.Hash(string(b)), string(b))
	return registrytest.Hash(string(b)), nil
}

func fetch(t *testing.T, name string, to *memoryStore, platforms ...string) (*tasks.Image, error) {
	source, err := image.Parse(name)
	if err != nil {
		return nil, err
	}
	return source.Fetch(t.Context(), platforms, to)
}

// wantImage fetches an image for amd64 and arm64, and checks its variants and the stored layers.
func wantImage(t *testing.T, name, digest string, images ...registrytest.Image) {
	t.Helper()
	store := &memoryStore{}
	got, err := fetch(t, name, store, amd64, arm64)
	if err != nil {
		t.Fatal(err)
	}

	want := &tasks.Image{Name: name, Digest: digest}
	for _, p := range images {
		want.Variants = append(want.Variants, p.Variant())
		for _, layer := range p.Layers {
			if _, stored := store.Load(registrytest.Hash(layer)); !stored {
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
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		intel, arm, riscv := registrytest.NewImage(amd64, ""), registrytest.NewImage(arm64, ""), registrytest.NewImage(riscv64, "")
		digest := r.Push(riscv, arm, intel)

		wantImage(t, registrytest.Reference, digest, intel, arm)
		r.WantAsked(1, registrytest.BaseLayer, amd64, arm64)
		r.WantAsked(0, riscv64)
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
			if r.URL.Path != registrytest.LayerPath(registrytest.BaseLayer) {
				return
			}

			var offset int64
			fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &offset)
			io.CopyN(io.Discard, answer.Body, offset)
			answer.StatusCode = http.StatusPartialContent
			if offset+1000 < int64(len(registrytest.BaseLayer)) {
				breakAfter(1000, answer)
			}
		},
		"silence": func(r *http.Request, try int, answer *http.Response) {
			if try == 1 && r.URL.Path == registrytest.LayerPath(registrytest.BaseLayer) {
				answer.Body = io.NopCloser(stalled{r.Context()})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
				intel := registrytest.NewImage(amd64, "")
				digest := r.Push(intel)
				r.Change = change
				wantImage(t, registrytest.Reference, digest, intel)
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

	intel := registrytest.NewImage(amd64, "")
	for _, c := range []struct {
		name, path string
		change     func(*http.Response)
		want       string
	}{
		{"missing tag", "/v2/app/manifests/1", status(404), "image registry.test/app:1: registry.test has no such image or tag"},
		{"login", "/v2/app/manifests/1", status(401), "requires a login or has no such image; hint: check the name, or log in with: docker login registry.test"},
		{"rate limit", registrytest.LayerPath(registrytest.BaseLayer), status(429), "is still rate-limiting requests after 4 tries"},
		{"outage", "/v2/", status(503), "answered 503"},
		{"break", registrytest.LayerPath(registrytest.BaseLayer), func(a *http.Response) { breakAfter(100, a) }, "the connection to registry.test broke 4 times"},
		{"changed layer", registrytest.LayerPath(registrytest.BaseLayer), replace(strings.ToUpper(registrytest.BaseLayer)), "is damaged"},
		{"short layer", registrytest.LayerPath(registrytest.BaseLayer), replace("base"), "is damaged"},
		{"long layer", registrytest.LayerPath(registrytest.BaseLayer), replace(registrytest.BaseLayer + "more"), "is damaged"},
		{"changed configuration", registrytest.LayerPath(intel.Config), replace("{}"), "is damaged"},
		{"web page", "/v2/app/manifests/1", replace("<html>\n"), "is invalid"},
		{"other platforms", "/v2/app/manifests/1", replace(registrytest.Index(registrytest.NewImage(arm64, ""), registrytest.NewImage(riscv64, ""))), "it was built for linux/arm64, linux/riscv64, but the workers need linux/amd64"},
	} {
		t.Run(c.name, func(t *testing.T) {
			registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
				r.Push(intel)
				r.Change = func(req *http.Request, _ int, answer *http.Response) {
					if req.URL.Path == c.path {
						c.change(answer)
					}
				}

				store := &memoryStore{}
				_, err := fetch(t, registrytest.Reference, store, amd64)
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
func requireLogin(r *registrytest.Registry) {
	r.Change = func(req *http.Request, _ int, answer *http.Response) {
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
	writeFile(t, filepath.Join(os.Getenv(variable), file), registrytest.JSON(object{"auths": object{key: object{"auth": []byte("me:" + password)}}}))
}

func TestCredentialsOfDockerAndPodmanAreUsed(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		intel := registrytest.NewImage(amd64, "")
		digest := r.Push(intel)
		requireLogin(r)

		writeLogin(t, "DOCKER_CONFIG", "config.json", "registry.test", "wrong")
		_, err := fetch(t, registrytest.Reference, &memoryStore{}, amd64)
		wantLine(t, err, "registry.test rejected your login")

		writeLogin(t, "DOCKER_CONFIG", "config.json", "registry.test", "right")
		wantImage(t, registrytest.Reference, digest, intel)

		writeLogin(t, "DOCKER_CONFIG", "config.json", "other.test", "wrong")
		writeLogin(t, "XDG_RUNTIME_DIR", "containers/auth.json", "registry.test", "right")
		wantImage(t, registrytest.Reference, digest, intel)

		_, err = image.Resolve(t.Context(), registrytest.Reference, []string{amd64}, &memoryStore{})
		wantLine(t, err, "agents don't use credentials")
	})
}

func TestAbsentCredentialHelperBlocksOnlyImagesThatNeedALogin(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		intel := registrytest.NewImage(amd64, "")
		digest := r.Push(intel)
		file := filepath.Join(os.Getenv("DOCKER_CONFIG"), "config.json")
		writeFile(t, file, `{"credsStore":"scagent-absent"}`)
		wantImage(t, registrytest.Reference, digest, intel)

		requireLogin(r)
		_, err := fetch(t, registrytest.Reference, &memoryStore{}, amd64)
		wantLine(t, err, file+" lists the credential helper docker-credential-scagent-absent, which isn't installed")

		writeLogin(t, "XDG_RUNTIME_DIR", "containers/auth.json", "registry.test", "right")
		wantImage(t, registrytest.Reference, digest, intel)
	})
}
