//go:build integration

package jobtable

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// start is one start of a program or a setup.
type start struct {
	at   time.Time
	task tasks.Task
}

// programs records the starts within a cell.
type programs struct {
	mu     sync.Mutex
	starts []start
}

func (p *programs) add(t tasks.Task) (isFirst bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.starts = append(p.starts, start{time.Now(), t})
	return len(p.starts) == 1
}

// take returns the starts, and forgets them.
func (p *programs) take() []start {
	p.mu.Lock()
	defer p.mu.Unlock()
	starts := p.starts
	p.starts = nil
	return starts
}

// host is a host in memory that runs programs without processes.
type host struct {
	*memnet.Host
	programs *programs
}

// runTime is how long each program takes.
const runTime = time.Second

// RunProgram runs one of these commands:
//
//	echo WORD…    prints the words
//	cat FILE…     prints the files
//	copy FROM TO  copies a directory
//	flaky         fails if it is the first program of its cell
func (h host) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	isFirst := h.programs.add(*a.Task)
	if !wake.Wait(ctx, time.After(runTime)) {
		return (&process.Exit{Stopped: process.Reason(ctx)}).Outcome(ctx)
	}

	if c := a.Task.Callee; c != nil {
		return call(filepath.Join(spec.Dir, c.File))
	}

	argv := spec.Argv
	if line := argv[len(argv)-1]; strings.Contains(line, " ") { // a setup has a shell
		argv = strings.Fields(line)
	}

	text, err := interpret(argv, spec.Dir, isFirst)
	io.WriteString(spec.Stdout, text)
	exit := &process.Exit{StdoutBytes: int64(len(text))}
	if err != nil {
		exit.Status = 1
	}
	return exit.Outcome(ctx)
}

// call stands for a Python function. It returns the content of its file if that is JSON.
func call(file string) tasks.Outcome {
	code, err := os.ReadFile(file)
	if err != nil || !json.Valid(code) {
		return tasks.Outcome{Code: tasks.Failed, Text: "SyntaxError"}
	}
	return tasks.Outcome{Value: code, Encoding: tasks.JSON}
}

// largeValue is too large for a message.
var largeValue = `"` + strings.Repeat("x", tasks.MaxValueBytes) + `"`

// codeDir returns a new directory with the file f.py.
func codeDir(t *testing.T, code string) string {
	dir := t.TempDir()
	must(os.WriteFile(filepath.Join(dir, "f.py"), []byte(code), 0o644))
	return dir
}

func interpret(argv []string, dir string, isFirst bool) (output string, _ error) {
	switch argv[0] {
	case "echo":
		output = strings.Join(argv[1:], " ") + "\n"
	case "cat":
		for _, name := range argv[1:] {
			content, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil {
				return "", err
			}
			output += string(content)
		}
	case "copy":
		return "", os.CopyFS(filepath.Join(dir, argv[2]), os.DirFS(filepath.Join(dir, argv[1])))
	case "flaky":
		if isFirst {
			return "", errors.New("the first start fails")
		}
	}
	return output, nil
}

// The image in the registry.
const (
	imageName = "registry.test/app:1"
	layer     = "a layer"
)

var (
	imageConfig = fmt.Sprintf(`{"os":"linux","architecture":%q,"rootfs":{"diff_ids":[%q]}}`, runtime.GOARCH, digestOf(layer))
	manifest    = fmt.Sprintf(`{"schemaVersion":2,"config":%s,"layers":[%s]}`, descriptor("config.v1+json", imageConfig), descriptor("layer.v1.tar", layer))
)

func digestOf(content string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(content))) }

func descriptor(kind, content string) string {
	return fmt.Sprintf(`{"mediaType":"application/vnd.oci.image.%s","digest":%q,"size":%d}`, kind, digestOf(content), len(content))
}

// registry has contents by the last element of their paths.
type registry map[string]string

func (r registry) RoundTrip(req *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json")
	w.WriteString(r[path.Base(req.URL.Path)])

	answer := w.Result()
	answer.Request = req
	return answer, nil
}

// useRegistry replaces http.DefaultTransport, so that no request leaves the test. It also hides the user's credentials.
func useRegistry(t *testing.T) {
	for _, name := range []string{"HOME", "DOCKER_CONFIG", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME"} {
		t.Setenv(name, t.TempDir())
	}
	t.Setenv("REGISTRY_AUTH_FILE", "")

	original := http.DefaultTransport
	t.Cleanup(func() { http.DefaultTransport = original })
	http.DefaultTransport = registry{"1": manifest, digestOf(imageConfig): imageConfig, digestOf(layer): layer}
}
