package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/leftover"
	"github.com/scagent/scagent/tasks/store/taskerr"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// StatusOf returns a task as clients see it. Output that is not UTF-8 is in the Base64 fields.
func StatusOf(r *tasks.Result) TaskStatus {
	s := BriefOf(r)
	s.Stdout, s.StdoutBase64 = splitOutput(r.Stdout)
	s.Stderr, s.StderrBase64 = splitOutput(r.Stderr)

	v, err := r.JSONValue()
	if errors.Is(err, taskerr.ErrBlobNotFound) || err == nil && len(v) == 0 {
		err = errors.New("the agent no longer has it")
	}
	if err == nil && (!json.Valid(v) || !utf8.Valid(v)) { // json.Valid accepts any bytes inside strings
		err = fmt.Errorf("it is not JSON")
	}
	if err == nil {
		s.Result = v
	} else if s.Error == "" {
		s.Error = phrase.Clean(fmt.Sprintf("can't show the result: %v", err))
	}

	for i := range r.Outputs {
		if r.Load != nil && i == len(r.Outputs)-1 { // the last output is a function's large return value, which JSONValue has read
			break
		}

		out := outputStatusOf(&r.Outputs[i])
		if project.IsKeptChanges(r.Outputs[i]) {
			s.KeptChanges = &out
		} else {
			s.Outputs = append(s.Outputs, out)
		}
	}
	for i := range r.Temp {
		out := outputStatusOf(&r.Temp[i])
		if leftover.SetOf(out.Blob) != "" {
			s.LeftChanges = &out
		} else {
			s.Temp = append(s.Temp, out)
		}
	}
	s.TempUsed = append(s.TempUsed, r.TempUsed...)
	for i := range r.TempDirs {
		s.TempDirs = append(s.TempDirs, outputStatusOf(&r.TempDirs[i]))
	}

	s.Origin = r.Origin
	s.TrustedWorker = r.TrustedWorker
	s.Attempts = attemptsOf(r, &s)
	for _, st := range r.Steps {
		s.Steps = append(s.Steps, StepStatus{Stage: st.Stage, Command: st.Command, ExitCode: st.Exit, Signal: st.Signal})
	}
	return s
}

func outputStatusOf(o *tasks.OutputFile) OutputStatus {
	out := OutputStatus{
		Mode:          o.Mode & uint32(fs.ModePerm),
		Type:          FileType(fs.FileMode(o.Mode)),
		Size:          o.Len(),
		ContentBase64: o.Inline,
		Blob:          o.Blob,
		ModTime:       o.ModTime.UTC(),
	}
	out.SetName(o.Name)
	return out
}

// SetName sets the name, which need not be UTF-8.
func (o *OutputStatus) SetName(name string) { o.Name, o.NameBase64 = splitText(name) }

// FullName returns the name, which need not be UTF-8.
func (o *OutputStatus) FullName() string {
	if o.NameBase64 != nil {
		return string(o.NameBase64)
	}
	return o.Name
}

// FileType returns TypeDir, TypeSymlink or TypeTree for a file with this mode, or "" for a regular
// file.
func FileType(mode fs.FileMode) string {
	switch mode.Type() {
	case fs.ModeDir:
		return TypeDir
	case fs.ModeSymlink:
		return TypeSymlink
	case fs.ModeIrregular:
		return TypeTree
	}
	return ""
}

