package environment_test

import (
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestResultOfKilledWriterIsNamed(t *testing.T) {
	// The writer has its files from its start. Those that do not count sort first.
	const line = "echo >a-read; exec 3>.hidden 4<a-read 5>~/a-outside 6>result; while :; do :; done &"

	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		suite.ThoroughUnless(t, w.kind == workerKinds["plain"])

		if _, cause := w.run(w.attempt(line), func() {}); cause.UnfinishedFile != "result" {
			t.Errorf("the unfinished file is %q, want result", cause.UnfinishedFile)
		}
	})
}
