//go:build integration && linux

package endtoend

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/scagent/scagent/test/harness/suite"
)

// loopbackRegistry is a registry that only one host reaches.
type loopbackRegistry struct {
	t       *testing.T
	addr    string
	handler http.Handler

	mu    sync.Mutex
	asked map[string]int // by the last element of the path
}

func serveRegistry(t *testing.T, h *host) *loopbackRegistry {
	var listener net.Listener
	var err error
	h.inside(func() { listener, err = net.Listen("tcp", "127.0.0.1:0") })
	if err != nil {
		t.Fatal(err)
	}

	r := &loopbackRegistry{t: t, addr: listener.Addr().String(), asked: map[string]int{}}
	r.handler = registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := &http.Server{Handler: r}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return r
}

func (r *loopbackRegistry) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	r.asked[filepath.Base(req.URL.Path)]++
	r.mu.Unlock()
	r.handler.ServeHTTP(w, req)
}

func (r *loopbackRegistry) timesAsked(content []byte) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.asked[ociDigest(content)]
}

func ociDigest(content []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(content)) }

func (r *loopbackRegistry) send(method, path string, body []byte) {
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, httptest.NewRequest(method, "/v2/app/"+path, bytes.NewReader(body)))
	if w.Code != http.StatusCreated {
		r.t.Fatalf("%s %s = %d, %s", method, path, w.Code, w.Body)
	}
}

// pushBlob returns the descriptor of the blob.
func (r *loopbackRegistry) pushBlob(mediaType string, content []byte) any {
	r.send(http.MethodPost, "blobs/uploads/?digest="+ociDigest(content), content)
	return map[string]any{"mediaType": mediaType, "digest": ociDigest(content), "size": len(content)}
}

// push stores an image for this architecture, and returns its reference.
func (r *loopbackRegistry) push(variable string, layers ...[]byte) string {
	var descriptors []any
	for _, layer := range layers {
		descriptors = append(descriptors, r.pushBlob("application/vnd.oci.image.layer.v1.tar+gzip", layer))
	}

	config := fmt.Appendf(nil, `{"os":"linux","architecture":%q,"config":{"Env":[%q]}}`, runtime.GOARCH, variable)
	manifest, err := json.Marshal(map[string]any{
		"schemaVersion": 2,
		"config":        r.pushBlob("application/vnd.oci.image.config.v1+json", config),
		"layers":        descriptors,
	})
	if err != nil {
		r.t.Fatal(err)
	}

	r.send(http.MethodPut, "manifests/1", manifest)
	return r.addr + "/app:1"
}

// gzipLayer returns a layer of executable files, which are contents by absolute paths.
func gzipLayer(files map[string][]byte) []byte {
	var b bytes.Buffer
	compressed := gzip.NewWriter(&b)
	w := tar.NewWriter(compressed)
	for name, content := range files {
		w.WriteHeader(&tar.Header{Name: name[1:], Mode: 0o755, Size: int64(len(content))})
		w.Write(content)
	}

	w.Close()
	compressed.Close()
	return b.Bytes()
}

// shellLayer returns a layer with this host's shell and its libraries.
func shellLayer(t *testing.T) []byte {
	libraries, _ := exec.Command("ldd", "/bin/sh").Output() // it fails for a static shell

	files := map[string][]byte{}
	for word := range strings.FieldsSeq("/bin/sh " + string(libraries)) {
		if !filepath.IsAbs(word) {
			continue
		}

		content, err := os.ReadFile(word)
		if err != nil {
			t.Fatal(err)
		}
		files[word] = content
	}
	return gzipLayer(files)
}

func TestImageOfTheSubmittersRegistryRunsOnAgentsOfRootAndOfAUser(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	need(t, "setpriv", "ldd")

	l := newLab(t)
	hosts := l.hosts(3)
	submitter := hosts[0].agent("-role", "master")
	hosts[1].agent("-name", "of-root", "-join", submitter.addr)

	user := lookup(t, "daemon")
	home := filepath.Join(l.dir, "home")
	hosts[2].sh(fmt.Sprintf("install -d -m 700 -o %s %s", user.Uid, home)).ok(t)
	program := filepath.Join(home, "program") // an image needs a path to the program that the user can follow
	hosts[2].sh(fmt.Sprintf("install -m 755 %s %s", binary(t), program)).ok(t)
	hosts[2].sh(fmt.Sprintf("install -m 600 -o %s /etc/scagent/secret %s", user.Uid, home)).ok(t)
	hosts[2].Env = []string{"XDG_RUNTIME_DIR=" + home, "SCAGENT_SECRET_FILE=" + home + "/secret"}
	ofUser := &agent{host: hosts[2], process: start(t, hosts[2].Command("setpriv", "--reuid", user.Uid, "--regid", user.Gid, "--clear-groups",
		program, "agent", "-name", "of-user", "-state-dir", home+"/state", "-join", submitter.addr))}
	ofUser.up()

	r := serveRegistry(t, hosts[0])
	layers := [][]byte{shellLayer(t), gzipLayer(map[string][]byte{"/greeting": []byte("hello\n")})}
	reference := r.push("WHOM=image", layers...)

	const line = `read word </greeting; echo $word $WHOM $PWD; test ! -e /etc/os-release`
	for _, worker := range []string{"of-root", "of-user"} {
		submitter.call("submit", "-on", worker, "-image", reference, "--", "/bin/sh", "-c", line).want(t, 0, "hello image /task\n")
	}
	submitter.call("map", "-k", "-image", reference, "--", "/bin/sh", "-c", "echo $WHOM {}", ":::", "1", "2").want(t, 0, "image 1\nimage 2\n")

	for n, layer := range layers {
		if got := r.timesAsked(layer); got != 1 {
			t.Errorf("the registry was asked %d times for layer %d, want once", got, n+1)
		}
	}
}
