//go:build integration && unix

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

var manyParts = suite.Amount(2000, 8000)

var partTime = time.Unix(900_000_000, 0)

func partPath(dir string, i int) string { return filepath.Join(dir, "part", fmt.Sprint("frame-", i)) }

func writeManyParts(dir string) error {
	if err := os.MkdirAll(filepath.Join(dir, "part", "empty"), 0o755); err != nil {
		return err
	}
	for i := range manyParts {
		if err := os.WriteFile(partPath(dir, i), fmt.Append(nil, i), 0o644); err != nil {
			return err
		}
	}
	return os.Chtimes(partPath(dir, 0), partTime, partTime)
}

func compareManyParts(dir string) error {
	for i := range manyParts {
		if data, err := os.ReadFile(partPath(dir, i)); string(data) != fmt.Sprint(i) {
			return fmt.Errorf("file %d has %q, %v", i, data, err)
		}
	}
	if st, err := os.Stat(partPath(dir, 0)); err != nil || !st.ModTime().Equal(partTime) {
		return fmt.Errorf("the first file has lost its time; error: %v", err)
	}

	_, err := os.ReadDir(filepath.Join(dir, "part", "empty"))
	return err
}

func TestManyTempFilesTravelAsTree(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		made := p.make("many")
		p.Delay(50 * time.Millisecond)
		began := time.Now()

		reader := tempReader(made.Run)
		reader.Task.Shell = "compare"
		if read := p.result(p.submit(1, reader)); read.State != tasks.StateDone {
			t.Errorf("the later job is %s: %s", read.State, read.Error)
		}

		dir := t.TempDir()
		if _, err := p.Agent(3).Jobs().FetchMatching(t.Context(), made.Run, dir, "part"); err != nil {
			t.Fatal(err)
		}
		if err := compareManyParts(dir); err != nil {
			t.Errorf("after a fetch: %v", err)
		}

		if took := time.Since(began); took > suite.Amount(5*time.Second, 20*time.Second) {
			t.Errorf("both transfers took %v, want a few round trips", took)
		}
	})
}
