package journal

import (
	"errors"
	"strings"
	"testing"
)

func TestTryFailsBeforeDatabaseIsTooLargeToMap(t *testing.T) {
	cfg := smallConfig(t.TempDir())
	cfg.mappedBytes = 128 << 10
	j := mustOpen(t, cfg)
	result := make(chan error, 1)
	done := func(err error) { result <- err }

	var records, removals []Record
	for n := range 300 {
		records = append(records, put(1, n, strings.Repeat("x", 500)))
		removals = append(removals, del(1, n))
	}
	j.Write(done, records...)
	if err := <-result; err != nil {
		t.Fatalf("Write beyond the limit = %v", err)
	}

	next := put(2, 1, "new")
	j.Try(done, next)
	if err := <-result; !errors.Is(err, ErrFull) {
		t.Errorf("Try = %v, want ErrFull", err)
	}
	if s := j.Shortage([]Record{next}, 0); s.Bytes == 0 {
		t.Errorf("Shortage = %+v, want missing bytes", s)
	}

	j.Write(done, removals...)
	<-result
	mustTry(t, j, next)
}

func TestShortageIncludesReserve(t *testing.T) {
	cfg := smallConfig(t.TempDir())
	cfg.MinFree = 1 << 20
	j := mustOpen(t, cfg)
	if s := j.Shortage(nil, 1); s.Bytes != 0 {
		t.Errorf("Shortage of one byte = %+v, want none", s)
	}
	if s := j.Shortage(nil, 1<<61); s.Bytes < 1<<60 || s.Reserved != cfg.MinFree || s.MinValueBytes != cfg.FileBytes {
		t.Errorf("Shortage of a huge file = %+v, want most of it, the reserve, and that only files help", s)
	}
}
