package mapcmd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// joblog is a file with a line for each task that ended, in the columns of GNU parallel. With
// -resume, another run skips their inputs.
type joblog struct {
	file *os.File // nil without -joblog
	out  *follow.Joblog
	done *doneJobs
	note func(string) // prints a message about the file

	blocks *blockReader // nil without -pipe
	stale  *staleCheck  // nil without a file

	project   *tasks.Project // nil without a file or a project
	delivered map[int]string // rows from readDelivered that the file lacks, by input number

	everDelivered []int // the input numbers of all rows from readDelivered, sorted
}

// openJoblog opens the file of -joblog. Without -resume the file is emptied, except with -dry-run, which
// never changes it. Without a file, the joblog is empty and records nothing.
func openJoblog(o *mapOptions, t *taskTemplate) (*joblog, error) {
	empty := &joblog{out: follow.NewJoblog(io.Discard), done: &doneJobs{}}
	resume := o.resume || o.resumeFailed
	if o.joblog == "" || o.DryRun && !resume {
		return empty, nil
	}

	delivered, err := readDelivered(o, t.common.Project)
	if err != nil {
		return nil, fmt.Errorf("-joblog: %w", err)
	}

	mode := os.O_RDWR | os.O_CREATE
	switch {
	case o.DryRun:
		mode = os.O_RDONLY
	case !resume:
		mode |= os.O_TRUNC
	}

	f, err := os.OpenFile(o.joblog, mode, 0o666)
	switch {
	case o.DryRun && errors.Is(err, os.ErrNotExist):
		return empty, nil
	case err != nil:
		return nil, fmt.Errorf("-joblog: %w", err)
	}

	l := &joblog{file: f, out: follow.NewJoblog(f), done: newDoneJobs(t, !o.resumeFailed)}
	l.project = t.common.Project
	l.delivered = delivered
	l.everDelivered = slices.Sorted(maps.Keys(delivered))
	l.stale = newStaleCheck(o, l.done.id)
	if o.pipe.on {
		l.blocks = o.table.blocks
	}
	if o.DryRun {
		l.out.File = io.Discard
	}
	if err := l.read(o.DryRun); err != nil {
		f.Close()
		return nil, fmt.Errorf("-joblog %s: %w", o.joblog, err)
	}

	l.note = func(text string) { o.table.note("-joblog " + o.joblog + ": " + text) }
	if l.done.edited == nil { // rows from another script can be recognized only by comparing them with the inputs
		l.done.note = l.note
	}

	l.writeDelivered()
	return l, nil
}

// skipOrNumber calls doneJobs.skipOrNumber to decide whether -resume skips an input. If so, it also
// checks the input's files for changes, which noteSkipped reports.
func (l *joblog) skipOrNumber(in *replacement.Input) (skip bool, line string) {
	skip, line = l.done.skipOrNumber(in)
	if skip {
		l.stale.addSkipped(in)
	}
	return skip, line
}

// noteSkipped reports the changed files of skipped inputs, and how many inputs were skipped
// although they had been run with a different command. Call it after the last input.
func (l *joblog) noteSkipped() {
	if l.stale != nil {
		l.stale.report(l.note)
	}

	n := l.done.otherSkipped
	if n == 0 {
		return
	}

	l.note(fmt.Sprintf("skipped %[2]d %[3]s with a different command, %[1]q",
		phrase.Shorten(l.done.otherCommand, 80), n, phrase.Plural(n, "input that was run", "inputs that were run")))
}

// read loads the joblog to find out which inputs are done. Unless dryRun is set, it also prepares
// the file for appending.
func (l *joblog) read(dryRun bool) error {
	defer l.done.finish()
	defer l.stale.times.finish()

	st, err := l.file.Stat()
	if err != nil || !st.Mode().IsRegular() {
		return err // nothing to read in a pipe
	}

	decoded, mark := text.NewReader(l.file)
	if mark != text.None {
		b, err := io.ReadAll(decoded)
		if err == nil {
			err = text.Check(b, mark)
		}
		if err == nil && !dryRun {
			err = os.WriteFile(l.file.Name(), b, 0o666) // convert the file, because new rows are UTF-8
		}
		if err != nil {
			return err
		}
		decoded = bytes.NewReader(b)
	}

	whole, err := l.readLines(decoded)
	l.addDelivered()
	if err != nil || dryRun {
		return err
	}

	if err := l.file.Truncate(whole); err != nil {
		return err
	}
	if _, err := l.file.Seek(whole, io.SeekStart); err != nil {
		return err
	}
	if whole == 0 {
		l.out.WriteString(follow.JoblogHead)
	}
	return nil
}

