//go:build integration

package scenarios

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/fulldisk"
)

func TestStatusStopsBlamingDiskWhenFilesHaveRoomAgain(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-out *.png")
		r := p.next("")
		time.Sleep(time.Second)

		full := filepath.Join(p.stateDir(submitter), "blobs")
		fulldisk.Fill(full)
		defer fulldisk.Free(full)

		r.write("1.png", string(noise(4<<20)))
		r.exit <- 0
		time.Sleep(time.Minute)
		if got := p.run(0, "status %s", id); !strings.Contains(got, "wait for room") {
			t.Errorf("while the disk is full, status says:\n%s", got)
		}

		p.Net.SetRate(p.Host(r.node), 100_000)
		fulldisk.Free(full)
		time.Sleep(10 * time.Second)
		if got := p.run(0, "status %s", id); strings.Contains(got, "wait for room") || !strings.Contains(got, "running") {
			t.Errorf("during the download, status says:\n%s", got)
		}
		p.run(0, "wait %s", id)
	})
}
