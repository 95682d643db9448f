package verify

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/check/histories"
)

// Invariants is the number of invariants. They are numbered from 1.
const Invariants = 21

// Violation is an invariant that does not hold.
type Violation struct {
	Invariant int
	Task      tasks.ID // zero if it is not about one task
	N         uint32   // number of the attempt; 0 if it is not about one attempt
	Text      string
	at        []place
}

// String returns the violation as one line.
func (v *Violation) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "I%d", v.Invariant)
	if !v.Task.IsZero() {
		fmt.Fprintf(&b, " task=%s", v.Task)
	}
	if v.N > 0 {
		fmt.Fprintf(&b, " attempt=%d", v.N)
	}
	return b.String() + ": " + v.Text
}

// Report is the result of Check.
type Report struct {
	Violations []Violation         // at most 50 of each invariant
	Broken     [Invariants + 1]int // number of violations of each invariant

	Events, Nodes, Hosts int
	Restarts, Cut        int // starts except the first of each node; starts that were killed
	Torn                 int // incomplete lines, whose writer was killed
	Faults               int // faults that the harness injected
	OpenFaults           int // those without an end, which excuse much

	Tasks, Unasked                int // tasks whose id was returned; other tasks
	Done, Failed, Cancelled, Lost int // tasks by their final state
	Gone                          int // ephemeral tasks that ended with their owner
	Early                         int // tasks that have not ended and are not overdue
	Attempts, Starts              int
	Runs                          int // starts according to the truth
	Duplicates                    int // starts that follow no failure, except the first of each task
	LeasesLost                    int
	Silences                      int // silent attempts beside which a further one was offered
	Excused                       int // undecided cases, because a killed agent may have lost events
	MembersFailed                 int // members that were reported as failed
	FalselyFailed                 int // those that only lost packets
	Sought                        int // searches for leftovers; without one, I18 is undecided

	files []Source
}

// OK reports whether no violation was found.
func (r *Report) OK() bool { return len(r.Violations) == 0 }

func (r *Report) count(s tasks.State) {
	switch s {
	case tasks.StateDone:
		r.Done++
	case tasks.StateFailed:
		r.Failed++
	case tasks.StateCancelled:
		r.Cancelled++
	case tasks.StateLost:
		r.Lost++
	}
}

// DuplicateRate returns the number of duplicates per task (I9).
func (r *Report) DuplicateRate() float64 {
	if r.Tasks == 0 {
		return 0
	}
	return float64(r.Duplicates) / float64(r.Tasks)
}

// Print writes the violations with the lines that show them, and the counts.
func (r *Report) Print(w io.Writer) error {
	lines, err := r.lines()
	if err != nil {
		return err
	}
	for i := range r.Violations {
		v := &r.Violations[i]
		fmt.Fprintln(w, v)
		for _, p := range v.at {
			fmt.Fprintf(w, "    %s:%d %s\n", r.files[p.file].Name, p.line, lines[p])
		}
	}
	violations := 0
	for i, n := range r.Broken {
		violations += n
		if n > maxReported {
			fmt.Fprintf(w, "I%d: %d more\n", i, n-maxReported)
		}
	}
	fmt.Fprintf(w, "events=%d nodes=%d hosts=%d restarts=%d cut=%d torn=%d faults=%d open_faults=%d\n", r.Events, r.Nodes, r.Hosts, r.Restarts, r.Cut, r.Torn, r.Faults, r.OpenFaults)
	fmt.Fprintf(w, "tasks=%d done=%d failed=%d cancelled=%d lost=%d gone=%d early=%d unasked=%d\n", r.Tasks, r.Done, r.Failed, r.Cancelled, r.Lost, r.Gone, r.Early, r.Unasked)
	fmt.Fprintf(w, "attempts=%d starts=%d runs=%d duplicates=%d duplicate_rate=%.5f leases_lost=%d silences=%d excused=%d\n",
		r.Attempts, r.Starts, r.Runs, r.Duplicates, r.DuplicateRate(), r.LeasesLost, r.Silences, r.Excused)
	fmt.Fprintf(w, "members_failed=%d falsely_failed_under_loss=%d searches_for_leftovers=%d\n", r.MembersFailed, r.FalselyFailed, r.Sought)
	if r.Hosts > 1 {
		fmt.Fprintf(w, "the histories are of %d hosts: events of different hosts were not ordered\n", r.Hosts)
	}
	if r.Sought == 0 {
		fmt.Fprintln(w, "nobody looked for leftovers: I18 was decided only by what the agents report")
	}
	_, err = fmt.Fprintf(w, "violations=%d\n", violations)
	return err
}

// maxLine is how much of a line Print shows.
const maxLine = 400

// lines reads the lines that the violations refer to.
func (r *Report) lines() (map[place]string, error) {
	lines := map[place]string{}
	for i := range r.Violations {
		for _, p := range r.Violations[i].at {
			lines[p] = ""
		}
	}
	if len(lines) == 0 {
		return nil, nil
	}
	for i, file := range r.files {
		f, err := file.Open()
		if err != nil {
			return nil, err
		}
		s := bufio.NewScanner(f)
		s.Buffer(nil, histories.MaxLineBytes)
		for at := (place{int32(i), 1}); s.Scan(); at.line++ {
			if _, ok := lines[at]; !ok {
				continue
			}
			if lines[at] = s.Text(); len(lines[at]) > maxLine {
				lines[at] = lines[at][:maxLine] + "…"
			}
		}
		f.Close()
		if err := s.Err(); err != nil {
			return nil, err
		}
	}
	return lines, nil
}
