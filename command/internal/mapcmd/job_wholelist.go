package mapcmd

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// listHeadStart is how long the first task waits for the list of inputs to be stored. This way, a
// short list is stored before the job can end.
const listHeadStart = 20 * time.Millisecond

var errLongList = errors.New("the list is too long to be stored")

// lister reads the inputs a second time, ahead of the tasks, and stores them with the job.
type lister struct {
	taskMaker
	done *doneJobs
}

// secondReader returns another reader for the rest of a regular file, or else nil.
func secondReader(r io.Reader) io.Reader {
	f, isFile := r.(*os.File)
	if !isFile {
		return nil
	}

	st, statErr := f.Stat()
	offset, seekErr := f.Seek(0, io.SeekCurrent)
	if statErr != nil || seekErr != nil || !st.Mode().IsRegular() || runtime.GOOS == "windows" { // on Windows, ReadAt moves the file offset
		return nil
	}
	return io.NewSectionReader(f, offset, st.Size()-offset)
}

// hasFiniteList reports whether all sources can be read twice.
func (o *mapOptions) hasFiniteList() bool {
	isStream := func(s source) bool {
		if s.isStdin() {
			return o.stdinAgain == nil
		}
		return s.file != "" && !isRegular(s.file)
	}
	return !o.pipe.on && (o.array != nil || !slices.ContainsFunc(o.sources, isStream))
}

// isRegular reports whether name is a regular file. It returns false for /dev/stdin and /dev/fd/N,
// because two readers of these may share one offset.
func isRegular(name string) bool {
	st, err := os.Stat(name)
	return err == nil && st.Mode().IsRegular() && name != "/dev/stdin" && !strings.HasPrefix(name, "/dev/fd/")
}

// openLister returns a lister for the job's inputs, or nil if their list can't be stored. It must
// be called before the joblog is modified.
func (m *mapper) openLister() *lister {
	if !m.o.hasFiniteList() || m.o.table.total > maxDetachedTasks {
		return nil
	}

	own := *m.o
	own.builder = m.o.builder.Clone()
	own.DryRun = true // the joblog is only read
	if !isRegular(own.joblog) {
		own.joblog = ""
	}

	// Discard notes and errors here. They are printed when the inputs are read again for the tasks.
	var tableErr error
	own.table, tableErr = newTable(&own, own.stdinAgain, func(string) {})
	log, logErr := openJoblog(&own, m.template)
	if logErr == nil {
		log.file.Close()
	}
	if tableErr != nil || logErr != nil {
		own.table.closeUnread()
		return nil
	}
	return &lister{newTaskMaker(&own, m.template), log.done}
}

// close closes the lister's input sources. l may be nil.
func (l *lister) close() {
	if l != nil {
		l.o.table.closeUnread()
	}
}

// startLister stores the list of inputs in the background, until stop is called. l may be nil. The
// job can run without a stored list, so a failure shows only in the message for a stopped job.
func (m *mapper) startLister(ctx context.Context, l *lister) (stop func()) {
	if l == nil || !m.batch.IsStored() {
		return func() {}
	}

	ready := make(chan struct{})
	ended := make(chan struct{})
	stop = cmdutil.Background(ctx, func(ctx context.Context) {
		defer close(ended)
		if !wake.Wait(ctx, ready) {
			return
		}

		if count, err := m.storeList(ctx, l); err == nil {
			m.locked(func() { m.listed = count })
		}
	})

	begin := func() {
		l.template = m.taskMaker.template
		close(ready)

		select {
		case <-ended:
		case <-time.After(listHeadStart):
		}
	}

	if m.reuse != nil { // the list needs the shared files
		m.reuse.afterShared = begin
	} else {
		begin()
	}
	return stop
}

func (m *mapper) storeList(ctx context.Context, l *lister) (count int, err error) {
	var list api.ListRequest
	if list.Common, err = json.Marshal(api.TaskSpec(l.template.common)); err != nil {
		return 0, err
	}

	var lines bytes.Buffer // about 10 bytes for a task
	if list.Count, err = l.write(ctx, &lines); err != nil || list.Count == 0 {
		return 0, err
	}

	return list.Count, m.batch.Persist(ctx, func() (err error) {
		if list.Blob, _, err = m.Client.PutBlob(ctx, bytes.NewReader(lines.Bytes())); err != nil {
			return err
		}
		defer transfer.DropBlobs(m.Client, []string{list.Blob})

		return m.Client.SetList(ctx, m.batch.Run, list)
	})
}

// write writes the list as gzipped lines of JSON, which is the blob format of api.ListRequest.
// It returns the number of tasks.
func (l *lister) write(ctx context.Context, w io.Writer) (count int, _ error) {
	packed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid

	for in, err := range l.o.table.inputs {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return 0, err
		}
		if skip, _ := l.done.skipOrNumber(&in); skip {
			continue
		}
		if count == maxDetachedTasks {
			return 0, errLongList
		}

		line, err := l.line(&in)
		if err != nil {
			return 0, err
		}
		packed.Write(append(line, '\n')) // Close returns any write error
		count++
	}
	return count, packed.Close()
}

func (l *lister) line(in *replacement.Input) ([]byte, error) {
	t, err := l.draft(in)
	if errors.As(err, new(flagError)) {
		return nil, err
	}

	own := api.WithoutCommon(t, &l.template.common)
	return api.BatchTask{Index: &in.Index, TaskSpec: api.TaskSpec(own)}.MarshalJSON()
}
