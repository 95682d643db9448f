//go:build integration

package scenarios

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// smallProgram prints what an agent does with each part that a small build lacks.
const smallProgram = `package main

import (
	"context"
	"fmt"
	"log"
	"net/http/httptest"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

var double = tasks.NewFunc("double", func(_ context.Context, n int) (int, error) { return 2 * n, nil })

func main() {
	agent.RunHelper()
	cfg := agent.DefaultConfig()
	cfg.Cluster, cfg.Bind, cfg.Multicast, cfg.Temporary, cfg.TellsTrust = "small", "127.0.0.1:0", false, true, true
	metrics, scripts := cfg, cfg
	metrics.Metrics, scripts.Policy.Kinds = "127.0.0.1:0", []tasks.Kind{tasks.JS}
	for _, c := range []agent.Config{metrics, scripts} {
		_, err := agent.New(c)
		fmt.Println(err)
	}
	a, err := agent.New(cfg)
	if err == nil {
		a.Handle(double)
		err = a.Start(context.Background())
	}
	if err != nil {
		log.Fatal(err)
	}
	defer a.Close()
	n, err := double.Call(context.Background(), a, tasks.Any(), 21)
	w := httptest.NewRecorder()
	a.Page("/").ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	fmt.Println(n, err, a.Info().Kinds, w.Code)
}
`

func TestSmallBuildLacksScriptsAndMetrics(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	dir := t.TempDir()
	source, program := filepath.Join(dir, "main.go"), filepath.Join(dir, "program")
	if err := os.WriteFile(source, []byte(smallProgram), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-tags", "scagent_small", "-o", program, source).CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	if info, err := buildinfo.ReadFile(program); err != nil || strings.Contains(info.String(), "goja") {
		t.Errorf("the program has these modules, want no engine for JavaScript: %v, %v", info, err)
	}
	out, err := exec.Command(program).CombinedOutput()
	if err != nil || strings.Count(string(out), "build without -tags scagent_small\n") != 2 ||
		!strings.HasSuffix(string(out), "\n42 <nil> [command file function git node python] 404\n") {
		t.Errorf("the program printed %q, %v; want two rejections, a result, no kind js and no metrics", out, err)
	}
}
