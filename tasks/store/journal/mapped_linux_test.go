package journal

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/test/harness/suite"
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
	suite.Thorough(t)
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

func TestPagesAreDroppedWhileDatabaseOpens(t *testing.T) {
	path := filepath.Join(t.TempDir(), dbFile)
	if err := os.WriteFile(path, make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var pages []byte
	releasePagesWhile(path, func() {
		if pages, err = unix.Mmap(int(f.Fd()), 0, 1<<20, unix.PROT_READ, unix.MAP_SHARED); err != nil {
			return
		}
		crc32.ChecksumIEEE(pages)
		for residentBytes(t, path) > 0 { // the test hangs if the pages stay
			time.Sleep(time.Millisecond)
		}
	})
	if err := cmp.Or(err, unix.Munmap(pages)); err != nil {
		t.Error(err)
	}
}
