//go:build integration

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestFetchWithPatternTransfersOnlyMatches(t *testing.T) {
	inSavingPool(t, []string{"n4"}, func(t *testing.T, p *savingPool) {
		id := p.run(0, "submit -q -detach -out * render")
		r := p.next("")

		data := string(noise(3 << 20))
		r.write("large", data)
		for i := range 10 {
			r.write(fmt.Sprint("frame", i), data[i<<18:(i+1)<<18])
		}
		r.write("a", "text")
		p.must(os.Link(filepath.Join(r.dir, "a"), filepath.Join(r.dir, "report")))
		r.exit <- 0
		p.run(0, "wait %s", id)

		received := func() int { return p.Net.Traffic(p.Host(submitter)).Received.StreamBytes }
		before := received()
		p.run(0, "fetch %s report frame0", id)

		p.wantFiles(map[string]string{"report": "text", "frame0": data[:1<<18]})
		if n := received() - before; n > 400<<10 {
			t.Errorf("%d bytes have travelled, want one frame", n)
		}
	})
}
