package mapcmd

import (
	"iter"
	"time"

	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// openInputPatience is how long, in total, map -limit waits for inputs before it warns. Time spent
// on uploads doesn't count, so a long list in a file causes no warning, but a steady trickle does.
const openInputPatience = 5 * time.Second

// warnIfInputStaysOpen passes on the inputs of a job that is stored before it starts. With -limit,
// it warns once if they are slow to end, because the user may expect tasks to start as lines arrive.
func (m *mapper) warnIfInputStaysOpen(inputs iter.Seq2[replacement.Input, error]) iter.Seq2[replacement.Input, error] {
	if m.o.RunOptions.Limits == "" {
		return inputs
	}

	return func(yield func(replacement.Input, error) bool) {
		warned := make(chan struct{})
		left := openInputPatience
		since := time.Now()
		timer := time.AfterFunc(left, func() {
			defer close(warned)
			m.warnAtOnce("no task has started, because map -limit waits for the end of its input" +
				"; hint: for a list that keeps growing, run \"scagent submit -detach -limit …\" for each line")
		})

		// pause stops the timer, and reports whether the warning is still to come. The caller may
		// print afterwards, so it waits for a warning that has begun.
		pause := func() bool {
			if timer.Stop() {
				left -= time.Since(since)
				return true
			}
			<-warned
			return false
		}

		for in, err := range inputs {
			mayWarn := pause()
			if !yield(in, err) {
				return
			}

			if mayWarn {
				since = time.Now()
				timer.Reset(left)
			}
		}
		pause()
	}
}
