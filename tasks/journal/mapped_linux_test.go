package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// residentBytes returns how much of a mapped file is in the memory of this process.
func residentBytes(t *testing.T, path string) int {
	t.Helper()
	maps, _ := os.ReadFile("/proc/self/smaps")
	_, mapping, _ := strings.Cut(string(maps), path+"\n")
	_, rss, _ := strings.Cut(mapping, "\nRss:")
	var kB int
	if _, err := fmt.Sscan(rss, &kB); err != nil {
		t.Fatalf("%s is not mapped: %v", path, err)
	}
	return kB << 10
}

func TestPagesThatWereReadDoNotStayInMemory(t *testing.T) {
	const records, size = 24_000, 1800 // two on a page
	cfg := smallConfig(t.TempDir())
	cfg.FileBytes = size
	j := mustOpen(t, cfg)
	var rs []Record
	for n := range records {
		rs = append(rs, put(1, n, strings.Repeat("x", size)))
	}
	if err := try(j, rs...); err != nil {
		t.Fatal(err)
	}
	mustClose(t, j)
	j, path := mustOpen(t, cfg), filepath.Join(cfg.Dir, dbFile)
	if n := residentBytes(t, path); n > maxMapped {
		t.Errorf("after Open, %d bytes of the database are in memory", n)
	}
	for n := 0; n < records; n += 32 {
		if _, err := j.Get(1, id(n)); err != nil {
			t.Fatal(err)
		}
	}
	if n := residentBytes(t, path); n > 2*maxMapped {
		t.Errorf("after scattered reads, %d bytes of the database are in memory", n)
	}
}
