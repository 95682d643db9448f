package workdir

import (
	"os"
	"testing"
)

func TestBallastTakesSpaceWithoutAName(t *testing.T) {
	root := t.TempDir()

	var b ballast
	b.fill(root)
	file := b.file

	info, err := file.Stat()
	if entries, _ := os.ReadDir(root); err != nil || info.Size() != ballastBytes || len(entries) > 0 {
		t.Fatalf("the ballast is %v, %v, and the root contains %v", info, err, entries)
	}

	b.drop()
	if _, err := file.Stat(); err == nil {
		t.Error("the ballast is still open")
	}
}
