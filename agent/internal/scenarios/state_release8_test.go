//go:build integration && unix

package scenarios

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/catalog"
)

// The script test/compat/store.sh made these archives with release 59aa6e19.

// beforeTimedJobOfRelease8 is less than a minute before the start of the job timed, in both archives.
var beforeTimedJobOfRelease8 = time.Date(2027, time.January, 2, 7, 14, 10, 0, time.UTC)

func TestJobsThatAnAgentOfRelease8StoredContinue(t *testing.T) {
	testJobsOfRelease8(t, "testdata/agent-59aa6e19.tar.gz", 1)
}

func TestJobsThatKeepersOfRelease8StoredContinue(t *testing.T) {
	testJobsOfRelease8(t, "testdata/keepers-59aa6e19.tar.gz", 3)
}

func testJobsOfRelease8(t *testing.T, archive string, agents int) {
	dir := unpackStoredJobs(t, archive)
	deliveries := openStoredLedger(t, filepath.Join(dir, "ledger"))

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(beforeTimedJobOfRelease8))
		s := openStoredJobs(t, dir, agents)

		s.checkJobsOfRelease8(dir, "2027-01-03 06:", agents)
		s.checkLedger(deliveries)
	})
}

// checkJobsOfRelease8 checks the jobs of the archive that is unpacked in dir.
func (s *storedJobs) checkJobsOfRelease8(dir, nextOfSchedule string, agents int) {
	blobDir := filepath.Join(dir, "n1", "blobs")
	if agents > 1 {
		blobDir = filepath.Join(dir, "n2", "pool", "blobs")
	}

	s.checkJobsOfRelease7(dir, nextOfSchedule)
	s.checkAlways()
	s.checkKeptChanges()
	s.checkSnapshot(blobDir)
}

func (s *storedJobs) checkAlways() {
	s.want(s.ids["always"], storedResult{exit: 3, files: map[string]string{"built": "half\n"}})
	s.want(s.ids["unfinished"], storedResult{exit: 3, files: map[string]string{"built": "late\n"}})

	round, err := s.client.Retry(s.t.Context(), s.ids["always"], api.RetryRequest{})
	s.must(err)

	s.want(round.Run, storedResult{exit: 3, files: map[string]string{"built": "half\n"}})
}

// checkKeptChanges reads the changes of a task that has failed without -always.
func (s *storedJobs) checkKeptChanges() {
	if kept := s.keptChanges("withheld"); kept["test.log"] != "why\n" {
		s.t.Errorf("the job withheld has the changes %q, want test.log with the line why", kept)
	}
}

// keptChanges returns the project files that an unsuccessful task changed, by name.
func (s *storedJobs) keptChanges(name string) map[string]string {
	task := s.task(name)
	if task.KeptChanges == nil {
		s.t.Fatalf("the job %s has lost its changes", name)
	}

	changes := *task.KeptChanges
	changes.Type = api.TypeTree
	return s.files(&api.TaskStatus{ID: task.ID, Outputs: []api.OutputStatus{changes}})
}

// checkSnapshot reads the file of a snapshot as a worker does. Its job cannot run, because the archive has no program.
func (s *storedJobs) checkSnapshot(blobDir string) {
	if job := s.overview("snapshot"); job.Queued != 1 || job.Tasks[0].Image != "mine" {
		s.t.Errorf("the job snapshot is %+v, want a queued task in the image mine", job)
	}

	blobs := s.readBlobs(blobDir)
	load := func(content catalog.Packed) ([]byte, error) {
		var data bytes.Buffer
		err := catalog.Extract(&data, bytes.NewReader(blobs[content.Pack]), &content)
		return data.Bytes(), err
	}

	root, err := s.findListing(blobs).Root()
	s.must(err)

	note, err := root.Resolve("/run/tools/note", load)
	s.must(err)
	if note == nil {
		s.t.Fatal("the snapshot lacks its file")
	}

	if text, err := load(note.Data()); err != nil || string(text) != "frozen\n" {
		s.t.Errorf("the file of the snapshot has %q, %v; want the line frozen", text, err)
	}
}

// readBlobs returns the files of a directory by their hashes. It skips those that the agent removes meanwhile.
func (s *storedJobs) readBlobs(dir string) map[string][]byte {
	entries, err := os.ReadDir(dir)
	s.must(err)

	blobs := map[string][]byte{}
	for _, entry := range entries {
		if data, err := os.ReadFile(filepath.Join(dir, entry.Name())); err == nil {
			blobs[fmt.Sprintf("%x", sha256.Sum256(data))] = data
		}
	}
	return blobs
}

// findListing tries each blob, because the status of a job does not name its layers.
func (s *storedJobs) findListing(blobs map[string][]byte) *catalog.Listing {
	for _, data := range blobs {
		if listing, err := catalog.ReadListing(bytes.NewReader(data)); err == nil {
			return listing
		}
	}

	s.t.Fatal("no blob is the listing of a snapshot")
	return nil
}

// openStoredLedger copies a ledger into a new cache directory of the user, and opens it.
func openStoredLedger(t *testing.T, stored string) *ledger.Ledger {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())

	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(cache, "scagent", "ledger"), os.DirFS(stored)); err != nil {
		t.Fatal(err)
	}
	return ledger.Open()
}

func (s *storedJobs) checkLedger(l *ledger.Ledger) {
	for name, want := range map[string]bool{"fetched": true, "conflicted": false, "ended": false} {
		if got := l.Delivered(s.ids[name]); got != want {
			s.t.Errorf("Delivered(%s) = %t, want %t", name, got, want)
		}
	}

	if conflict, found := l.AppliedAlways(s.ids["applied"]); !found || conflict != "" {
		s.t.Errorf("AppliedAlways(applied) = %q, %t; want a delivery without a conflict", conflict, found)
	}

	project := &tasks.Project{Path: "/run/delivered"}
	if conflict, found := l.Applied(s.ids["conflicted"], project); !strings.Contains(conflict, "both") {
		s.t.Errorf("Applied(conflicted) = %q, %t; want the conflict of the file both", conflict, found)
	}
}