// readLines parses the joblog's rows, and returns the size of its complete lines in bytes. The last
// line may lack its newline, if map was killed while writing it or an editor saved the file that
// way.
func (l *joblog) readLines(text io.Reader) (whole int64, err error) {
	r := bufio.NewReader(text)
	for n := 1; ; n++ {
		line, err := r.ReadBytes('\n')
		if err != nil && err != io.EOF {
			return 0, err
		}

		text := strings.TrimRight(string(line), "\r\n")
		if n == 1 && strings.Contains(text, "\r") { // all rows would be mistaken for part of the header
			return 0, errors.New("line 1 contains carriage returns; hint: save the file with LF or CRLF line endings")
		}

		if strings.TrimSpace(text) != "" && (n > 1 || !strings.HasPrefix(text, "Seq\t")) {
			seq, ok, command, bad := parseJob(text)
			switch {
			case err == io.EOF && bad == nil:
				l.done.addCut(text, seq, command, ok)
				l.stale.times.add(text, seq, command)
			case err == io.EOF && (n > 1 || strings.HasPrefix(follow.JoblogHead, text)):
			case bad != nil:
				return 0, fmt.Errorf("line %d %w", n, bad)
			default:
				l.done.add(seq, ok, command)
				if ok {
					delete(l.delivered, seq)
				}
				l.stale.times.add(text, seq, command)
				if l.blocks != nil {
					l.blocks.addLogged(seq, command)
				}
			}
		}

		if err == io.EOF {
			return whole, nil
		}
		whole += int64(len(line))
	}
}

// The columns of follow.JoblogHead that -resume reads.
const (
	seqColumn     = 0
	startColumn   = 2
	runtimeColumn = 3
	exitColumn    = 6
	signalColumn  = 7
	commandColumn = 8 // the last one
)

// parseJob parses a joblog row. It returns the input's number, whether the task exited with 0, and
// the command.
func parseJob(line string) (seq int, ok bool, command string, err error) {
	f := strings.SplitN(line, "\t", commandColumn+1)
	if len(f) > commandColumn {
		seq, seqErr := strconv.Atoi(f[seqColumn])
		exit, exitErr := strconv.Atoi(f[exitColumn])
		signal, signalErr := strconv.Atoi(f[signalColumn])
		if cmp.Or(seqErr, exitErr, signalErr) == nil && seq > 0 {
			return seq, exit == 0 && signal == 0, strings.ReplaceAll(f[commandColumn], "\x00", "\n"), nil
		}
	}
	return 0, false, "", fmt.Errorf("isn't a job log row: %q", phrase.Shorten(strings.TrimSpace(line), 40))
}

// nameJoblog identifies the joblog in r, so that the agent can find the checkpoints that belong to
// it. It must be called before the joblog file is created.
func (m *mapper) nameJoblog(ctx context.Context, r *api.BatchRequest) {
	o := m.o
	if o.joblog == "" || m.template.common.Checkpoint == nil {
		return
	}

	resumes := (o.resume || o.resumeFailed) && isRegular(o.joblog)
	if o.pipe.on {
		if resumes {
			m.adviseAtOnce("tasks start from the beginning, because checkpoints can't be resumed with -pipe")
		}
		return
	}

	host := m.firstHostname(ctx)
	path, _ := filepath.Abs(o.joblog)
	r.Joblog = fmt.Sprintf("%x", sha256.Sum256([]byte(host+"\n"+path)))
	r.Resumes = resumes
}

// firstHostname returns the name that this host had at the first start of its agent. If that is unknown,
// it returns the present name.
func (m *mapper) firstHostname(ctx context.Context) string {
	info, _ := m.Client.Info(ctx) // if the agent doesn't answer, the submission will report it
	present, _ := ownership.Hostname()
	return cmp.Or(info.FirstHostname, present)
}
