//go:build integration

package scenarios

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestKeepersPassManyFilesOverFewConnections(t *testing.T) {
	suite.Thorough(t)
	inSavingPool(t, []string{"n4", "n5", "n6"}, func(t *testing.T, p *savingPool) {
		dials := func() (n int) {
			for i := 4; i <= 6; i++ {
				n += p.Net.Traffic(p.Host(i)).Dials
			}
			return n
		}

		var files []string
		for i := range 240 {
			name := fmt.Sprint("file", i)
			p.must(os.WriteFile(name, bytes.Repeat([]byte(name), 20_000), 0o600))
			files = append(files, name)
		}

		p.Delay(time.Millisecond) // so that transfers overlap
		before := dials()
		p.run(0, "map -detach -in {} train ::: %s", strings.Join(files, " "))
		time.Sleep(2 * time.Second)

		// The number depends on how the transfers overlap, and not on the files.
		if n := dials() - before; n > len(files)/2 {
			t.Errorf("the keepers have opened %d connections for %d files", n, len(files))
		}
		p.Delay(0)
	})
}
