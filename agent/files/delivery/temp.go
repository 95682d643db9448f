package delivery

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
)

// TempPlace is the key in tasks.Origin.Places that holds the directory for -out-temp files. It
// can't collide with a file name.
const TempPlace = "/temp"

// TempNote returns the message that a job's -out-temp files are still on their workers.
func TempNote(id tasks.ID) string {
	return fmt.Sprintf("the -out-temp files are still on their workers; hint: download them with: scagent fetch %s '*'", id.Short())
}

// deliverTemp writes the files that a task has left on its worker, if a pattern selects them.
func (r *Receiver) deliverTemp(ctx context.Context, e *api.StreamEvent) (notes []note.Note, err error) {
	selected := *e.Result
	selected.Outputs = nil
	for _, f := range slices.Concat(selected.TempDirs, selected.Temp) {
		if len(r.cfg.Only) > 0 && r.wants(f.FullName()) {
			selected.Outputs = append(selected.Outputs, f)
		}
	}
	if len(selected.Outputs) == 0 {
		return nil, nil
	}

	sub := ""
	origin := selected.Origin.Unescaped()
	if origin.Places[TempPlace] != "" {
		if sub, err = r.allow(origin.Places[TempPlace]); err != nil {
			return nil, err
		}
	}

	selected.Origin = &tasks.Origin{Outputs: origin.OutputsTemp}
	return r.deliver(ctx, &selected, Plan{Sub: filepath.Join(sub, r.layout.directory(e)), Own: r.isOwnPlan(&selected), isTemp: true})
}

// verifiedFile is a reader that checks a file against its hash before it returns the last bytes.
// The master only relays -out-temp files, so nothing else verifies the downloaded data.
type verifiedFile struct {
	io.ReadCloser
	left int64
	want string
	sum  hash.Hash
}

var errOtherContents = errors.New("the data from the worker doesn't match what the task wrote")

func newVerifiedFile(r io.ReadCloser, f *api.OutputStatus) *verifiedFile {
	return &verifiedFile{ReadCloser: r, left: f.Size, want: f.Blob, sum: sha256.New()}
}

func (f *verifiedFile) Read(p []byte) (int, error) {
	n, err := f.ReadCloser.Read(p)
	f.sum.Write(p[:n])
	f.left -= int64(n)

	if f.left <= 0 && hex.EncodeToString(f.sum.Sum(nil)) != f.want {
		return 0, errOtherContents
	}
	return n, err
}
