package transfer

import (
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestEndOfPipeIsDelayedByPartOfItsAge(t *testing.T) {
	for age, want := range map[time.Duration]time.Duration{0: 0, 40 * time.Millisecond: 10 * time.Millisecond, time.Hour: maxEndDelay} {
		synctest.Test(t, func(t *testing.T) {
			pipe, writer := io.Pipe()
			time.AfterFunc(age, func() { writer.Close() })

			begun := time.Now()
			io.ReadAll(WithLateEnd(pipe))
			if delay := time.Since(begun) - age; delay != want {
				t.Errorf("the end of a pipe after %s is delayed by %s, want %s", age, delay, want)
			}
		})
	}
}

func TestEndOfStandardInputOfTaskIsDelayed(t *testing.T) {
	pipe, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	writer.Close()

	synctest.Test(t, func(t *testing.T) {
		input := watch(pipe)
		time.Sleep(time.Minute)

		begun := time.Now()
		if err := NewPacker(nil).PackReader("standard input", input, &tasks.Content{}); err != nil {
			t.Fatal(err)
		}
		if delay := time.Since(begun); delay != maxEndDelay {
			t.Errorf("the end is delayed by %s, want %s", delay, maxEndDelay)
		}
	})
}
