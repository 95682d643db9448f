package delivery

import (
	"testing"
	"time"
)

func TestResultIsDatedInSecondBeforeChangeIfPossible(t *testing.T) {
	change := time.Unix(100, 5e8)

	if got := justBefore(change, time.Unix(90, 0)); got.Unix() != 99 {
		t.Errorf("long after the upload, justBefore(%v) = %v, want the second before", change, got)
	}

	sentAt := time.Unix(100, 1e8)
	if got := justBefore(change, sentAt); !got.After(sentAt) || !got.Before(change) {
		t.Errorf("justBefore(%v, %v) = %v, want a time between them", change, sentAt, got)
	}
}
