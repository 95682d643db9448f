package wire

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestCauseComesWithItsResult(t *testing.T) {
	l := unconnectedLink(t, &recorder{})
	send := func(n byte, text string, cause *tasks.Cause) *tasks.Cause {
		r, err := NewResult(testKey(n), &tasks.Outcome{Code: tasks.NotFound, Text: text, Cause: cause})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := l.handleAll(r.frame); err != nil {
			t.Fatal(err)
		}
		return l.outcome.Cause
	}

	want := tasks.Cause{Code: tasks.CauseNoProgram, Program: "x", Image: "a:1"}
	if got := send(1, "any words", &want); got.OrZero() != want {
		t.Errorf("the cause is %+v, want %+v", got, want)
	}
	if got := send(2, "x: no such program in the image a:1", nil); got.OrZero() != want {
		t.Errorf("the cause from an older worker is %+v, want %+v", got, want)
	}

	want.WithoutEntrypoint = true
	if got := send(5, "any words", &want); got.OrZero() != want {
		t.Errorf("the cause is %+v, want %+v", got, want)
	}

	for _, want := range []tasks.Cause{{Omission: "a"}, {DiscardedFile: "b"}, {MissingOutputDir: "c"}, {NoMemoryLimit: "d"}, {StrayFile: "e"},
		{BashSyntax: "&>"}, {NotFound: "jq"}, {UnfinishedFile: "log"}, {MissedPaths: "/a"}, {MissingProgram: "f"}, {Builds: "g"},
		{JoinedOutput: true}, {ProjectPathExposed: true}, {ProjectPathReason: "h", ProjectPathFile: "i"}} {
		if got := send(6, "", &want); got.OrZero() != want {
			t.Errorf("the cause is %+v, want %+v", got, want)
		}
	}

	l.handleAll(appendCause(nil, testKey(3), &want))
	if got := send(4, "any words", nil); got != nil {
		t.Errorf("a result has got the cause of another one: %+v", got)
	}
}

func TestCauseOfMissingFileMayLackItsHash(t *testing.T) {
	l := unconnectedLink(t, &recorder{})
	if _, err := l.handleAll(appendCause(nil, testKey(1), &tasks.Cause{Code: tasks.CauseTempLost})); err != nil {
		t.Error(err)
	}
}