// BriefOf returns the short form of a task's status, which lists and events use. Unlike StatusOf,
// it omits the output, the return value, the files, the attempts and the steps.
func BriefOf(r *tasks.Result) TaskStatus {
	finished := r.FinishedAt
	if !r.Finished.IsZero() {
		finished = r.Finished // from the same clock as Started
	}

	// If the task hasn't failed, its text is a notice rather than an error.
	var text, notice string
	if r.Code == tasks.OK {
		notice = r.Text
	} else {
		text = r.Text
	}

	var environment tasks.Environment
	if r.Environment != nil {
		environment = *r.Environment
	}

	return TaskStatus{
		ID:             r.ID,
		Run:            r.Run,
		Retry:          r.Retry,
		Index:          r.Index,
		Worker:         r.Worker,
		WorkerID:       r.WorkerID,
		Kind:           r.Kind,
		State:          r.State,
		Reason:         r.Code,
		ExitCode:       r.Exit,
		Code:           r.Exit,
		Signal:         r.Signal,
		StdoutCutBytes: r.StdoutCut,
		StderrCutBytes: r.StderrCut,
		Error:          text,
		Notice:         notice,
		Reused:         r.Reused,
		Cause:          oldtext.CompleteCause(r.Cause, r.Text),
		Attempt:        r.Attempt,
		EarlierStarts:  earlierStarts(r),
		Waits:          r.Waits,
		Wait:           r.Wait,
		Phase:          r.Phase,
		Stopping:       r.Stopping,
		TimeoutSeconds: r.Timeout.Seconds(),
		QueuedAt:       TimeOf(r.QueuedAt),
		StartedAt:      TimeOf(r.Started),
		FinishedAt:     TimeOf(finished),
		Name:           r.Name,
		Key:            r.Key,
		Command:        r.Line,
		Owner:          r.Owner,
		CancelledBy:    r.CancelledBy,
		Input:          r.Input,
		Image:          environment.Image,
		ImageDigest:    environment.Digest,
		Setup:          environment.Setup,
		LastLine:       r.Said(),
		UserSeconds:    r.User.Seconds(),
		SystemSeconds:  r.System.Seconds(),
		MaxRSSBytes:    r.MaxRSS,
		Checkpoint:     checkpointStatusOf(r.Checkpoint),

		PeakMemoryBytes: peakOfSeveral(&r.Outcome),
		FetchingSeconds: r.Cost.OrZero().Fetching.Seconds(),
		SetupSeconds:    r.Cost.OrZero().Setup.Seconds(),
	}
}

func earlierStarts(r *tasks.Result) (n int) {
	for _, p := range r.Past {
		if p.N != r.Attempt && !p.Started.IsZero() && !p.StartFailed {
			n++
		}
	}
	return n
}

func peakOfSeveral(o *tasks.Outcome) int64 {
	if o.Cost.OrZero().MemoryBytes == 0 {
		return 0
	}
	return o.PeakMemoryBytes()
}

// attemptsOf returns the attempts at a task, or nil if it had only one.
func attemptsOf(r *tasks.Result, s *TaskStatus) (list []AttemptStatus) {
	if len(r.Past) == 0 {
		return nil
	}

	current := r.Attempt > 0
	for _, p := range r.Past {
		current = current && p.N != r.Attempt
		list = append(list, AttemptStatus{
			Attempt:    p.N,
			Worker:     p.Worker,
			WorkerID:   p.WorkerID,
			Reason:     p.Code,
			ExitCode:   p.Exit,
			Signal:     p.Signal,
			Error:      p.Text,
			Cause:      p.Cause,
			StartedAt:  TimeOf(p.Started),
			FinishedAt: TimeOf(p.Ended),

			OutputBytes: p.OutputBytes,
		})
	}

	if current && r.State != tasks.StateQueued {
		list = append(list, AttemptStatus{
			Attempt:    r.Attempt,
			Worker:     r.Worker,
			WorkerID:   r.WorkerID,
			Reason:     r.Code,
			ExitCode:   r.Exit,
			Signal:     r.Signal,
			Error:      r.Text,
			Cause:      s.Cause,
			StartedAt:  s.StartedAt,
			FinishedAt: s.FinishedAt,
		})
	}

	slices.SortFunc(list, func(a, b AttemptStatus) int { return cmp.Compare(a.Attempt, b.Attempt) })
	return list
}

// splitOutput returns output as a string if it is UTF-8, otherwise as bytes.
func splitOutput(b []byte) (*string, []byte) {
	if !utf8.Valid(b) {
		return nil, b
	}
	s := string(b)
	return &s, nil
}

// TimeOf converts t to a Time. It returns nil if t is zero, or outside the range of RFC 3339, which
// can happen because a worker's clock may have any value.
func TimeOf(t time.Time) *Time {
	if y := t.UTC().Year(); t.IsZero() || y < 1 || y > 9999 {
		return nil
	}
	return &Time{t}
}
